package checkers

import (
	"testing"

	"github.com/capsize-raft/capsize/internal/findings/doubts"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
)

// judgeCase returns what the table makes of a finding during the cause of a case, and of some others before it.
func judgeCase(c excusingCase, class Class, earlier ...Finding) Result {
	run := runWith(c.damage, c.events...)
	if c.setup != nil {
		c.setup(run)
	}
	during := Finding{Class: class, Nodes: []string{"n1"}, From: second(15), To: second(15), Kind: "any", stop: &c.crash, Assumes: c.assumes}
	return ApplyExcuses(run, Result{Verdict: Invalid}.WithFindings(append(earlier, during)...))
}

func TestAGuessGivesAtBestUnknown(t *testing.T) {
	for _, c := range excusingCases() {
		for _, class := range everyClass {
			result := judgeCase(c, class)
			if excuse := result.Findings()[0].Excuse; excuse != nil {
				isGuess := excuse.Ground == grounds.Guess
				if isGuess != (result.EffectiveVerdict() == Unknown) || isGuess != (excuse.Remedy != "") {
					t.Errorf("%+v makes a finding of %s %s", excuse, class, result.EffectiveVerdict())
				}
			}
			guess := excusingCase{setup: func(r *Run) { r.Doubts = []doubts.Doubt{{Rule: c.rule, Reason: "it may be"}} }}
			if judgeCase(guess, class).EffectiveVerdict() == Valid {
				t.Errorf("a doubt that names %s makes a finding of %s valid", c.rule, class)
			}
		}
	}
}

func TestAViolationFromBeforeItsCauseSurvivesEveryExcuse(t *testing.T) {
	for _, c := range excusingCases() {
		if c.rule == "exact-trace" { // the traces begin with the run, so nothing precedes them
			continue
		}
		for _, class := range everyClass {
			earlier := Finding{
				Class: class, Nodes: []string{"n1"}, From: second(4), To: second(5), Kind: "any", Text: "a new bug", Assumes: c.assumes,
			}
			result := judgeCase(c, class, earlier)
			if result.EffectiveVerdict() != Invalid || result.Findings()[0].Excuse != nil {
				t.Errorf("%s excuses an earlier finding of %s: %s", c.rule, class, result.Summary)
			}
		}
	}
}
