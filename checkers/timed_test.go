package checkers

import "testing"

func TestAResultSaysWhetherItsCheckerDependsOnTime(t *testing.T) {
	all := []Checker{&Liveness{}, &QuorumServes{}, probes(writesChecker), &Exits{}}
	for _, result := range JudgeAll(t.Context(), &Run{}, all) {
		if want := result.Checker != new(Exits).Name(); result.Timed != want {
			t.Errorf("%s: timed is %t", result.Checker, result.Timed)
		}
	}
}
