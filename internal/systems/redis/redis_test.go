package redis

import (
	"bufio"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/systems"
)

var (
	_ systems.System = (*System)(nil)
)

// fake is a cluster of three nodes with the same address, where a server returns a fixed answer to each
// command.
type fake struct {
	clusters.Cluster // nothing else is called
	address          string
	answers          map[string]string // by the command's first word; empty: the connection is closed

	mu       sync.Mutex
	received []string
}

func (f *fake) Nodes() []string              { return []string{"n1", "n2", "n3"} }
func (f *fake) Listen(node, _ string) string { return "10.0.0." + node[1:] + ":6379" }
func (f *fake) Dial(_, _, _ string) string   { return f.address }
func (f *fake) Host(string) clusters.Host    { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/d" }

const (
	knowsMaster = "*2\r\n$8\r\n10.0.0.2\r\n$4\r\n6379\r\n"
	isMaster    = "*3\r\n$6\r\nmaster\r\n:5\r\n*0\r\n"
	isReplica   = "*1\r\n$5\r\nslave\r\n"
)

// answering starts a healthy cluster, except for the given answers.
func answering(t *testing.T, answers map[string]string) *fake {
	t.Helper()
	f := &fake{answers: map[string]string{"SENTINEL": knowsMaster, "ROLE": isMaster}}
	maps.Copy(f.answers, answers)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.address = listener.Addr().String()
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() { f.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	return f
}

// serve reads commands: arrays of strings (https://redis.io/docs/latest/develop/reference/protocol-spec/).
func (f *fake) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	in := bufio.NewReader(conn)
	number := func() int {
		line, _ := in.ReadString('\n')
		if len(line) < 2 {
			return 0
		}
		n, _ := strconv.Atoi(strings.TrimSpace(line[1:]))
		return n
	}
	for {
		words := make([]string, number())
		for i := range words {
			data := make([]byte, number()+2)
			_, _ = io.ReadFull(in, data)
			words[i] = string(data[:len(data)-2])
		}
		if len(words) == 0 {
			return
		}
		f.mu.Lock()
		f.received = append(f.received, strings.Join(words, " "))
		f.mu.Unlock()
		if f.answers[words[0]] == "" {
			return
		}
		_, _ = io.WriteString(conn, f.answers[words[0]])
	}
}

// commands returns the commands received so far.
func (f *fake) commands() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.received)
}

func open(t *testing.T, f *fake) *client {
	t.Helper()
	kv, err := new(System).Open(f, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv.(*client)
}

func TestOperationsAreMapped(t *testing.T) {
	get := func(ctx context.Context, c *client) (histories.Reply, error) { return c.Get(ctx, "x") }
	swap := func(ctx context.Context, c *client) (histories.Reply, error) { return c.CompareAndSwap(ctx, "x", 1, 2) }
	for name, c := range map[string]struct {
		command, answer string
		do              func(context.Context, *client) (histories.Reply, error)
		want            histories.Value
		refusal         *histories.Refusal
	}{
		"a read":            {"GET", "$2\r\n45\r\n", get, histories.Int(45), nil},
		"a read of nothing": {"GET", "$-1\r\n", get, histories.Nil, nil},
		"a write":           {"SET", "+OK\r\n", func(ctx context.Context, c *client) (histories.Reply, error) { return c.Put(ctx, "x", 45) }, histories.Nil, nil},
		"a delete":          {"DEL", ":0\r\n", func(ctx context.Context, c *client) (histories.Reply, error) { return c.Delete(ctx, "x") }, histories.Nil, nil},
		"a swap":            {"EVAL", "*1\r\n:1\r\n", swap, histories.Nil, nil},
		"a refused swap":    {"EVAL", "*2\r\n:0\r\n$2\r\n45\r\n", swap, histories.Nil, &histories.Refusal{Found: histories.Int(45), Said: true}},
		"a swap of nothing": {"EVAL", "*2\r\n:0\r\n$-1\r\n", swap, histories.Nil, &histories.Refusal{Said: true}},
	} {
		f := answering(t, map[string]string{c.command: c.answer})
		got, err := c.do(t.Context(), open(t, f))
		refusal := (*histories.Refusal)(nil)
		if errors.As(err, &refusal) != (c.refusal != nil) || err != nil && refusal == nil || !got.Value.Equal(c.want) {
			t.Errorf("%s: %+v, %v", name, got, err)
			continue
		}
		if refusal != nil && (!refusal.Found.Equal(c.refusal.Found) || refusal.Said != c.refusal.Said) {
			t.Errorf("%s: refused with %+v", name, refusal)
		}
		if received := f.commands(); len(received) != 3 || !strings.HasPrefix(received[2], c.command) {
			t.Errorf("%s: sent %q", name, received)
		}
	}
}

func TestErrorsAreDefiniteOnlyIfNothingWasExecuted(t *testing.T) {
	for name, c := range map[string]struct {
		answers map[string]string
		want    histories.Type
		known   bool
	}{
		"the answer is lost":               {map[string]string{"SET": ""}, histories.Info, false},
		"an unknown error":                 {map[string]string{"SET": "-ERR oh\r\n"}, histories.Info, false},
		"a replica refuses":                {map[string]string{"SET": "-READONLY You can't write against a read only replica.\r\n"}, histories.Fail, true},
		"too few replicas":                 {map[string]string{"SET": "-NOREPLICAS Not enough good replicas to write.\r\n"}, histories.Fail, true},
		"the sentinel reports no master":   {map[string]string{"SENTINEL": "*-1\r\n"}, histories.Fail, true},
		"the sentinel is gone":             {map[string]string{"SENTINEL": ""}, histories.Fail, false},
		"the reported master is a replica": {map[string]string{"ROLE": isReplica}, histories.Fail, true},
	} {
		f := answering(t, c.answers)
		client := open(t, f)
		_, err := client.Put(t.Context(), "x", 1)
		if got := histories.Outcome(err); got != c.want || documented.MatchString(err.Error()) != c.known {
			t.Errorf("%s: %s (%v)", name, got, err)
		}
		writes := slices.DeleteFunc(f.commands(), func(command string) bool { return !strings.HasPrefix(command, "SET") })
		if len(writes) > 1 {
			t.Errorf("%s: sent %d times", name, len(writes))
		}
	}
}

func TestANodeReportsItsRole(t *testing.T) {
	f := answering(t, map[string]string{"SENTINEL": "*6\r\n$2\r\nip\r\n$8\r\n10.0.0.2\r\n$4\r\nport\r\n$4\r\n6379\r\n$12\r\nconfig-epoch\r\n$1\r\n3\r\n"})
	got, err := proctest.Answered(t, func() (histories.Status, error) { return new(System).Status(t.Context(), f, "n2") })
	if want := (histories.Status{Up: true, Loose: true, Term: 3, Role: "leader", Leader: "n2"}); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
}

// node runs start.sh with a shell script in place of both programs. The script's $0 is the log, its $1 the
// configuration.
func node(t *testing.T, program string) *exec.Cmd {
	t.Helper()
	dir := t.TempDir()
	log := filepath.Join(dir, "log")
	argv := []string{"-c", start, "start", filepath.Join(dir, "data"), "server", "sentinel", log, "serving", "/bin/sh", "-c", program, log}
	command := exec.Command("/bin/sh", argv...)
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL) })
	return command
}

func TestANodeExitsWithItsSentinel(t *testing.T) {
	command := node(t, `case $1 in *server.conf) echo serving >>"$0"; exec sleep 100;; esac; exit 7`)
	ended := make(chan struct{})
	go func() {
		_ = command.Wait() // ProcessState has the details
		close(ended)
	}()
	select {
	case <-ended:
		if status := command.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGKILL {
			t.Errorf("the server was not killed: %v", command.ProcessState)
		}
	case <-time.After(10 * time.Second):
		t.Error("the server still runs without its sentinel")
	}
}

func TestTheCommandLineConfiguresBothPrograms(t *testing.T) {
	s, err := New(t.Context(), "/bin/sh") // any program
	if err != nil {
		t.Fatal(err)
	}
	argv := s.Process(&fake{}, "n2").Argv
	text := strings.Join(argv, "\n")
	for _, want := range []string{"replicaof 10.0.0.1 6379", "sentinel monitor capsize 10.0.0.1 6379 2", "known-sentinel capsize 10.0.0.3", "/d/redis-server"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing in %s", want, text)
		}
	}
	if strings.Contains(text, "known-sentinel capsize 10.0.0.2") {
		t.Errorf("the sentinel is listed among the others: %s", text)
	}
}
