package agent

import (
	"fmt"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/clock"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// listeningServer prints its pid and its port, and tells each connection the time. It takes a while to obey SIGTERM,
// exits with status 7 at SIGUSR1, and with status 0 at SIGUSR2.
func listeningServer() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println("server", os.Getpid(), listener.Addr().(*net.TCPAddr).Port)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = fmt.Fprintln(conn, time.Now().Unix())
			_ = conn.Close()
		}
	}()
	switch <-signals {
	case syscall.SIGTERM:
		time.Sleep(100 * time.Millisecond)
		fmt.Println("shut down")
	case syscall.SIGUSR1:
		fmt.Println("fatal: out of luck")
		os.Exit(7)
	}
}

// wrappers are start scripts for the server, which is $0.
var wrappers = map[string]string{
	"exec":                `exec "$0"`,
	"timeout":             `timeout 1000 "$0"; echo done`,
	"setsid":              `setsid "$0"; echo done`,
	"job control":         `set -m; "$0"; echo done`,
	"a daemon":            `setsid "$0" &`,
	"a double fork":       `(setsid sh -c '"$0" &' "$0" &); exec sleep 1000`,
	"a stray child":       `(setsid sleep 1000 &); exec "$0"`,
	"a daemon and stray":  `setsid sleep 1000 & setsid "$0" &`,
	"a script that idles": `"$0"; sleep 1000`,
	"a restart loop":      `while :; do "$0"; done`,
}

// wrapped is a server behind a start script.
type wrapped struct {
	*session
	spec      clusters.Process
	pid, port int
	starts    int
}

var serverLine = regexp.MustCompile(`(?m)^server (\d+) (\d+)\n`)

func newWrapped(t *testing.T, script string) *wrapped {
	w := &wrapped{session: newSession(t)}
	w.hello(func(h *Hello) { h.Lease = time.Minute })
	w.spec = w.process("/bin/bash", "-c", script, os.Args[0])
	w.spec.Env = []string{roleVariable + "=server"}
	w.restart()
	return w
}

func (w *wrapped) log() string {
	text, _ := os.ReadFile(w.spec.Log) // empty before the first start
	return string(text)
}

func (w *wrapped) restart() {
	w.t.Helper()
	w.start(w.spec)
	eventually(w.t, "the server listens", func() bool { return len(serverLine.FindAllString(w.log(), -1)) > w.starts })
	line := serverLine.FindAllStringSubmatch(w.log(), -1)[w.starts]
	w.pid, _ = strconv.Atoi(line[1])
	w.port, _ = strconv.Atoi(line[2])
	w.starts++
	must(w.session, Serving{Process: "db", Ports: []int{w.port}})
}

// left returns the processes that work in the directory of the node, which is independent of how the agent finds them.
func (w *wrapped) left() (pids []int) {
	for pid, stat := range tree.All() {
		if dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); dir == w.spec.Dir && !stat.Ended() {
			pids = append(pids, pid)
		}
	}
	return pids
}

func (w *wrapped) mustSignal(name string) SignalReply {
	w.t.Helper()
	return must(w.session, Signal{Process: "db", Signal: name})
}

// clockOffset asks the server for its time.
func (w *wrapped) clockOffset() time.Duration {
	w.t.Helper()
	var seconds int64
	conn, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(w.port))
	if err == nil {
		defer func() { _ = conn.Close() }()
		_, err = fmt.Fscan(conn, &seconds)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return time.Until(time.Unix(seconds, 0)).Round(time.Hour)
}

func forEachWrapper(t *testing.T, test func(t *testing.T, w *wrapped)) {
	testenv.Slow(t)
	for name, script := range wrappers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newWrapped(t, script))
		})
	}
}

func TestSignalsReachAServerBehindAnyStartScript(t *testing.T) {
	forEachWrapper(t, func(t *testing.T, w *wrapped) {
		if reply := w.mustSignal("stop"); reply.Pid != w.pid || state(w.pid) != 'T' {
			t.Errorf("stop: %+v; the server, pid %d, is in state %c", reply, w.pid, state(w.pid))
		}
		if w.mustSignal("cont"); state(w.pid) == 'T' || w.clockOffset() != 0 || strings.Contains(w.log(), "done") {
			t.Errorf("cont: state %c, log %q", state(w.pid), w.log())
		}
		if reply := w.mustSignal("kill"); reply.State != "killed by SIGKILL" || len(w.left()) > 0 {
			t.Errorf("kill: %+v; %v are left", reply, w.left())
		}
		w.restart()
		if w.mustSignal("term"); !strings.Contains(w.log(), "shut down") || len(w.left()) > 0 {
			t.Errorf("term: log %q; %v are left", w.log(), w.left())
		}
		if len(w.notices) > 0 {
			t.Errorf("a signal was reported as an exit: %+v", w.notice())
		}
	})
}

func TestANodeHasExitedWhenItsServerHas(t *testing.T) {
	forEachWrapper(t, func(t *testing.T, w *wrapped) {
		for signal, code := range map[syscall.Signal]int{syscall.SIGUSR1: 7, syscall.SIGUSR2: 0} {
			if err := syscall.Kill(w.pid, signal); err != nil {
				t.Fatal(err)
			}
			exit := w.notice()
			if exit.Code != code && keepsExitStatus() || code == 7 && !slices.Contains(exit.Tail, "fatal: out of luck") {
				t.Errorf("%+v, want the status %d", exit, code)
			}
			if left := w.left(); len(left) > 0 || must(w.session, Running{Process: "db"}).Pid != 0 {
				t.Errorf("%v are left", left)
			}
			w.starts = len(serverLine.FindAllString(w.log(), -1))
			w.restart()
		}
	})
}

// keepsExitStatus reports whether the kernel tells the status of a process to others than its parent.
func keepsExitStatus() bool {
	var name unix.Utsname
	var major, minor int
	_ = unix.Uname(&name)
	_, _ = fmt.Sscanf(unix.ByteSliceToString(name.Release[:]), "%d.%d", &major, &minor)
	return major > 6 || major == 6 && minor >= 15
}

func TestARequestToExitDoesNotHideACrashBehindAWrapper(t *testing.T) {
	w := newWrapped(t, wrappers["a script that idles"])
	server, err := tree.Find(w.pid)
	if err != nil {
		t.Fatal(err)
	}
	_ = syscall.Kill(w.pid, syscall.SIGUSR1)
	eventually(t, "every thread of the server has ended", func() bool { return !server.Runs() })
	if reply := w.signal("term"); !reply.Gone || !slices.Contains(w.notice().Tail, "fatal: out of luck") {
		t.Errorf("term: %+v", reply)
	}
}

func TestNoDescendantOutlivesAKilledAgent(t *testing.T) {
	forEachWrapper(t, func(t *testing.T, w *wrapped) {
		w.mustSignal("stop")
		if err := w.command.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "no process is left", func() bool { return len(w.left()) == 0 })
	})
}

func TestAKilledKeeperIsALossAndNoExit(t *testing.T) {
	w := newWrapped(t, wrappers["a daemon"])
	keeper := 0
	eventually(t, "the keeper has adopted the server", func() bool {
		stat, _ := procstat.Read(w.pid)
		keeper = stat.Parent
		return tree.StatusField(keeper, "Name") == tree.KeeperName
	})
	_ = syscall.Kill(keeper, syscall.SIGKILL)
	if reply := w.next(); reply.Lost == nil || len(w.notices) > 0 {
		t.Errorf("%+v, with %d exits", reply, len(w.notices))
	}
	eventually(t, "no process is left", func() bool { return len(w.left()) == 0 })
}

func TestADaemonOfACommandEndsWithTheAgent(t *testing.T) {
	w := newWrapped(t, wrappers["exec"])
	must(w.session, Run{Process: "db", Argv: []string{"sh", "-c", "setsid sleep 1000 >&- 2>&- &"}, Limit: MaxRun})
	must(w.session, Bye{Stop: true})
	if left := w.left(); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

func TestAFaultThatWouldMissTheServerIsAnError(t *testing.T) {
	outside, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = outside.Close() }()
	s := newSession(t)
	s.hello(nil)
	s.start(s.process("sleep", "1000"))
	must(s, Serving{Process: "db", Ports: []int{outside.Addr().(*net.TCPAddr).Port}})
	for _, c := range []struct{ fault, heal any }{
		{Limits{"db", limits.Limit{Files: 5}}, Limits{Process: "db"}},
		{Clock{"db", []faultspec.ClockLayer{{ID: "1"}}}, Clock{Process: "db"}},
		{Signal{Process: "db", Signal: "stop"}, Signal{Process: "db", Signal: "cont"}},
		{Signal{Process: "db", Signal: "kill"}, Start{s.process("sleep", "1000")}},
	} {
		if reply := s.call(c.fault); !reply.Futile || !strings.Contains(reply.Error, "not a descendant") {
			t.Errorf("%+v: %+v", c.fault, reply)
		}
		if reply := s.call(c.heal); reply.Error != "" {
			t.Errorf("%+v: %s", c.heal, reply.Error)
		}
	}
}

func TestClockFaultsReachAServerBehindAnyStartScript(t *testing.T) {
	if _, err := clock.Supported(); err != nil {
		t.Skipf("no clock faults: %v", err)
	}
	forEachWrapper(t, func(t *testing.T, w *wrapped) {
		jump := faultspec.ClockLayer{ID: "1", Realtime: faultspec.ClockShift{Jump: 5 * time.Hour, Rate: 1}, Monotonic: faultspec.ClockShift{Rate: 1}}
		if reply := must(w.session, Clock{"db", []faultspec.ClockLayer{jump}}); reply.Pid != w.pid || w.clockOffset() != 5*time.Hour {
			t.Errorf("%+v; the server, pid %d, is ahead by %s", reply, w.pid, w.clockOffset())
		}
		w.mustSignal("kill")
		w.restart()
		eventually(t, "the restarted server has the fault", func() bool { return w.clockOffset() == 5*time.Hour })
		if must(w.session, Clock{Process: "db"}); w.clockOffset() != 0 {
			t.Errorf("after healing the server is ahead by %s", w.clockOffset())
		}
	})
}

func TestLimitsReachAServerBehindAnyStartScript(t *testing.T) {
	forEachWrapper(t, func(t *testing.T, w *wrapped) {
		files := func() uint64 {
			var limit unix.Rlimit
			if err := unix.Prlimit(w.pid, unix.RLIMIT_NOFILE, nil, &limit); err != nil {
				t.Fatal(err)
			}
			return limit.Cur
		}
		before := files()
		if must(w.session, Limits{"db", limits.Limit{Files: 5}}); files() > 50 {
			t.Errorf("the server may open %d files", files())
		}
		if must(w.session, Limits{Process: "db"}); files() != before {
			t.Errorf("the server may open %d files after healing, and %d before", files(), before)
		}
	})
}

// Without cgroups, as for an ordinary user, the limit stops and continues the processes.
func TestACPULimitReachesADaemon(t *testing.T) {
	testenv.Slow(t)
	w := newWrapped(t, `setsid sh -c 'while :; do :; done' & setsid "$0" &`)
	limit := Limits{"db", limits.Limit{CPU: 0.02}}
	eventually(t, "the daemon is throttled", func() bool { return must(w.session, limit).Seen.Throttled > 0 })
}

func TestANodeThatIgnoresSIGTERMIsNamedAsTheCause(t *testing.T) {
	for script, ignores := range map[string]bool{
		`trap "" TERM; echo ready; exec sleep 1000`:          true,
		`trap : TERM; echo ready; while :; do sleep 1; done`: false,
	} {
		w := &wrapped{session: newSession(t)}
		w.hello(nil)
		w.spec = w.process("/bin/sh", "-c", script)
		w.start(w.spec)
		eventually(t, "the trap is set", func() bool { return w.log() != "" })
		reply := w.call(Signal{Process: "db", Signal: "term", Limit: 100 * time.Millisecond})
		if reply.Futile != ignores || strings.Contains(reply.Error, "ignores SIGTERM") != ignores || reply.Error == "" {
			t.Errorf("%s: %+v", script, reply)
		}
	}
}

func TestAFloodIsCutButKeepsItsEndAndTheSelectedLines(t *testing.T) {
	testenv.Slow(t)
	s := newSession(t)
	s.hello(func(h *Hello) { h.Lease = time.Minute })
	flood := "yes " + strings.Repeat("x", 999) + " | head -n 40000"
	spec := s.process("/bin/sh", "-c", "echo first; "+flood+"; echo needed; "+flood+"; echo last; exit 3")
	spec.KeepLines = []clusters.LogRule{{Pattern: "^needed$"}}
	s.start(spec)
	if exit := s.notice(); exit.Tail[len(exit.Tail)-1] != "last" {
		t.Errorf("the tail ends with %.50q", exit.Tail[len(exit.Tail)-1])
	}
	log, err := os.ReadFile(filepath.Join(s.dir, "db.log"))
	if err != nil || len(log) > logfile.MaxSize || !strings.HasPrefix(string(log), "first\n") ||
		!strings.Contains(string(log), "\nneeded\n") {
		t.Errorf("the log has %d bytes, or lacks a line: %v", len(log), err)
	}
	if cut := must(s, LogCut{Process: "db"}); cut.Bytes < 80_000_000-logfile.MaxSize || cut.Matches {
		t.Errorf("%+v", cut)
	}
}
