package checkers

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers/internal/checktest"
	"github.com/capsize-raft/capsize/histories"
)

func TestAResultSaysWhetherItsCheckerDependsOnTime(t *testing.T) {
	all := []Checker{&Liveness{}, &QuorumServes{}, Probes([]histories.Event{checktest.FailedProbe(1, histories.WriteHealed)})[0], &Exits{}}
	for _, result := range JudgeAll(t.Context(), &Run{}, all) {
		if want := result.Checker != new(Exits).Name(); result.Timed != want {
			t.Errorf("%s: timed is %t", result.Checker, result.Timed)
		}
	}
}
