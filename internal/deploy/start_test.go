package deploy

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
)

// quiet is a [Progress] that shows nothing.
type quiet struct{ Progress }

func (quiet) Say(string, ...any) {}

// deployed returns a deployment that has installed a system on a cluster.
func deployed(t *testing.T, plan Plan, cluster clusters.Cluster, system systems.System) *Deployment {
	t.Helper()
	record := rundir.NewActive(rundir.Directory(t.TempDir()), rundir.Facts{}, quiet{}.Say)
	record.Recorder = new(histories.Recorder)
	d := New(plan, record, quiet{}, &probe.Interruption{Clock: clock.Goroutines{Origin: time.Now()}})
	d.Cluster = cluster
	d.System = system
	return d
}

// alone is a cluster of one node, whose process has printed a log.
type alone struct {
	clusters.Cluster
	log string
}

func (alone) Nodes() []string             { return []string{"n1"} }
func (a alone) Host(string) clusters.Host { return machine{log: a.log} }

type machine struct {
	clusters.Host
	log string
}

func (machine) Dir() string { return "/host" }
func (m machine) Get(_ context.Context, name, local string) error {
	if name != "logs/db.log" {
		return os.ErrNotExist
	}
	return os.WriteFile(local, []byte(m.log), 0o600)
}

// silent is a system that has only a process.
type silent struct{ systems.System }

func (silent) Process(clusters.Cluster, string) clusters.Process {
	return clusters.Process{Name: "db", Log: "/host/logs/db.log"}
}

func TestAnExitDuringTheStartIsReportedWithItsCause(t *testing.T) {
	stack := strings.Repeat("main.step(...)\n\t/src/main.go:9 +0x1d\n", 20)
	for name, c := range map[string]struct{ log, want string }{
		"an assertion":                 {"starting\n=== ASSERTION FAILED ===\nlast >= first\nstopping", "exit status 3: === ASSERTION FAILED === last >= first; its last log lines:\n    starting"},
		"a wrong flag":                 {"starting\nunknown flag: --lisen", "exit status 3: unknown flag: --lisen; its last"},
		"a stack longer than the tail": {"starting\npanic: hole in the log\n\ngoroutine 1 [running]:\n" + stack, "exit status 3: panic: hole in the log; its last"},
		"flags longer than the tail":   {"unknown flag: --lisen\nUsage:\n" + strings.Repeat("  --flag an error is fatal\n", 20), "exit status 3: unknown flag: --lisen; its last"},
		"one line":                     {"bind: address already in use", "exit status 3: bind: address already in use"},
		"nothing":                      {"", "n1 exited unexpectedly: exit status 3"},
	} {
		d := deployed(t, Plan{}, alone{log: c.log}, silent{})
		if err := os.MkdirAll(d.record.Dir.Node("n1"), 0o700); err != nil {
			t.Fatal(err)
		}
		exit := agent.Exited{Process: "db", Status: "exit status 3"}
		if lines := strings.Split(strings.TrimSpace(c.log), "\n"); c.log != "" {
			exit.Tail = lines[max(0, len(lines)-15):]
		}
		err := d.explainExit(t.Context(), nodeExit{"n1", exit})
		if err == nil || !strings.HasPrefix(err.Error(), "the cluster did not start: n1 exited unexpectedly: exit status 3") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
