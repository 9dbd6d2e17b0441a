//go:build linux

package virtual_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryChangeOfTheMembersTakesEffectAndRepeats(t *testing.T) {
	testenv.Nightly(t)
	const s = time.Second
	steps := []schedule.Step{
		{At: 1 * s, Duration: 3 * s, Fault: "remove", Target: "n2"},
		{At: 2 * s, Duration: 1500 * time.Millisecond, Fault: "add", Target: "n2", Params: schedule.Params{"as": "learner"}},
		{At: 3 * s, Duration: 200 * time.Millisecond, Fault: "promote", Target: "n2"},
		{At: 6 * s, Duration: s, Fault: "kill", Target: "n2"},
		{At: 8 * s, Duration: s, Fault: "remove-running", Target: schedule.Leader},
		{At: 12 * s, Duration: s, Fault: "demote", Target: "n3"},
		{At: 15 * s, Duration: s, Fault: "replace", Target: "n4"},
		{At: 18 * s, Duration: s, Fault: "transfer"},
		{At: 20 * s, Duration: 2 * s, Fault: "churn"},
	}
	run := func() []histories.Event {
		session.EndSimulators()
		plan := virtualPlan(t, "../../docs/examples/raftnode.yaml")
		plan.Seed, plan.Nodes, plan.Rate, plan.TimeLimit = 1, 4, 20, 23*s
		plan.Schedule = filepath.Join(t.TempDir(), "schedule.yaml")
		if err := (schedule.Schedule{Steps: steps}).Save(plan.Schedule); err != nil {
			t.Fatal(err)
		}
		judgement, report, err := runInSession(t, plan)
		if err != nil || judgement.Status != harness.StatusValid {
			t.Fatalf("%s, %v", judgement.Headline, err)
		}
		return report.History
	}
	first := run()
	phases := make(map[histories.Phase]int)
	for _, e := range first {
		if e.Fault != nil {
			phases[e.Fault.Phase]++
		}
	}
	if phases[histories.TookEffect] != len(steps) || phases[histories.Healed] != len(steps) {
		t.Errorf("of %d steps: %v", len(steps), phases)
	}
	if comparison := trial.CompareRecords(trial.RecordOf(first), trial.RecordOf(run()), true); !comparison.Exact {
		t.Error(comparison.Text)
	}
}
