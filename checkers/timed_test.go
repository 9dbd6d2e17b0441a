package checkers

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/demands"
)

func TestAResultSaysWhetherItsCheckerDependsOnTime(t *testing.T) {
	all := []Checker{&Liveness{}, &QuorumServes{}, probes(demands.Writes), &Exits{}}
	for _, result := range JudgeAll(t.Context(), &Run{}, all) {
		if want := result.Checker != new(Exits).Name(); result.Timed != want {
			t.Errorf("%s: timed is %t", result.Checker, result.Timed)
		}
	}
}
