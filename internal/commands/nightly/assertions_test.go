package nightly

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestAssertionsThatNoRunReachedAreListed(t *testing.T) {
	assertion := func(message, hit string) string {
		return `{"antithesis_assert":{"assert_type":"sometimes","must_hit":true,"message":"` + message + `","hit":` + hit + `,"condition":` + hit + "}}\n"
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		_, dir := w.night(t.Context(), "tests: [{systems: [raftnode], faults: [none], repetitions: 2}]\n", func(o *Options) {
			run, first := o.Run, true
			o.Run = func(ctx context.Context, plan harness.Plan, newID func() string) (results.NightRun, error) {
				result, err := run(ctx, plan, newID)
				made := harness.Directory(filepath.Join(plan.Runs, result.Path))
				output := assertion("never", "false") + assertion("once", "false")
				if first {
					output += assertion("once", "true")
				}
				first = false
				return result, errors.Join(err,
					rundir.Facts{ID: result.ID, Started: result.Started, Nodes: []string{"n1"}}.Save(made),
					os.MkdirAll(made.Node("n1"), 0o700),
					os.WriteFile(filepath.Join(made.Node("n1"), "assertions.jsonl"), []byte(output), 0o600))
			}
		})
		summary, err := os.ReadFile(filepath.Join(dir, "summary.md"))
		if err != nil {
			t.Fatal(err)
		}
		if text := string(summary); !strings.Contains(text, "Sometimes never") || strings.Contains(text, "Sometimes once") {
			t.Errorf("want only the assertion that no run reached:\n%s", text)
		}
	})
}
