//go:build linux

package agent

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// guarded is an agent with its guardian, from the controller's point of view.
type guarded struct {
	t        *testing.T
	dir      string
	guardian *exec.Cmd
	worker   int
	in       io.WriteCloser
	replies  *bufio.Scanner
	ended    chan struct{}
	id       uint64
}

// newGuarded starts an agent in its own process group, and sends the hello.
func newGuarded(t *testing.T, hello agent.Hello) *guarded {
	t.Helper()
	g := &guarded{t: t, dir: t.TempDir(), guardian: program(), ended: make(chan struct{})}
	g.guardian.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if testing.Verbose() {
		g.guardian.Stderr = os.Stderr
	}
	var err error
	if g.in, err = g.guardian.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, theirs, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	g.guardian.Stdout = theirs
	if err := g.guardian.Start(); err != nil {
		t.Fatal(err)
	}
	_ = theirs.Close()
	go func() {
		defer close(g.ended)
		_ = g.guardian.Wait() // how it ended is looked at by who cares
	}()
	t.Cleanup(func() {
		_ = g.in.Close()
		_ = syscall.Kill(g.worker, syscall.SIGCONT)
		defer func() {
			_ = out.Close()
			g.killLives()
		}()
		g.awaitEnd()
	})
	g.replies = bufio.NewScanner(out)
	hello.Version, hello.Node, hello.Dir = agent.Version, "n1", g.dir
	if hello.Lease == 0 {
		hello.Lease = time.Minute
	}
	g.worker = must(g, hello).Pid
	return g
}

func (g *guarded) call(message any) agent.Reply {
	g.t.Helper()
	g.id++
	line, err := agent.EncodeRequest(g.id, message)
	if err != nil {
		g.t.Fatal(err)
	}
	if _, err := g.in.Write(line); err != nil {
		g.t.Fatal(err)
	}
	for g.replies.Scan() {
		var reply agent.Reply
		if err := json.Unmarshal(g.replies.Bytes(), &reply); err != nil {
			g.t.Fatalf("%s: %v", g.replies.Text(), err)
		}
		if reply.ID == g.id {
			return reply
		}
	}
	g.t.Fatalf("no reply to %s", line)
	return agent.Reply{}
}

func must[A any](g *guarded, r agent.Request[A]) (answer A) {
	g.t.Helper()
	reply := g.call(r)
	if reply.Error != "" {
		g.t.Fatal(reply.Error)
	}
	if err := json.Unmarshal(reply.Answer, &answer); err != nil {
		g.t.Fatal(err)
	}
	return answer
}

// start starts a shell that writes its process ID and that of a child to a file at each start, and
// returns both.
func (g *guarded) start() (pid, child int) {
	g.t.Helper()
	return g.startShell("sleep 1000 & echo $$ $! >> lives; wait")
}

func (g *guarded) startShell(script string) (pid, child int) {
	g.t.Helper()
	var r agent.Start
	r.Process.Name = "db"
	r.Process.Argv = []string{"/bin/sh", "-c", script}
	r.Process.Dir, r.Process.Log = g.dir, filepath.Join(g.dir, "log")
	before := len(g.lives())
	pid = must(g, r).Pid
	proctest.Eventually(g.t, "the process has said its pid", func() bool { return len(g.lives()) > before })
	life := g.lives()[before]
	return pid, life[1]
}

// lives returns the process IDs of each start of the process and of its child.
func (g *guarded) lives() [][2]int {
	text, _ := os.ReadFile(filepath.Join(g.dir, "lives")) // none yet
	var lives [][2]int
	for line := range strings.Lines(string(text)) {
		var life [2]int
		if n, _ := fmt.Sscanf(line, "%d %d\n", &life[0], &life[1]); n == 2 && strings.HasSuffix(line, "\n") {
			lives = append(lives, life)
		}
	}
	return lives
}

// killLives kills the processes that a test left running.
func (g *guarded) killLives() {
	for _, life := range g.lives() {
		for _, pid := range life {
			if at, err := os.Readlink("/proc/" + strconv.Itoa(pid) + "/cwd"); err == nil && at == g.dir { // it is ours
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}
}

func (g *guarded) signal(name string) agent.Reply {
	g.t.Helper()
	return g.call(agent.Signal{Process: "db", Signal: name})
}

func (g *guarded) mustSignal(name string) {
	g.t.Helper()
	if reply := g.signal(name); reply.Error != "" {
		g.t.Fatal(reply.Error)
	}
}

func (g *guarded) awaitEnd() {
	g.t.Helper()
	select {
	case <-g.ended:
	case <-time.After(time.Minute):
		_ = syscall.Kill(g.worker, syscall.SIGKILL)
		_ = g.guardian.Process.Kill()
		g.t.Fatal("the guardian does not end")
	}
}

// runs reports whether a process exists and is neither stopped nor a zombie.
func runs(pid int) bool {
	s := state(pid)
	return s == 'R' || s == 'S' || s == 'D'
}

// losses are the ways in which an agent can lose its controller, or a part of itself.
var losses = map[string]func(g *guarded){
	"the controller is gone": func(g *guarded) { _ = g.in.Close() },
	"the worker is killed":   func(g *guarded) { _ = syscall.Kill(g.worker, syscall.SIGKILL) },
	"the worker's group is killed": func(g *guarded) {
		_ = syscall.Kill(-g.worker, syscall.SIGKILL)
	},
	"the guardian is killed": func(g *guarded) { _ = g.guardian.Process.Kill() },
	"the guardian's group is killed": func(g *guarded) {
		_ = syscall.Kill(-g.guardian.Process.Pid, syscall.SIGKILL)
	},
	"the guardian is told to end": func(g *guarded) { _ = g.guardian.Process.Signal(syscall.SIGTERM) },
	"the worker is stopped":       func(g *guarded) { _ = syscall.Kill(g.worker, syscall.SIGSTOP) },
	"the worker is stopped, then the controller is gone": func(g *guarded) {
		_ = syscall.Kill(g.worker, syscall.SIGSTOP)
		_ = g.in.Close()
	},
}

// Whatever happens to the agent: all faults are healed in time, and no process is left.
func TestWhateverIsLostEverythingIsHealedInTime(t *testing.T) {
	testenv.Slow(t)
	for loss, lose := range losses {
		for _, fault := range []string{"stop", "kill", "term"} {
			t.Run(fault+", "+loss, func(t *testing.T) {
				t.Parallel()
				g := newGuarded(t, agent.Hello{})
				pid, _ := g.start()
				g.mustSignal(fault)
				if runs(pid) {
					t.Fatalf("after %s the process is in state %c", fault, state(pid))
				}
				began := time.Now()
				lose(g)
				proctest.Eventually(g.t, "the process runs", func() bool {
					lives := g.lives()
					return runs(lives[len(lives)-1][0])
				})
				t.Logf("healed after %s", time.Since(began).Round(time.Millisecond))
				proctest.Eventually(g.t, "the worker is gone", func() bool { return gone(g.worker) })
				g.awaitEnd()
				want := 1
				if fault != "stop" {
					want = 2
				}
				if lives := g.lives(); len(lives) != want {
					t.Errorf("lives %v, want %d", lives, want)
				}
			})
		}
	}
}

// Processes on a leash end with the agent, and so do their children.
func TestWhateverIsLostProcessesOnALeashEnd(t *testing.T) {
	testenv.Slow(t)
	for loss, lose := range losses {
		for _, fault := range []string{"none", "stop", "kill"} {
			t.Run(fault+", "+loss, func(t *testing.T) {
				t.Parallel()
				g := newGuarded(t, agent.Hello{StopOnExpiry: true})
				pid, child := g.start()
				if fault != "none" {
					g.mustSignal(fault)
				}
				lose(g)
				proctest.Eventually(g.t, "the process is gone, and its child", func() bool { return gone(pid) && gone(child) })
				g.awaitEnd()
				if lives := g.lives(); len(lives) != 1 {
					t.Errorf("lives %v: it was started again", lives)
				}
			})
		}
	}
}

// A controller that is silent but keeps the connection open is lost when the lease expires.
func TestTheLeaseExpires(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := newGuarded(t, agent.Hello{Lease: 2 * time.Second})
	pid, _ := g.start()
	g.signal("stop") // an error if the lease is over already: then it runs anyway
	proctest.Eventually(g.t, "the process runs", func() bool { return runs(pid) })
	g.awaitEnd()
}

// Later requests must not make the guardian forget a kill.
func TestAKillIsRememberedWhateverIsAskedAfterIt(t *testing.T) {
	for _, after := range []string{"kill", "stop", "cont", "term"} {
		t.Run(after, func(t *testing.T) {
			t.Parallel()
			g := newGuarded(t, agent.Hello{})
			g.start()
			g.mustSignal("kill")
			if reply := g.signal(after); !reply.Gone {
				t.Errorf("%s after a kill: %+v", after, reply)
			}
			_ = syscall.Kill(g.worker, syscall.SIGKILL)
			proctest.Eventually(g.t, "the process runs again", func() bool {
				lives := g.lives()
				return len(lives) == 2 && runs(lives[1][0])
			})
			g.awaitEnd()
		})
	}
}

// The agent does not restart a process that exited unexpectedly: the exit is the finding.
func TestWhatEndedByItselfStaysDown(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, agent.Hello{})
	pid, _ := g.start()
	_ = syscall.Kill(pid, syscall.SIGKILL)
	proctest.Eventually(g.t, "the agent notices the exit", func() bool { return g.signal("cont").Gone })
	for _, signal := range []string{"kill", "stop"} {
		if reply := g.signal(signal); !reply.Gone {
			t.Fatalf("%s: %+v", signal, reply)
		}
	}
	_ = syscall.Kill(g.worker, syscall.SIGKILL)
	g.awaitEnd()
	if lives := g.lives(); len(lives) != 1 {
		t.Errorf("lives %v", lives)
	}
}

// A process that could not be started needs no healing.
func TestWhatNeverRanIsNothingToUndo(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, agent.Hello{})
	var r agent.Start
	r.Process.Name, r.Process.Argv = "db", []string{filepath.Join(g.dir, "no such program")}
	r.Process.Dir, r.Process.Log = g.dir, filepath.Join(g.dir, "log")
	if reply := g.call(r); reply.Error == "" {
		t.Fatal("it was started")
	}
	if reply := g.signal("kill"); !strings.Contains(reply.Error, "never started") {
		t.Fatalf("kill: %+v", reply)
	}
	_ = g.in.Close()
	g.awaitEnd()
	if !g.guardian.ProcessState.Success() {
		t.Errorf("the guardian ended with %s", g.guardian.ProcessState)
	}
}

// A process that ignores a request to exit is killed, so that it does not exit at an arbitrary
// later time.
func TestADeafProcessIsStartedAgain(t *testing.T) {
	testenv.Slow(t)
	for name, lose := range map[string]func(*guarded){
		"the controller is gone": losses["the controller is gone"], "the worker is killed": losses["the worker is killed"],
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGuarded(t, agent.Hello{})
			first, _ := g.startShell("trap '' TERM; sleep 1000 & echo $$ $! >> lives; while :; do wait; done")
			reply := g.call(agent.Signal{Process: "db", Signal: "term", Limit: time.Second})
			if !strings.Contains(reply.Error, "still runs") {
				t.Fatalf("term: %+v", reply)
			}
			lose(g)
			proctest.Eventually(g.t, "it runs again", func() bool {
				lives := g.lives()
				return len(lives) == 2 && runs(lives[1][0]) && gone(first)
			})
			g.awaitEnd()
		})
	}
}

// A request that hangs, here because nobody reads the log that it opens, does not prevent the agent
// from healing.
func TestARequestThatHangsDoesNotDelayHealing(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := newGuarded(t, agent.Hello{})
	pid, _ := g.start()
	g.mustSignal("stop")
	fifo := filepath.Join(g.dir, "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	hanging := fmt.Sprintf(`{"id":99,"do":"start","with":{"process":{"name":"other","argv":["/bin/true"],"dir":%q,"log":%q}}}`, g.dir, fifo)
	if _, err := io.WriteString(g.in, hanging+"\n"); err != nil {
		t.Fatal(err)
	}
	must(g, agent.Ping{}) // so the other has begun
	_ = g.in.Close()
	proctest.Eventually(g.t, "the process runs", func() bool { return runs(pid) })
	g.awaitEnd()
}

// An idle agent does not count as silent.
func TestAnIdleAgentLives(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	g := newGuarded(t, agent.Hello{})
	const longer = 4 * time.Second // than the guardian's patience, 3 s
	select {
	case <-g.ended:
		t.Fatalf("the agent has ended: %s", g.guardian.ProcessState)
	case <-time.After(longer):
	}
	must(g, agent.Ping{})
}

// The guardian leaves no zombie.
func TestNoZombieIsLeft(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, agent.Hello{StopOnExpiry: true})
	g.start()
	_ = syscall.Kill(g.worker, syscall.SIGKILL)
	g.awaitEnd()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		stat, err := os.ReadFile("/proc/" + entry.Name() + "/stat")
		if err != nil {
			continue
		}
		fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
		if parent, _ := strconv.Atoi(fields[1]); fields[0] == "Z" && (parent == g.worker || parent == g.guardian.Process.Pid) {
			t.Errorf("%s is left", stat)
		}
	}
	if state(g.worker) != 0 {
		t.Errorf("the worker is left in state %c", state(g.worker))
	}
}
