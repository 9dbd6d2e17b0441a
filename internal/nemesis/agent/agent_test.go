//go:build linux

package agent

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

var (
	eventually = proctest.Eventually
	state      = proctest.State
	gone       = proctest.Gone
)

const patience = 10 * time.Second

// roleVariable makes the test binary behave as another program.
const roleVariable = "CAPSIZE_AGENT_TEST_ROLE"

// leaveAtOnce keeps programs built with the race detector from waiting a second before
// they end.
const leaveAtOnce = "GORACE=atexit_sleep_ms=0"

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "agent":
		if err := Serve(context.Background(), os.Stdin, os.Stdout, nil); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	case "node":
		threadedNode()
	case "server":
		listeningServer()
	case "network":
		os.Exit(networkMain(m))
	case "contained":
		surveyContained()
	default:
		os.Exit(m.Run())
	}
}

// threadedNode is a program with several busy threads. It says so, and runs until it is
// ended.
func threadedNode() {
	for range 4 {
		go func() {
			runtime.LockOSThread()
			for {
				time.Sleep(time.Millisecond)
			}
		}()
	}
	fmt.Println("the node runs")
	select {}
}

// session is a controller's side of an agent that runs as a process of its own.
type session struct {
	t       *testing.T
	command *exec.Cmd
	in      io.WriteCloser
	replies chan Reply
	notices chan Exited
	ended   chan struct{}
	dir     string
	id      uint64
}

func newSession(t *testing.T) *session {
	t.Helper()
	s := &session{
		t: t, dir: t.TempDir(), replies: make(chan Reply, 100), notices: make(chan Exited, 100), ended: make(chan struct{}),
	}
	s.command = exec.Command(os.Args[0])
	s.command.Env = append(os.Environ(), roleVariable+"=agent", leaveAtOnce)
	s.command.Stderr = os.Stderr
	if !testing.Verbose() {
		s.command.Stderr = nil
	}
	var err error
	if s.in, err = s.command.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := s.command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.command.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(s.ended)
		for scanner := bufio.NewScanner(out); scanner.Scan(); {
			var reply Reply
			if err := json.Unmarshal(scanner.Bytes(), &reply); err != nil {
				t.Errorf("reply %q: %v", scanner.Text(), err)
			}
			if reply.Exited != nil {
				s.notices <- *reply.Exited
			} else {
				s.replies <- reply
			}
		}
		_ = s.command.Wait() // how it ended is not the point
	}()
	t.Cleanup(func() {
		_ = s.in.Close()
		s.awaitEnd()
	})
	return s
}

func (s *session) awaitEnd() {
	s.t.Helper()
	select {
	case <-s.ended:
	case <-time.After(patience):
		_ = s.command.Process.Kill()
		s.t.Fatal("the agent did not end")
	}
}

// send sends a request and does not wait for its reply.
func (s *session) send(message any) uint64 {
	s.t.Helper()
	s.id++
	line, err := EncodeRequest(s.id, message)
	if err != nil {
		s.t.Fatal(err)
	}
	s.sendLine(strings.TrimSpace(string(line)))
	return s.id
}

func (s *session) sendLine(line string) {
	s.t.Helper()
	if _, err := io.WriteString(s.in, line+"\n"); err != nil {
		s.t.Fatal(err)
	}
}

func (s *session) next() Reply {
	s.t.Helper()
	select {
	case reply := <-s.replies:
		return reply
	case <-time.After(patience):
		s.t.Fatal("no reply")
		return Reply{}
	}
}

// call makes one request and returns its reply, whatever it says.
func (s *session) call(message any) Reply {
	s.t.Helper()
	id := s.send(message)
	for {
		if reply := s.next(); reply.ID == id {
			return reply
		}
	}
}

// must makes one request that has to succeed.
func must[A any](s *session, r Request[A]) A {
	s.t.Helper()
	reply := s.call(r)
	if reply.Error != "" {
		s.t.Fatal(reply.Error)
	}
	return answerOf[A](s.t, reply)
}

// answerOf returns the answer in a reply, or the zero value if that has an error.
func answerOf[A any](t *testing.T, reply Reply) (answer A) {
	t.Helper()
	if err := json.Unmarshal(reply.Answer, &answer); err != nil && reply.Error == "" {
		t.Fatalf("%+v: %v", reply, err)
	}
	return answer
}

func (s *session) hello(change func(*Hello)) HelloReply {
	s.t.Helper()
	h := Hello{Version: Version, Run: "test", Node: "n1", Dir: s.dir, Lease: 5 * time.Second, StopOnExpiry: true, Peers: map[string]Peer{"n1": {}, "n2": {}}}
	if change != nil {
		change(&h)
	}
	return must(s, h)
}

func (s *session) process(argv ...string) clusters.Process {
	return clusters.Process{Name: "db", Argv: argv, Dir: filepath.Join(s.dir, "work"), Log: filepath.Join(s.dir, "db.log")}
}

// node is a process of several threads.
func (s *session) node() clusters.Process {
	p := s.process(os.Args[0])
	p.Env = []string{roleVariable + "=node"}
	return p
}

func (s *session) start(p clusters.Process) int {
	s.t.Helper()
	return must(s, Start{Process: p}).Pid
}

// signalled is the reply to a signal.
type signalled struct {
	Reply
	SignalReply
}

func (s *session) signal(name string) signalled {
	s.t.Helper()
	reply := s.call(Signal{Process: "db", Signal: name})
	return signalled{reply, answerOf[SignalReply](s.t, reply)}
}

func (s *session) notice() Exited {
	s.t.Helper()
	select {
	case e := <-s.notices:
		return e
	case <-time.After(patience):
		s.t.Fatal("no notice of an exit")
		return Exited{}
	}
}

// killLater ends a process that a test left running on purpose.
func killLater(t *testing.T, pid int) {
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
}

func TestAProcessRunsInItsDirectoryAndAppendsToItsLog(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.start(s.process("/bin/sh", "-c", "pwd; exit 3"))
	e := s.notice()
	if e.Status != "exit status 3" || e.Code != 3 || e.Signal != "" || !slices.Equal(e.Tail, []string{filepath.Join(s.dir, "work")}) {
		t.Errorf("notice %+v", e)
	}
	s.start(s.process("/bin/sh", "-c", "i=0; while [ $i -lt 40 ]; do echo line $i; i=$((i+1)); done; kill -SEGV $$"))
	e = s.notice()
	if !strings.HasPrefix(e.Status, "killed by SIGSEGV") || e.Code != -1 || e.Signal != "SIGSEGV" ||
		len(e.Tail) != 16 || e.Tail[0] != "[25 lines omitted]" || e.Tail[15] != "line 39" {
		t.Errorf("notice %+v", e)
	}
	log, err := os.ReadFile(filepath.Join(s.dir, "db.log"))
	if err != nil || !strings.HasPrefix(string(log), filepath.Join(s.dir, "work")+"\nline 0\n") {
		t.Errorf("log %q, %v", log, err)
	}
}

func TestTheTailBelongsToTheLifeThatEnded(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.start(s.process("/bin/sh", "-c", "echo first"))
	s.notice()
	s.start(s.process("/bin/sh", "-c", "exit 1"))
	if e := s.notice(); len(e.Tail) != 0 {
		t.Errorf("tail %q is of an earlier life", e.Tail)
	}
}

func TestAKillIsProvenAndTheProcessCanStartAgain(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	first := s.start(s.node())
	reply := s.signal("kill")
	if reply.State != "killed by SIGKILL" || state(first) != 0 {
		t.Fatalf("kill: %+v, state %q", reply, state(first))
	}
	if second := s.start(s.node()); second == first || gone(second) {
		t.Errorf("pid %d does not run", second)
	}
	if reply := s.call(Start{Process: s.node()}); !strings.Contains(reply.Error, "runs already") {
		t.Errorf("a second start: %+v", reply)
	}
	select {
	case e := <-s.notices:
		t.Errorf("a kill that was asked for was reported as unexpected: %+v", e)
	default:
	}
}

// startWithTrap starts a shell that runs a command at SIGTERM, and waits until it has set that trap.
func (s *session) startWithTrap(command string) {
	s.start(s.process("/bin/sh", "-c", "trap '"+command+"' TERM; echo ready; while :; do sleep 0.01; done"))
	eventually(s.t, "the trap is set", func() bool {
		log, _ := os.ReadFile(filepath.Join(s.dir, "db.log"))
		return string(log) == "ready\n"
	})
}

func TestATermEndsAStoppedProcessToo(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.startWithTrap("exit 7")
	if reply := s.signal("stop"); reply.Error != "" {
		t.Fatal(reply.Error)
	}
	if reply := s.signal("term"); reply.State != "exit status 7" {
		t.Errorf("term: %+v", reply)
	}
}

func TestAStopIsProvenByEveryThread(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	pid := s.start(s.node())
	eventually(t, "the node has its threads", func() bool {
		_, all := tree.Threads(pid)
		return all >= 5
	})
	if stopped, all := tree.Threads(pid); stopped != 0 || all == 0 {
		t.Fatalf("%d of %d stopped before", stopped, all)
	}
	reply := s.signal("stop")
	stopped, all := tree.Threads(pid)
	if stopped != all || all < 5 {
		t.Fatalf("%d of %d threads are stopped", stopped, all)
	}
	if want := fmt.Sprintf("stopped, %d threads in state T", all); reply.State != want {
		t.Errorf("%+v, want %q", reply, want)
	}
	if reply := s.signal("cont"); !strings.HasPrefix(reply.State, "running, none of ") {
		t.Errorf("cont: %+v", reply)
	}
	if stopped, _ := tree.Threads(pid); stopped != 0 {
		t.Errorf("%d threads still stopped", stopped)
	}
	_ = s.signal("stop")
	if reply := s.signal("kill"); reply.Error != "" || !gone(pid) {
		t.Errorf("a stopped process must die of SIGKILL: %+v", reply)
	}
}

func TestASignalReachesTheWholeGroup(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.start(s.process("/bin/sh", "-c", "sleep 1000 & echo $!; wait"))
	var child int
	eventually(t, "the child is there", func() bool {
		log, _ := os.ReadFile(filepath.Join(s.dir, "db.log"))
		child, _ = strconv.Atoi(strings.TrimSpace(string(log)))
		return child > 0
	})
	_ = s.signal("stop")
	eventually(t, "the child is stopped", func() bool { return state(child) == 'T' })
	_ = s.signal("kill")
	eventually(t, "the child is gone", func() bool { return gone(child) })
}

func TestNothingOfAProcessOutlivesIt(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.start(s.process("/bin/sh", "-c", "sleep 1000 & echo $!; exit 1"))
	child, err := strconv.Atoi(s.notice().Tail[0])
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the child is gone", func() bool { return gone(child) })
}

func TestASignalThatCannotBeSentIsAnError(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	if reply := s.signal("kill"); !strings.Contains(reply.Error, "never started") {
		t.Errorf("kill of nothing: %+v", reply)
	}
	s.start(s.process("/bin/sh", "-c", "exit 4"))
	s.notice()
	for _, name := range []string{"kill", "stop", "cont", "term"} {
		if reply := s.signal(name); !strings.Contains(reply.Error, "has ended before: exit status 4") || !reply.Gone {
			t.Errorf("%s of what ended before: %+v", name, reply)
		}
	}
	if reply := s.signal("hup"); !strings.Contains(reply.Error, "one of kill, term, stop, cont") {
		t.Errorf("an unknown signal: %+v", reply)
	}
	if reply := s.call(Start{Process: s.process("/no/such/program")}); !strings.Contains(reply.Error, "/no/such/program") {
		t.Errorf("a start of nothing: %+v", reply)
	}
}

func TestRequestsThatMakeNoSenseAreAnswered(t *testing.T) {
	s := newSession(t)
	if reply := s.signal("kill"); !strings.Contains(reply.Error, "hello") {
		t.Errorf("before hello: %+v", reply)
	}
	if reply := s.call(Hello{Version: Version + 1, Node: "n1", Lease: time.Second}); !strings.Contains(reply.Error, "version") {
		t.Errorf("another version: %+v", reply)
	}
	s.hello(nil)
	s.sendLine("nonsense")
	if reply := s.next(); reply.ID != 0 || !strings.Contains(reply.Error, "decode request") {
		t.Errorf("nonsense: %+v", reply)
	}
	must(s, Ping{})
}

func TestRequestsOverlap(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	s.startWithTrap("")
	slow := s.send(Signal{Process: "db", Signal: "term"})
	s.send(Ping{})
	if reply := s.next(); reply.ID == slow {
		t.Error("the ping waited for the term")
	}
}

func TestByeStopsWhatItShall(t *testing.T) {
	for _, stop := range []bool{true, false} {
		t.Run(fmt.Sprint(stop), func(t *testing.T) {
			s := newSession(t)
			s.hello(func(h *Hello) { h.StopOnExpiry = false })
			pid := s.start(s.node())
			killLater(t, pid)
			_ = s.signal("stop")
			must(s, Bye{Stop: stop})
			s.awaitEnd()
			if gone(pid) != stop {
				t.Errorf("the process is gone: %v, want %v", gone(pid), stop)
			}
			if state(pid) == 'T' {
				t.Error("the process was left stopped")
			}
		})
	}
}

// The ways in which a controller can vanish. In all of them what was stopped goes on, what
// was killed runs again, and the processes outlive the agent.
func TestAnAgentLeftAloneHealsWhatItDid(t *testing.T) {
	const lease = 3 * time.Second // no request before the silence may take that long, even on a busy machine
	for name, vanish := range map[string]func(*session){
		"silence":      func(*session) {},
		"end of input": func(s *session) { _ = s.in.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSession(t)
			period := time.Minute
			if name == "silence" {
				period = lease
			}
			s.hello(func(h *Hello) { h.StopOnExpiry, h.Lease = false, period })
			stopped := s.start(s.node())
			killLater(t, stopped)
			again := filepath.Join(s.dir, "again.pid")
			killed := s.process("/bin/sh", "-c", "echo $$ >> "+again+"; exec sleep 1000")
			killed.Name, killed.Log = "other", filepath.Join(s.dir, "other.log")
			pid := s.start(killed)
			_ = s.signal("stop")
			must(s, Signal{Process: "other", Signal: "kill"})
			if state(stopped) != 'T' || state(pid) != 0 {
				t.Fatalf("the faults are not in force: %q, %q", state(stopped), state(pid))
			}
			vanish(s)
			eventually(t, "the process continues", func() bool { return state(stopped) != 'T' })
			s.awaitEnd()
			if gone(stopped) {
				t.Error("the process did not outlive the agent")
			}
			restarted := 0
			eventually(t, "what was killed runs again", func() bool {
				pids, _ := os.ReadFile(again)
				if lines := strings.Fields(string(pids)); len(lines) > 0 {
					restarted, _ = strconv.Atoi(lines[len(lines)-1])
				}
				return restarted != 0 && restarted != pid && !gone(restarted)
			})
			killLater(t, restarted)
		})
	}
}

func TestWhatDiesWithTheAgentDiesEvenWithAKilledAgent(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	pid := s.start(s.node())
	killLater(t, pid)
	_ = s.signal("stop")
	if err := s.command.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the process is gone", func() bool { return gone(pid) })
}

func TestOnExpiryLocalProcessesEnd(t *testing.T) {
	s := newSession(t)
	s.hello(func(h *Hello) { h.Lease = 2 * time.Second }) // it must not end between the requests on a busy machine
	pid := s.start(s.node())
	_ = s.signal("stop")
	eventually(t, "the process is gone", func() bool { return gone(pid) })
	s.awaitEnd()
}

func TestABlockThatConcernsALinkNotServedIsRefusedAsAWhole(t *testing.T) {
	s := newSession(t)
	listen := proctest.Address(t, "127.0.0.1")
	mechanism := s.hello(func(h *Hello) {
		h.Peers = map[string]Peer{"n1": {}, "n2": {Probe: listen}, "n3": {}}
		h.Links = []clusters.Link{{From: "n2", To: "n1", Listen: listen, Target: "127.0.0.1:1"}}
	}).Links
	if mechanism != "proxy" {
		t.Fatalf("mechanism %q", mechanism)
	}
	block := func(pairs ...faultspec.Pair) Reply { return s.call(Block{Pairs: pairs}) }
	if reply := block(faultspec.Pair{From: "n2", To: "n1"}, faultspec.Pair{From: "n2", To: "n3"}); reply.Error != "" {
		t.Errorf("a pair of others does not concern this node: %s", reply.Error)
	}
	if reply := block(faultspec.Pair{From: "n3", To: "n1"}); !strings.Contains(reply.Error, "no link between them") {
		t.Errorf("a link that is not there: %+v", reply)
	}
	if reply := block(faultspec.Pair{From: "n1", To: "n9"}); !strings.Contains(reply.Error, `unknown node "n9"`) {
		t.Errorf("a node that is not there: %+v", reply)
	}
	// The refused blocks changed nothing: a probe of n2 is still held.
	probe(t, listen, 1, "n2")
	eventually(t, "the probe is counted", func() bool {
		return must(s, Arrived{Nonce: 1}).Dropped != nil
	})
	if reply := block(); amount(answerOf[BlockReply](t, reply).Dropped, "n2", "n1") == 0 {
		t.Errorf("the heal reports nothing held: %+v", reply)
	}
	probe(t, listen, 2, "n3") // on n2's link: it lies
	probe(t, listen, 2, "n2")
	eventually(t, "the probe arrives", func() bool {
		return slices.Equal(must(s, Arrived{Nonce: 2}).From, []string{"n2"})
	})
	if from := must(s, Arrived{Nonce: 1}).From; len(from) != 0 {
		t.Errorf("probes of %v passed while blocked", from)
	}
}

func probe(t *testing.T, address string, nonce uint64, from string) {
	t.Helper()
	c, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Write(EncodeProbe(nonce, from)); err != nil {
		t.Fatal(err)
	}
}

// amount is how much of a pair was dropped.
func amount(dropped []Dropped, from, to string) (sum uint64) {
	for _, d := range dropped {
		if d.Pair == (faultspec.Pair{From: from, To: to}) {
			sum += d.Amount
		}
	}
	return sum
}

func TestWithoutLinksOrAddressesNothingCanBeCut(t *testing.T) {
	s := newSession(t)
	if mechanism := s.hello(nil).Links; !strings.HasPrefix(mechanism, "none: ") {
		t.Errorf("mechanism %q", mechanism)
	}
	if reply := s.call(Block{Pairs: []faultspec.Pair{{From: "n1", To: "n2"}}}); !strings.Contains(reply.Error, "partitions do not work here") {
		t.Errorf("%+v", reply)
	}
	must(s, Block{})
}

func TestArrivalsAreBounded(t *testing.T) {
	a := newArrivals(map[string]Peer{"n1": {}})
	for nonce := range uint64(10 * maxNonces) {
		a.note("", EncodeProbe(nonce, "n1"))
		a.note("", EncodeProbe(nonce, "stranger"))
		a.note("", EncodeProbe(nonce, clusters.Client)) // over no link of clients
		a.note("n2", EncodeProbe(nonce, clusters.Client))
	}
	if len(a.rounds) != maxNonces || len(a.order) != maxNonces {
		t.Errorf("%d rounds kept", len(a.rounds))
	}
	if got := a.from(10*maxNonces - 1); !slices.Equal(got, []string{"n1"}) {
		t.Errorf("the latest round has %v", got)
	}
}

// A controller that takes no replies keeps nobody from healing.
func TestAControllerThatReadsNothingIsLeft(t *testing.T) {
	testenv.Slow(t)
	in, requests := io.Pipe()
	replies, out := io.Pipe() // nobody reads replies
	defer func() { _ = replies.Close() }()
	served := make(chan error, 1)
	go func() { served <- Serve(context.Background(), in, out, nil) }()
	for id := 1; ; id++ {
		line := fmt.Sprintf("{\"id\":%d,\"ping\":{}}\n", id)
		if _, err := io.WriteString(requests, line); err != nil {
			break // the agent has closed its input
		}
		if id > 10*maxReplies {
			t.Fatal("the agent queues replies without end")
		}
	}
	select {
	case err := <-served:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Error("the agent waits for a reader")
	}
}

func TestServeEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	in, _ := io.Pipe()
	served := make(chan error, 1)
	go func() { served <- Serve(ctx, in, io.Discard, nil) }()
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
}
