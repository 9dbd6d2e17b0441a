package harness

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

const systemFile = `
name: mine
ports: {client: {number: 8000}}
start: [node, "{{.Node}}"]
client:
  get: {method: GET, path: "/{{.Key}}", answers: [{status: 200, means: ok, value: body}]}
  put: {method: PUT, path: "/{{.Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok}]}
`

// describedPlan is a plan for a system that a file describes.
func describedPlan(t *testing.T, file string) *Plan {
	t.Helper()
	plan := DefaultPlan()
	plan.System, plan.SystemFile = "command", filepath.Join(t.TempDir(), "system.yaml")
	if err := os.WriteFile(plan.SystemFile, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	return &plan
}

func TestASystemFileForMoreNodesIsRejected(t *testing.T) {
	plan := describedPlan(t, strings.Replace(systemFile, ".Node", "(index .Peers 4).Node", 1))
	if err := Validate(plan); err != nil {
		t.Error(err)
	}
	plan.Nodes = 3
	if err := Validate(plan); err == nil || !strings.Contains(err.Error(), "with 3 nodes: start[1]: ") {
		t.Error(err)
	}
}

func TestClientsUseCompareAndSwapOnlyIfTheSystemFileHasIt(t *testing.T) {
	const swap = `  cas: {method: POST, path: "/{{.Key}}", answers: [{status: 200, means: ok}]}` + "\n"
	for file, swaps := range map[string]bool{systemFile: false, systemFile + swap: true} {
		plan := describedPlan(t, file)
		workload, err := workloadsByName.get(plan.Workload)(mustResolve(t, *plan))
		if err != nil {
			t.Fatal(err)
		}
		generator, asked := workload.NewGenerator(1, 1), false
		for range 1000 {
			op, _ := generator.Next(workloads.Moment{}).Op()
			asked = asked || op.F == register.CAS
			generator.Completed(histories.Operation{F: op.F, Key: op.Key, Input: op.Value, Type: histories.OK})
		}
		if asked != swaps {
			t.Errorf("asked for compare-and-swaps: %t, though described: %t", asked, swaps)
		}
	}
}

func TestAnUnsupportedWorkloadIsRejectedWithTheSupportedOnes(t *testing.T) {
	const stale = `  get-stale: {method: GET, path: "/{{.Key}}", answers: [{status: 200, means: ok, value: body}]}` + "\n"
	for _, c := range []struct{ file, workload, possible string }{
		{systemFile, "queue", "contention, members-register, register"},
		{systemFile, "stale-reads", "contention, members-register, register"},
		{systemFile + stale, "queue", "contention, local-reads, members-register, register, stale-reads"},
		{systemFile + stale, "stale-reads", ""},
	} {
		plan := describedPlan(t, c.file)
		plan.Workload = c.workload
		err := Validate(plan)
		if c.possible == "" {
			if err != nil {
				t.Errorf("%s: %v", c.workload, err)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), "does not describe its operations") || !strings.HasSuffix(err.Error(), " supports the workloads "+c.possible) {
			t.Errorf("%s: %v", c.workload, err)
		}
	}
}

func TestAMissingGoIsExplained(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	plan := DefaultPlan()
	plan.System, plan.SystemVersion = "etcd", "v3.5.2"
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	if _, err := (RunOptions{}).TraitsOf(t.Context(), &plan); err == nil || !strings.Contains(err.Error(), "install Go") {
		t.Errorf("without Go: %v", err)
	}
	if err := build.ExplainMissingGo(fs.ErrNotExist); err != fs.ErrNotExist {
		t.Errorf("another error becomes %v", err)
	}
}
