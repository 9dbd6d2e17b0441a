package judging_test

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
)

func TestAResultSaysWhetherItsCheckerDependsOnTime(t *testing.T) {
	all := []checkers.Checker{&service.Liveness{}, &service.QuorumServes{}, service.Probes([]histories.Event{checktest.FailedProbe(1, histories.WriteHealed)})[0], &processes.Exits{}}
	for _, result := range judging.JudgeAll(t.Context(), &checkers.Run{}, all) {
		if want := result.Checker != new(processes.Exits).Name(); result.Timed != want {
			t.Errorf("%s: timed is %t", result.Checker, result.Timed)
		}
	}
}

type timedByResult struct{}

func (timedByResult) Name() string { return "timed-by-result" }

func (timedByResult) Check(context.Context, *checkers.Run) checkers.Result {
	return checkers.Result{Verdict: checkers.Invalid, Timed: true}
}

func TestACheckerWithoutTheMethodTimedCanSetTheField(t *testing.T) {
	result := judging.JudgeAll(t.Context(), &checkers.Run{}, []checkers.Checker{timedByResult{}})[0]
	if !result.Timed || result.Findings()[0].Class != checkers.ClassLiveness {
		t.Errorf("timed is %t, and the findings are %+v", result.Timed, result.Findings())
	}
}
