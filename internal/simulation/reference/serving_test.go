package reference

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads/generators"
	"github.com/capsize-raft/capsize/workloads/register"
)

// In the last partition the old leader, n5, reaches only n3, and n4 reaches no node.
func TestANodeServesBesideAnyFaultThatLeavesAQuorum(t *testing.T) {
	const lasts = 20 * time.Second
	partition := func(target string, params map[string]string) schedule.Step {
		return schedule.Step{Fault: "partition", Target: target, Params: params}
	}
	steps := []schedule.Step{
		{Fault: "pause", Target: schedule.Leader},
		partition(schedule.Leader, map[string]string{"kind": "one-way", "direction": "in"}),
		partition(schedule.One, map[string]string{"kind": "bridge"}),
		partition("", map[string]string{"kind": "links", "pairs": "n5-n1,n5-n2,n5-n4,n4-n1,n4-n2,n4-n3"}),
	}
	for i := range steps {
		steps[i].At, steps[i].Duration = time.Duration(i)*(lasts+time.Second)+time.Second, lasts
	}
	for seed := range uint64(2) {
		o := optionsFor(seed, registers(t, register.Usual), time.Duration(len(steps))*(lasts+2*time.Second))
		o.Schedule = schedule.Schedule{Seed: seed, Steps: steps}
		o.Generator = generators.Stagger(50*time.Millisecond, o.Workload.NewGenerator(seed, o.Clients))
		r := Run(t.Context(), o)
		run := &checkers.Run{Nodes: o.Nodes, History: r.Events, Faults: schedule.FaultEffects()}
		result := (&service.QuorumServes{Bound: 15 * time.Second, Partial: true}).Check(t.Context(), run)
		judged := checkers.Find[*checkers.ServingEvidence](result).Judged
		if result.Verdict != checkers.Valid || judged < time.Duration(len(steps))*(lasts-time.Second) {
			t.Errorf("seed %d: %s: %s; judged: %s", seed, result.Verdict, result.Summary, judged)
		}
	}
}

func TestMembersThatCannotBeChangedBackAreAViolation(t *testing.T) {
	for _, stuck := range []bool{false, true} {
		c := newCluster(optionsFor(1, registers(t, register.Usual), time.Second))
		c.poll()
		never := func() bool { return false }
		c.runUntil(0, never)
		for _, h := range c.hosts {
			h.pause(stuck)
		}
		c.want("n2", faults.Member{})
		c.runUntil(10*time.Second, never)
		c.demandMembers()
		c.stop()
		probes := service.Probes(c.history.Events())
		run := &checkers.Run{History: c.history.Events()}
		if stuck != (len(probes) == 1 && probes[0].Check(t.Context(), run).Verdict == checkers.Invalid) {
			t.Errorf("stuck: %t: %v", stuck, probes)
		}
	}
}
