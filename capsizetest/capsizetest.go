// Package capsizetest tests a replicated system in "go test": on a cluster of real local processes, under
// faults, with the same verdict as on the command line.
package capsizetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
)

const (
	timeLimit = 10 * time.Second
	nodes     = 3

	// margin is the time of a run besides the work of its clients: start, healing and checks.
	margin = 20 * time.Second
	least  = 2 * time.Second
)

// seedVariable is an environment variable with the seed of an earlier run, to reproduce it.
const seedVariable = "CAPSIZE_SEED"

// ran counts the runs of this process.
var ran atomic.Int64

// Run tests a system, and fails the test unless the verdict is valid. The failure has the verdict, the report
// and the command that reproduces the run.
//
// The plan is that of "checker run", with three nodes and ten seconds. The functions can change it: other
// faults, another workload, a seed. The clients stop in time for the test's deadline. In short mode the test
// is skipped. Tests can run in parallel.
func Run(t *testing.T, system harness.System, change ...func(*harness.Plan)) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped in short mode: the test runs a cluster under faults")
	}
	plan := harness.DefaultPlan()
	plan.Nodes, plan.TimeLimit = nodes, timeLimit
	plan.System = fmt.Sprintf("%s-%d", nameOf(t.Name()), ran.Add(1))
	plan.Runs = filepath.Join(os.TempDir(), "capsize-runs")
	harness.RegisterSystem(plan.System, system)
	configure(t, &plan, change)
	if deadline, limited := t.Deadline(); limited {
		plan.TimeLimit = min(plan.TimeLimit, time.Until(deadline)-margin)
	}
	if plan.TimeLimit < least {
		t.Fatalf("the test's deadline leaves %s for the clients, after %s for the rest of the run: raise -timeout",
			max(0, plan.TimeLimit.Round(time.Second)), margin)
	}
	judgement, report, err := harness.Run(t.Context(), plan, t.Output(), false)
	if err != nil {
		t.Fatal(err)
	}
	if judgement.Status != harness.StatusValid {
		t.Fatalf("%s: %s\nreport: %s\nrerun: %s=%d go test -run '^%s$'", strings.ToUpper(judgement.Verdict),
			finding(judgement),
			harness.Directory(report.Dir).Report(), seedVariable, report.Seed, strings.ReplaceAll(t.Name(), "/", "$/^"))
	}
	t.Logf("%s (report: %s)", judgement.Headline, harness.Directory(report.Dir).Report())
}

// configure applies the changes of the test, and the seed of the environment.
func configure(t *testing.T, plan *harness.Plan, changes []func(*harness.Plan)) {
	t.Helper()
	for _, change := range changes {
		change(plan)
	}
	if seed := os.Getenv(seedVariable); seed != "" {
		var err error
		if plan.Seed, err = strconv.ParseUint(seed, 10, 64); err != nil {
			t.Fatalf("%s=%s: want the seed of a run, a whole number", seedVariable, seed)
		}
	}
}

// Judge checks the history in a file like "checker check", and fails the test unless it is valid. The file
// can be in Capsize's format, Jepsen's history.edn or Porcupine's events. workload names the workload of the
// clients; it can be empty if the operations show it.
func Judge(t *testing.T, path, workload string) {
	t.Helper()
	judgement, _, err := harness.JudgeFile(t.Context(), path, workload)
	if err != nil {
		t.Fatal(err)
	}
	if judgement.Status != harness.StatusValid {
		t.Errorf("%s: %s", strings.ToUpper(judgement.Verdict), finding(judgement))
	}
}

// finding returns the title of a failure, followed by its reason.
func finding(j *harness.Judgement) string {
	return j.Title + ": " + strings.TrimPrefix(j.Headline, j.Title+": ")
}

// nameOf converts the name of a test to a valid directory name.
func nameOf(test string) string { return files.SafeName(test, "-", '-') }
