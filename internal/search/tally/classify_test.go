package tally

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestTheOutcomeOfATestAndItsEffectOnASearch(t *testing.T) {
	withResult := func(r checkers.Result) rundir.Judgement {
		return rundir.Judgement{Results: []checkers.Result{r}}
	}
	unknown := func(name string, evidence checkers.Evidence) rundir.Judgement {
		return withResult(checkers.Result{Checker: name, Verdict: checkers.Unknown, Evidence: evidence})
	}
	failed := func(kind rundir.ProblemKind) rundir.Judgement {
		return rundir.Judgement{Failures: []rundir.Problem{{Kind: kind}}}
	}
	excused := func(rule string) rundir.Judgement {
		finding := checkers.Finding{Excuse: &checkers.Excuse{Rule: rule, Verdict: checkers.Unknown}}
		return withResult(checkers.Result{Verdict: checkers.Unknown}.WithFindings(finding))
	}
	tooShort := unknown(rundir.NeedAfterFault, nil)
	tooShort.Missing = []string{rundir.NeedAfterFault}
	mistaken := unknown(rundir.NeedSystemFile, nil)
	mistaken.Mistake = "a template fails"
	violation := withResult(checkers.Result{Verdict: checkers.Invalid})
	beyondModel := withResult(checkers.Result{Verdict: checkers.Invalid, Beyond: "amnesia"})
	missedStep := unknown(rundir.NeedFaults, new(checkers.FaultsEvidence))
	escapedNode := unknown(rundir.NeedFaults, &checkers.FaultsEvidence{Escaped: 1})
	for name, c := range map[string]struct {
		rundir.Judgement
		outcome Outcome
		// search is the status of a search that has this test and 100 passed ones.
		search rundir.Status
	}{
		"a violation":                {violation, Violation, rundir.StatusInvalid},
		"an excused violation":       {beyondModel, Undecided, rundir.StatusUnknown},
		"an unclear crash":           {excused("unclear-stop"), Undecided, rundir.StatusUnknown},
		"a timeout under load":       {excused(checkers.RuleOverload), Undecided, rundir.StatusValid},
		"a group without a key":      {excused("keyless-group"), Undecided, rundir.StatusValid},
		"a node that was not asked":  {excused("unasked-node"), Undecided, rundir.StatusValid},
		"a step that did not begin":  {missedStep, Passed, rundir.StatusValid},
		"a killed node that answers": {escapedNode, Undecided, rundir.StatusUnknown},
		"a wrong setup":              {mistaken, Undecided, rundir.StatusUnknown},
		"a test that was too short":  {tooShort, Calm, rundir.StatusValid},
		"a checker that gave up":     {unknown("linearizability", nil), Undecided, rundir.StatusValid},
		"a node that did not start":  {failed(rundir.NodeFailed), Undecided, rundir.StatusValid},
		"a bug of a checker":         {failed(rundir.CheckerBug), Failed, rundir.StatusFailed},
	} {
		t.Run(name, func(t *testing.T) {
			var all Tally
			all.Add(Passed, 100)
			test := Classify(&c.Judgement, rundir.NeedFaults)
			all.Heed(test)
			all.Add(test.Outcome, 1)
			if test.Outcome != c.outcome {
				t.Errorf("the outcome is %d, want %d", test.Outcome, c.outcome)
			}
			if got := all.Verdict(); got.Status != c.search {
				t.Errorf("the search is %+v, want %s", got, c.search)
			}
		})
	}
}

func TestASearchShowsEachCaveatOfItsTestsOnce(t *testing.T) {
	var all Tally
	all.Heed(Classify(&rundir.Judgement{Caveats: []string{"b"}}))
	all.Heed(Classify(&rundir.Judgement{Caveats: []string{"b", "a"}}))
	var e results.Exploration
	all.Conclude(&e)
	if want := []string{"a", "b"}; !slices.Equal(e.Notes, want) {
		t.Errorf("the notes are %q, want %q", e.Notes, want)
	}
}

func TestADoubtAboutTheSystemFileIsJudgedOnTheWholeSearch(t *testing.T) {
	for _, c := range []struct {
		feature string
		// worked and doubted count the tests in which the feature has worked, and those that doubt it.
		worked, doubted int
		want            rundir.Status
	}{
		// An ordinary feature must have worked in more tests than those that doubt it.
		{feature: "cas", worked: 1000, doubted: 1, want: rundir.StatusValid},
		{feature: "cas", worked: 2, doubted: 1, want: rundir.StatusValid},
		{feature: "cas", worked: 0, doubted: 1, want: rundir.StatusUnknown},
		{feature: "cas", worked: 5, doubted: 20, want: rundir.StatusUnknown},
		// The rules for answers must have worked in more than matchedPerUnmatched tests for each one that doubts them.
		{feature: rundir.NeedAnswerRules, worked: 1000, doubted: 1, want: rundir.StatusValid},
		{feature: rundir.NeedAnswerRules, worked: 1000, doubted: 20, want: rundir.StatusUnknown},
	} {
		t.Run(fmt.Sprintf("feature=%v,worked=%v,doubted=%v", c.feature, c.worked, c.doubted), func(t *testing.T) {
			var working, doubting Tally
			// These tests keep the undecided ones in the minority, so that only a doubt can change the verdict.
			working.Add(Passed, 1000)
			for range c.worked {
				working.Heed(Classify(&rundir.Judgement{Features: rundir.Features{c.feature: {Worked: 1}}}))
			}
			for range c.doubted {
				doubting.Heed(Classify(&rundir.Judgement{Features: rundir.Features{c.feature: {Doubted: 1, Doubt: "why"}}}))
				doubting.Add(Undecided, 1)
			}
			// The doubts come from a worker that has seen nothing else.
			all := throughJSON(t, doubting)
			all.Merge(throughJSON(t, working))
			got := all.Verdict()
			if got.Status != c.want {
				t.Errorf("the verdict is %+v, want %s", got, c.want)
			}
			namesDoubt := strings.HasSuffix(got.Reason, "why")
			if want := c.want != rundir.StatusValid; namesDoubt != want {
				t.Errorf("the reason %q names the doubt: %t, want %t", got.Reason, namesDoubt, want)
			}
		})
	}
}
