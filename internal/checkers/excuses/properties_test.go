package excuses

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// judgeCase returns what the table makes of a finding during the cause of a case, and of some others before it.
func judgeCase(c ExcusingCase, class checkers.Class, earlier ...checkers.Finding) checkers.Result {
	run := checktest.RunWith(c.Damage, c.Events...)
	if c.Setup != nil {
		c.Setup(run)
	}
	during := checkers.Finding{Class: class, Nodes: []string{"n1"}, From: checktest.Second(15), To: checktest.Second(15), Kind: "any", Stop: &c.Crash, Assumes: c.Assumes}
	return ApplyExcuses(run, checkers.Result{Verdict: checkers.Invalid}.WithFindings(append(earlier, during)...))
}

func TestAGuessGivesAtBestUnknown(t *testing.T) {
	for _, c := range ExcusingCases() {
		for _, class := range everyClass {
			result := judgeCase(c, class)
			if excuse := result.Findings()[0].Excuse; excuse != nil {
				isGuess := excuse.Ground == grounds.Guess
				if isGuess != (result.EffectiveVerdict() == checkers.Unknown) || isGuess != (excuse.Remedy != "") {
					t.Errorf("%+v makes a finding of %s %s", excuse, class, result.EffectiveVerdict())
				}
			}
			guess := ExcusingCase{Setup: func(r *checkers.Run) { r.Doubts = []grounds.Doubt{{Rule: c.Rule, Reason: "it may be"}} }}
			if judgeCase(guess, class).EffectiveVerdict() == checkers.Valid {
				t.Errorf("a doubt that names %s makes a finding of %s valid", c.Rule, class)
			}
		}
	}
}

func TestAViolationFromBeforeItsCauseSurvivesEveryExcuse(t *testing.T) {
	for _, c := range ExcusingCases() {
		if c.Rule == "exact-trace" { // the traces begin with the run, so nothing precedes them
			continue
		}
		for _, class := range everyClass {
			earlier := checkers.Finding{
				Class: class, Nodes: []string{"n1"}, From: checktest.Second(4), To: checktest.Second(5), Kind: "any", Text: "a new bug", Assumes: c.Assumes,
			}
			result := judgeCase(c, class, earlier)
			if result.EffectiveVerdict() != checkers.Invalid || result.Findings()[0].Excuse != nil {
				t.Errorf("%s excuses an earlier finding of %s: %s", c.Rule, class, result.Summary)
			}
		}
	}
}
