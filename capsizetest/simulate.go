package capsizetest

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// Simulate is "checker simulate --system path": it builds the Go package that a system file names, and searches for
// bugs in virtual time. It fails the test unless the verdict is valid.
//
// The search takes the budget, and as long again to shrink a failure. With a budget of 0 it takes a minute, or longer
// if it needs that to try every rule of Raft. The first build adds a minute or two. The functions can change the plan:
// a value that they change is the same in all tests, and the others vary. In short mode the test is skipped.
func Simulate(t *testing.T, path string, budget time.Duration, change ...func(*harness.Plan)) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped in short mode: the test builds a program for virtual time")
	}
	plan := harness.DefaultPlan()
	plan.System = "command"
	plan.SystemFile = path
	plan.Workload = plan.DefaultWorkload()
	harness.ResolveSystem(&plan, "")
	plan.Cluster = plans.Virtual
	plan.Runs = filepath.Join(os.TempDir(), "capsize-runs")
	configure(t, &plan, change)
	if err := harness.Validate(&plan); err != nil {
		t.Fatal(err)
	}
	limit := cmp.Or(budget, time.Minute)
	options := search.Options{Plan: plan, Budget: limit, TriesAllRules: budget == 0, Shrink: limit, Out: t.Output()}
	result, err := search.Run(t.Context(), harness.Runner{}, options)
	var text strings.Builder
	if err == nil {
		err = reports.WriteText(&text, result, false)
	}
	switch {
	case err != nil:
		t.Fatal(err)
	case harness.Status(result.Status) != harness.StatusValid:
		t.Fatal(text.String())
	}
	t.Log(text.String())
}
