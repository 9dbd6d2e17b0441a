//go:build linux

package simulator

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/internal/workloads/load"
)

const systemFile = `name: store
package: .
files: [{from: store}, {from: store.conf}]
ports: {client: {number: 8000}, metrics: {number: 9100}}
trace: trace.out
vote-line: 'term (?P<term>\d+): voted for (?P<candidate>\S+)'
start: [./store, '-http={{.Listen "client"}}', '-token=secret(env:SIMULATOR_TOKEN)']
client:
  get: {method: GET, path: "/{{.Key}}", answers: [{means: ok, value: body}]}
  put: {method: PUT, path: "/{{.Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok}]}
`

const token = "open-sesame-42"

// prepared returns a test of two nodes that has done everything before its bubble. No process of it runs, because that
// needs the hooks: the tests of package virtual run whole programs.
func prepared(t *testing.T) *test {
	t.Helper()
	t.Setenv("SIMULATOR_TOKEN", token)
	dir := t.TempDir()
	for name, text := range map[string]string{"system.yaml": systemFile, "store.conf": "snapshots=10"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	nodes := []string{"n1", "n2"}
	job := protocol.Job{
		Nodes: nodes, Concurrency: 1, SystemFile: filepath.Join(dir, "system.yaml"),
		Workload: "register", WorkloadOptions: load.Options{Nodes: nodes}, Seed: 7,
		History: filepath.Join(dir, "history.jsonl"), Scratch: t.TempDir(),
		NodeDir: map[string]string{"n1": filepath.Join(dir, "n1"), "n2": filepath.Join(dir, "n2")},
	}
	prepared := &test{Job: job}
	if err := prepared.prepare(); err != nil {
		t.Fatal(err)
	}
	prepared.origin = time.Now()
	prepared.phases = prepared.newPhases()
	return prepared
}

// crash lets a process of n1 print lines and exit.
func crash(t *testing.T, s *test, lines ...string) {
	t.Helper()
	n := s.hosts.nodes["n1"]
	if err := n.beginLog(launch.Prepare(&s.Plan, clusters.Process{}, &s.system.Can, nil)); err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		n.print(line)
	}
	s.exited(n, 2, "")
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestOnlyAPortThatTheProgramIsToldDiffersBetweenNodes(t *testing.T) {
	h := prepared(t).hosts
	port := func(node, name string) string {
		_, number, _ := net.SplitHostPort(h.Listen(node, name))
		return number
	}
	if port("n1", "client") == port("n2", "client") {
		t.Errorf("both nodes serve clients at the port %s", port("n1", "client"))
	}
	if port("n1", "metrics") != "9100" || port("n2", "metrics") != "9100" {
		t.Errorf("the metrics are at %s and %s, want the port of the file", port("n1", "metrics"), port("n2", "metrics"))
	}
}

func TestEveryNodeGetsTheFilesExceptForTheProgram(t *testing.T) {
	for name, n := range prepared(t).hosts.nodes {
		if got := read(t, n.host.Dir(), "store.conf"); got != "snapshots=10" {
			t.Errorf("%s has the configuration %q", name, got)
		}
	}
}

func TestAnExitBeforeTheHistoryEndsTheStart(t *testing.T) {
	s := prepared(t)
	ctx, abort := context.WithCancelCause(t.Context())
	s.abort = abort
	crash(t, s, "starting", "unknown flag: -htp")
	failed, ofNode := errors.AsType[*launch.NodeError](context.Cause(ctx))
	if !ofNode || failed.Node != "n1" || !strings.Contains(failed.Error(), "exit status 2: unknown flag: -htp") {
		t.Errorf("the start has ended with %v", context.Cause(ctx))
	}
	if events := s.history.Events(); len(events) > 0 {
		t.Errorf("the history has %v", events)
	}
}

func TestACrashIsSavedFromItsFirstLineAndWithoutSecrets(t *testing.T) {
	s := prepared(t)
	s.history.BeginAt(0)
	stack := slices.Repeat([]string{"main.login(...)"}, 1000)
	crash(t, s, slices.Concat([]string{"starting", "panic: " + token + " was refused"}, stack)...)
	crash(t, s, "starting again")
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	history, err := histories.ReadFile(s.History)
	if err != nil || len(history.Events) != 2 {
		t.Fatalf("%v: %v", history, err)
	}
	if tail := history.Events[0].Exit.Tail; len(tail) > 50 || tail[0] != "panic: REDACTED was refused" {
		t.Errorf("the first exit shows %q", tail)
	}
	if tail := history.Events[1].Exit.Tail; !slices.Equal(tail, []string{"starting again"}) {
		t.Errorf("the second exit shows %q", tail)
	}
	log := read(t, s.NodeDir["n1"], "db.log")
	if strings.Contains(log+read(t, s.History), token) || strings.Count(log, loglines.Restart) != 1 {
		t.Errorf("the log is %q", log)
	}
}

func TestATraceIsSavedIfTheNodeHasWrittenOne(t *testing.T) {
	s := prepared(t)
	if err := os.WriteFile(filepath.Join(s.hosts.nodes["n2"].host.Dir(), "trace.out"), []byte("{}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	if got := read(t, s.NodeDir["n2"], "trace.jsonl"); got != "{}\n" {
		t.Errorf("the trace of n2 is %q", got)
	}
	if _, err := os.Stat(filepath.Join(s.NodeDir["n1"], "trace.jsonl")); err == nil {
		t.Error("n1 has a trace")
	}
}

func TestAnExitInTheHistoryHasNoAddresses(t *testing.T) {
	n := new(node)
	n.tail.Add("opened {Logger: 0x328ec42fef68, Flags: 0x8000}")
	const want = "opened {Logger: 0x…, Flags: 0x8000}"
	if exit, _ := n.exit(1); len(exit.Tail) != 1 || exit.Tail[0] != want {
		t.Errorf("%q, want %q", exit.Tail, want)
	}
}
