package verdict

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestAMistakeOfTheSystemFileLeavesNoVerdictOnTheSystem(t *testing.T) {
	events := []histories.Event{{Process: histories.Observer, Type: histories.Info, F: histories.Mistaken, Error: "env[0]"}}
	for _, verdict := range []checkers.Verdict{checkers.Valid, checkers.Invalid} {
		j := &rundir.Judgement{Results: []checkers.Result{{Checker: "membership", Verdict: verdict}}}
		applyMistake(j, nil)
		if got := checkers.Overall(j.Results); got != verdict {
			t.Errorf("%s became %s without a mistake", verdict, got)
		}
		applyMistake(j, events)
		results := j.Results
		if checkers.Overall(results) != checkers.Unknown || !strings.Contains(Headline("unknown", results), "env[0]") {
			t.Errorf("%s: %+v", verdict, results)
		}
	}
}
