package excuses_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/findings/demands"
)

// addCase adds the events of a case to a run, on another node and at a later time.
func addCase(run *checkers.Run, c excuses.ExcusingCase, node string, delay float64) *checkers.Run {
	for i := range c.Events {
		e := &c.Events[i]
		e.Time += checktest.Second(delay)
		if e.Since > 0 {
			e.Since += checktest.Second(delay)
		}
		if e.Node = node; e.Fault != nil {
			e.Fault.ID = len(run.History)
			e.Fault.Nodes = []string{node}
		}
	}
	for i := range c.Damage {
		c.Damage[i].At += checktest.Second(delay)
		c.Damage[i].Node = node
	}
	return checktest.RunWith(slices.Concat(run.Breaches, c.Damage), slices.Concat(run.History[1:], c.Events)...)
}

func TestALaterFaultOrAHarmlessHabitExcusesNothing(t *testing.T) {
	judge := func(run *checkers.Run) checkers.Verdict {
		all := slices.Concat(service.Probes(run.History), service.EmergencyProbes(run.History), []checkers.Checker{new(processes.Exits)})
		return judging.Overall(judging.JudgeAll(t.Context(), run, all))
	}
	outputs := []string{"panic: EIO", "panic: cannot write", "panic: nil map", "panic: two leaders", "error 17", "stale members"}
	ofSafety := lists.Filter(demands.All(), func(d demands.Demand) bool { return d.Class == demands.Safety })
	keys := lists.Map(ofSafety, func(d demands.Demand) string { return d.Key })
	keys = append(keys, histories.WriteHealed, histories.LearnerCatchUp, histories.RestoreServes)
	seen := make(map[checkers.Verdict]int)
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		withFault := func(run *checkers.Run, delay float64) *checkers.Run {
			cases := excuses.ExcusingCases()
			return addCase(run, cases[random.IntN(len(cases))], run.Nodes[random.IntN(2)], delay)
		}
		at := 5 + 20*random.Float64()
		event := checktest.ExitEvent(at, 2, outputs[random.IntN(len(outputs))])
		if random.IntN(3) == 0 {
			event = checktest.FailedProbe(at, keys[random.IntN(len(keys))])
		}
		run := withFault(checktest.RunWith(nil, event), 0)
		verdict := judge(run)
		seen[verdict]++
		if got := judge(withFault(run, max(at, 10)-9.999+random.Float64())); verdict == checkers.Invalid && got != checkers.Invalid {
			t.Errorf("seed %d: a later fault makes the run %s", seed, got)
		}
		if event.Exit != nil { // the node is talkative
			event.Exit.Tail = slices.Concat([]string{"a write to n2 failed, retrying"}, event.Exit.Tail, []string{"INFO bye"})
		}
		slow := checktest.RunWith(run.Breaches, append(run.History[1:], checktest.StatusEvent(0, false), checktest.StatusEvent(4*random.Float64(), true))...)
		if got := judge(slow); got != verdict {
			t.Errorf("seed %d: a slow start and harmless output turn %s into %s", seed, verdict, got)
		}
	}
	if len(seen) < 3 {
		t.Errorf("the runs lack a verdict: %v", seen)
	}
}
