package judging

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func TestAViolationIsExplainedByWhatCameBeforeItOnly(t *testing.T) {
	at := func(seconds ...float64) *check.LinearizabilityEvidence {
		e := new(check.LinearizabilityEvidence)
		for _, s := range seconds {
			e.Violations = append(e.Violations, check.Violation{At: time.Duration(s * float64(time.Second))})
		}
		return e
	}
	led := func(term uint64) *check.LeadersEvidence {
		return &check.LeadersEvidence{Conflicts: []check.LeaderConflict{{Term: term, Claims: []check.Leadership{{Node: "n1"}, {Node: "n2"}}}}}
	}
	broken := func(i invariants.Invariant, node string) *check.InvariantsEvidence {
		return &check.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{Invariant: i, Events: []invariants.Event{{Owner: node}}}}}}
	}
	var l checktest.Timeline
	for _, c := range []struct {
		at   float64
		node string
		term uint64
	}{{2, "n1", 3}, {4, "n2", 3}, {12, "n1", 7}, {14, "n2", 7}} {
		l.At(c.at, histories.Event{Process: histories.Observer, Type: histories.Info, F: "status", Node: c.node, Status: &histories.Status{Up: true, Role: "leader", Term: c.term}})
	}
	forgets := check.BrokenAssumption{Node: "n2", At: 10 * time.Second, Faults: "amnesia"}
	for name, c := range map[string]struct {
		result  check.Result
		corrupt bool
		want    check.Verdict
	}{
		"after it":                         {check.Result{Evidence: at(11)}, false, check.Unknown},
		"before it":                        {check.Result{Evidence: at(9)}, false, check.Invalid},
		"before it and after it":           {check.Result{Evidence: at(9, 11)}, false, check.Invalid},
		"a finding after it":               {check.Result{Evidence: &check.FindingsEvidence{Violations: at(11).Violations}}, false, check.Unknown},
		"a finding before it":              {check.Result{Evidence: &check.FindingsEvidence{Violations: at(3, 11).Violations}}, false, check.Invalid},
		"two leaders after it":             {check.Result{Evidence: led(7)}, false, check.Unknown},
		"two leaders before it":            {check.Result{Evidence: led(3)}, false, check.Invalid},
		"two leaders, at no known time":    {check.Result{Evidence: led(5)}, false, check.Unknown},
		"another's vote":                   {check.Result{Evidence: broken(invariants.OneVote, "n1")}, false, check.Invalid},
		"its own vote":                     {check.Result{Evidence: broken(invariants.OneVote, "n2")}, false, check.Unknown},
		"a lost entry":                     {check.Result{Evidence: broken(invariants.LeaderCompleteness, "n1")}, false, check.Unknown},
		"a commit by the rules of nobody":  {check.Result{Evidence: broken(invariants.CommitRule, "n2")}, false, check.Invalid},
		"the same, of a log that was read": {check.Result{Evidence: broken(invariants.CommitRule, "n2")}, true, check.Unknown},
		"silence":                          {check.Result{Evidence: &check.LivenessEvidence{Silent: []string{"n2"}, Bound: time.Minute}}, false, check.Unknown},
	} {
		c.result.Verdict = check.Invalid
		broken := forgets
		broken.Corrupts = c.corrupt
		results := JudgeAll(t.Context(), &check.Run{History: l.Events, Breaches: []check.BrokenAssumption{broken}}, []check.Checker{checktest.Found{Result: c.result}})
		if got := Overall(results); got != c.want || results[0].Verdict != check.Invalid || (results[0].Beyond == "amnesia on n2") != (c.want == check.Unknown) {
			t.Errorf("%s: the run is %s, want %s: %+v", name, got, c.want, results[0])
		}
		if got := Overall(JudgeAll(t.Context(), &check.Run{History: l.Events}, []check.Checker{checktest.Found{Result: c.result}})); got != check.Invalid {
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
	for node, want := range map[string]check.Verdict{"n1": check.Invalid, "n2": check.Unknown} {
		event := invariants.Event{Owner: node, Time: started.Add(time.Hour + 5*time.Second).UnixNano()}
		result := check.Result{Verdict: check.Invalid, Evidence: &check.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{
			{Invariant: invariants.ElectionSafety, Events: []invariants.Event{event}},
		}}}}
		run := &check.Run{History: l.Events, Started: started, Breaches: []check.BrokenAssumption{{Node: "n3", At: 10 * time.Second, Faults: "amnesia"}}}
		if got := Overall(JudgeAll(t.Context(), run, []check.Checker{checktest.Found{Result: result}})); got != want {
			t.Errorf("%s: %s, want %s", node, got, want)
		}
	}
}

func TestANodeWithChecksumsMayRefuseButMustNotBeWrong(t *testing.T) {
	wrong, silent := &check.LinearizabilityEvidence{Violations: []check.Violation{{At: time.Minute}}}, &check.LivenessEvidence{Silent: []string{"n1"}}
	for name, c := range map[string]struct {
		evidence              check.Evidence
		checksums, detectable bool
		want                  check.Verdict
	}{
		"a wrong answer":           {wrong, true, true, check.Invalid},
		"different states":         {&check.AgreementEvidence{}, true, true, check.Invalid},
		"a refusal":                {silent, true, true, check.Unknown},
		"without the promise":      {wrong, false, true, check.Unknown},
		"damage like a torn write": {wrong, true, false, check.Unknown},
	} {
		run := &check.Run{Checksums: c.checksums, Breaches: []check.BrokenAssumption{{Node: "n1", Corrupts: true, Detectable: c.detectable}}}
		if got := Overall(JudgeAll(t.Context(), run, []check.Checker{checktest.Found{Verdict: check.Invalid, Evidence: c.evidence}})); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
