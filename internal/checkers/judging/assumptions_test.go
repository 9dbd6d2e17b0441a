package judging

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func TestAViolationIsExplainedByWhatCameBeforeItOnly(t *testing.T) {
	at := func(seconds ...float64) *checkers.LinearizabilityEvidence {
		e := new(checkers.LinearizabilityEvidence)
		for _, s := range seconds {
			e.Violations = append(e.Violations, checkers.Violation{At: time.Duration(s * float64(time.Second))})
		}
		return e
	}
	led := func(term uint64) *checkers.LeadersEvidence {
		return &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{Term: term, Claims: []checkers.Leadership{{Node: "n1"}, {Node: "n2"}}}}}
	}
	broken := func(i invariants.Invariant, node string) *checkers.InvariantsEvidence {
		return &checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{Invariant: i, Events: []invariants.Event{{Owner: node}}}}}}
	}
	var l checktest.Timeline
	for _, c := range []struct {
		at   float64
		node string
		term uint64
	}{{2, "n1", 3}, {4, "n2", 3}, {12, "n1", 7}, {14, "n2", 7}} {
		l.At(c.at, histories.Event{Process: histories.Observer, Type: histories.Info, F: "status", Node: c.node, Status: &histories.Status{Up: true, Role: "leader", Term: c.term}})
	}
	forgets := checkers.BrokenAssumption{Node: "n2", At: 10 * time.Second, Faults: "amnesia"}
	for name, c := range map[string]struct {
		result  checkers.Result
		corrupt bool
		want    checkers.Verdict
	}{
		"after it":                         {checkers.Result{Evidence: at(11)}, false, checkers.Unknown},
		"before it":                        {checkers.Result{Evidence: at(9)}, false, checkers.Invalid},
		"before it and after it":           {checkers.Result{Evidence: at(9, 11)}, false, checkers.Invalid},
		"a finding after it":               {checkers.Result{Evidence: &checkers.FindingsEvidence{Violations: at(11).Violations}}, false, checkers.Unknown},
		"a finding before it":              {checkers.Result{Evidence: &checkers.FindingsEvidence{Violations: at(3, 11).Violations}}, false, checkers.Invalid},
		"two leaders after it":             {checkers.Result{Evidence: led(7)}, false, checkers.Unknown},
		"two leaders before it":            {checkers.Result{Evidence: led(3)}, false, checkers.Invalid},
		"two leaders, at no known time":    {checkers.Result{Evidence: led(5)}, false, checkers.Unknown},
		"another's vote":                   {checkers.Result{Evidence: broken(invariants.OneVote, "n1")}, false, checkers.Invalid},
		"its own vote":                     {checkers.Result{Evidence: broken(invariants.OneVote, "n2")}, false, checkers.Unknown},
		"a lost entry":                     {checkers.Result{Evidence: broken(invariants.LeaderCompleteness, "n1")}, false, checkers.Unknown},
		"a commit by the rules of nobody":  {checkers.Result{Evidence: broken(invariants.CommitRule, "n2")}, false, checkers.Invalid},
		"the same, of a log that was read": {checkers.Result{Evidence: broken(invariants.CommitRule, "n2")}, true, checkers.Unknown},
		"silence":                          {checkers.Result{Evidence: &checkers.LivenessEvidence{Silent: []string{"n2"}, Bound: time.Minute}}, false, checkers.Unknown},
	} {
		c.result.Verdict = checkers.Invalid
		broken := forgets
		broken.Corrupts = c.corrupt
		results := JudgeAll(t.Context(), &checkers.Run{History: l.Events, Breaches: []checkers.BrokenAssumption{broken}}, []checkers.Checker{checktest.Found{Result: c.result}})
		if got := Overall(results); got != c.want || results[0].Verdict != checkers.Invalid || (results[0].Beyond == "amnesia on n2") != (c.want == checkers.Unknown) {
			t.Errorf("%s: the run is %s, want %s: %+v", name, got, c.want, results[0])
		}
		if got := Overall(JudgeAll(t.Context(), &checkers.Run{History: l.Events}, []checkers.Checker{checktest.Found{Result: c.result}})); got != checkers.Invalid {
			t.Errorf("%s, without the fault: %s", name, got)
		}
	}
}

// A trace has the time of its node's clock, which counts where that clock is known.
func TestABrokenPromiseIsPlacedByTheClockOfItsNode(t *testing.T) {
	started := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var l checktest.Timeline
	l.At(1, histories.Event{Process: histories.Observer, Type: histories.Info, F: "clock", Node: "n1", Clock: &histories.Clock{Offset: time.Hour}})
	l.Asks("n1", 11, 12, histories.OK, true)
	for node, want := range map[string]checkers.Verdict{"n1": checkers.Invalid, "n2": checkers.Unknown} {
		event := invariants.Event{Owner: node, Time: started.Add(time.Hour + 5*time.Second).UnixNano()}
		result := checkers.Result{Verdict: checkers.Invalid, Evidence: &checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{
			{Invariant: invariants.ElectionSafety, Events: []invariants.Event{event}},
		}}}}
		run := &checkers.Run{History: l.Events, Started: started, Breaches: []checkers.BrokenAssumption{{Node: "n3", At: 10 * time.Second, Faults: "amnesia"}}}
		if got := Overall(JudgeAll(t.Context(), run, []checkers.Checker{checktest.Found{Result: result}})); got != want {
			t.Errorf("%s: %s, want %s", node, got, want)
		}
	}
}

func TestANodeWithChecksumsMayRefuseButMustNotBeWrong(t *testing.T) {
	wrong, silent := &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{At: time.Minute}}}, &checkers.LivenessEvidence{Silent: []string{"n1"}}
	for name, c := range map[string]struct {
		evidence              checkers.Evidence
		checksums, detectable bool
		want                  checkers.Verdict
	}{
		"a wrong answer":           {wrong, true, true, checkers.Invalid},
		"different states":         {&checkers.AgreementEvidence{}, true, true, checkers.Invalid},
		"a refusal":                {silent, true, true, checkers.Unknown},
		"without the promise":      {wrong, false, true, checkers.Unknown},
		"damage like a torn write": {wrong, true, false, checkers.Unknown},
	} {
		run := &checkers.Run{Checksums: c.checksums, Breaches: []checkers.BrokenAssumption{{Node: "n1", Corrupts: true, Detectable: c.detectable}}}
		if got := Overall(JudgeAll(t.Context(), run, []checkers.Checker{checktest.Found{Verdict: checkers.Invalid, Evidence: c.evidence}})); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
