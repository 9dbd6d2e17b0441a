package deploy

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/procstat"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// node is a session of a shared agent, with a process that sleeps.
type node struct {
	t           *testing.T
	conn        io.ReadWriteCloser
	replies     *json.Decoder
	lastID      uint64
	dir         string
	worker      int
	pid, keeper int
}

func newAgent(t *testing.T) *SharedAgent {
	a := new(SharedAgent)
	t.Cleanup(a.Stop)
	return a
}

func newNode(t *testing.T, a *SharedAgent, says string) *node {
	t.Helper()
	conn, err := a.Attach()
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, conn: conn, replies: json.NewDecoder(conn), dir: t.TempDir()}
	t.Cleanup(n.close)
	hello := agent.Hello{Version: agent.Version, Node: "n1", Dir: n.dir, Lease: time.Minute, StopOnExpiry: true}
	n.worker = call(n, hello).Pid
	n.pid = call(n, agent.Start{Process: clusters.Process{
		Name: "db", Argv: []string{"/bin/sh", "-c", "echo " + says + "; exec sleep 1000"},
		Dir: n.dir, Log: filepath.Join(n.dir, "log"),
	}}).Pid
	stat, err := procstat.Read(n.pid)
	if err != nil {
		t.Fatal(err)
	}
	n.keeper = stat.Parent
	proctest.Eventually(t, "the process has logged", func() bool { return n.read("log") != "" })
	return n
}

func call[A any](n *node, request agent.Request[A]) (answer A) {
	n.t.Helper()
	n.lastID++
	line, err := agent.EncodeRequest(n.lastID, request)
	if err == nil {
		_, err = n.conn.Write(line)
	}
	var reply agent.Reply
	for err == nil && reply.ID != n.lastID {
		err = n.replies.Decode(&reply)
	}
	if err == nil {
		err = json.Unmarshal(reply.Answer, &answer)
	}
	if err != nil {
		n.t.Fatalf("%s: %v %s", line, err, reply.Error)
	}
	return answer
}

func (n *node) close() {
	if err := n.conn.Close(); err != nil {
		n.t.Error(err)
	}
}

func (n *node) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(n.dir, name)) // it may not exist yet
	return strings.TrimSpace(string(text))
}

// startDaemon runs a command that leaves a process behind, and returns its pid.
func (n *node) startDaemon() int {
	script := "sleep 1000 >/dev/null 2>&1 & echo $! >daemon"
	call(n, agent.Run{Process: "db", Argv: []string{"/bin/sh", "-c", script}, Limit: 20 * time.Second})
	pid, err := strconv.Atoi(n.read("daemon"))
	if err != nil {
		n.t.Fatal(err)
	}
	return pid
}

func runs(pid int) bool {
	stat, err := procstat.Read(pid)
	return err == nil && !stat.Ended()
}

func TestTheEndOfASessionEndsOnlyItsOwnProcesses(t *testing.T) {
	a := newAgent(t)
	first := newNode(t, a, "first")
	second := newNode(t, a, "second")
	if first.worker != second.worker {
		t.Fatalf("the sessions have the processes %d and %d, want one", first.worker, second.worker)
	}
	firstDaemon := first.startDaemon()
	secondDaemon := second.startDaemon()
	first.close()
	if runs(first.pid) || runs(firstDaemon) {
		t.Error("a process has outlived its session")
	}
	if !runs(second.pid) || !runs(secondDaemon) {
		t.Error("a process has ended with another session")
	}
}

func TestAKeeperGoesToAnotherSessionOnlyAfterItsOwn(t *testing.T) {
	a := newAgent(t)
	first := newNode(t, a, "first")
	call(first, agent.Signal{Process: "db", Signal: "kill"})
	if meanwhile := newNode(t, a, "meanwhile"); meanwhile.keeper == first.keeper {
		t.Error("two sessions have the same keeper")
	}
	first.close()
	later := newNode(t, a, "later")
	if later.keeper != first.keeper {
		t.Errorf("the keeper is %d, want the spare one, %d", later.keeper, first.keeper)
	}
	if first.read("log") != "first" || later.read("log") != "later" {
		t.Errorf("the logs are %q and %q", first.read("log"), later.read("log"))
	}
}

func TestASpareKeeperThatWasKilledIsReplaced(t *testing.T) {
	a := newAgent(t)
	first := newNode(t, a, "first")
	first.close()
	kill(t, first.keeper)
	if later := newNode(t, a, "later"); !runs(later.pid) {
		t.Error("the process does not run")
	}
}

func TestSessionsLeaveNoOpenFiles(t *testing.T) {
	a := newAgent(t)
	first := newNode(t, a, "first")
	first.close()
	count := func() int {
		worker, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", first.worker))
		keeper, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", first.keeper))
		return len(worker) + len(keeper)
	}
	before := count()
	for range 3 {
		newNode(t, a, "later").close()
	}
	proctest.Eventually(t, "no more files are open than before", func() bool { return count() <= before })
}

func TestALostAgentEndsItsNodesAndIsReplaced(t *testing.T) {
	a := newAgent(t)
	first := newNode(t, a, "first")
	second := newNode(t, a, "second")
	call(second, agent.Signal{Process: "db", Signal: "stop"})
	kill(t, first.worker)
	a.exits.Wait()
	proctest.Eventually(t, "the processes have ended", func() bool { return !runs(first.pid) && !runs(second.pid) })
	if later := newNode(t, a, "later"); later.worker == first.worker {
		t.Error("the agent was not replaced")
	}
}

func TestNothingIsLeftAfterStop(t *testing.T) {
	a := new(SharedAgent)
	n := newNode(t, a, "only")
	n.close()
	a.Stop()
	if runs(n.worker) || runs(n.keeper) {
		t.Errorf("the agent runs: %t; its keeper runs: %t", runs(n.worker), runs(n.keeper))
	}
}

// kill kills a process, and waits until it has ended.
func kill(t *testing.T, pid int) {
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, "the process has ended", func() bool { return !runs(pid) })
}

func TestASessionRunsInThisProcessOnlyIfItsNodesInheritNoSecret(t *testing.T) {
	inheritable := mask.Inheritable()
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); !slices.Contains(inheritable, entry) {
			t.Setenv(name, "") // which restores it after the test
			_ = os.Unsetenv(name)
		}
	}
	a := newAgent(t)
	a.PrefersThisProcess = true
	own := newNode(t, a, "ready")
	own.close()
	if _, err := procstat.Read(own.pid); own.worker != os.Getpid() || err == nil {
		t.Errorf("the agent is pid %d, want %d, and its node has the state %v, want none", own.worker, os.Getpid(), err)
	}

	t.Setenv(mask.NotifyVariable, "hidden")
	if other := newNode(t, a, "=$"+mask.NotifyVariable); other.worker == os.Getpid() || other.read("log") != "=" {
		t.Errorf("the node of the agent with pid %d has logged %q", other.worker, other.read("log"))
	}
}
