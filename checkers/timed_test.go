package checkers

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestAResultSaysWhetherItsCheckerDependsOnTime(t *testing.T) {
	all := []Checker{&Liveness{}, &QuorumServes{}, Probes([]histories.Event{checktest.FailedProbe(1, histories.WriteHealed)})[0], &Exits{}}
	for _, result := range JudgeAll(t.Context(), &Run{}, all) {
		if want := result.Checker != new(Exits).Name(); result.Timed != want {
			t.Errorf("%s: timed is %t", result.Checker, result.Timed)
		}
	}
}

type timedByResult struct{}

func (timedByResult) Name() string { return "timed-by-result" }

func (timedByResult) Check(context.Context, *Run) Result {
	return Result{Verdict: Invalid, Timed: true}
}

func TestACheckerWithoutTheMethodTimedCanSetTheField(t *testing.T) {
	result := JudgeAll(t.Context(), &Run{}, []Checker{timedByResult{}})[0]
	if !result.Timed || result.Findings()[0].Class != ClassLiveness {
		t.Errorf("timed is %t, and the findings are %+v", result.Timed, result.Findings())
	}
}
