package checkers

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// found is a checker with a result that is known before.
type found struct{ Result }

func (found) Name() string                         { return "found" }
func (f found) Check(context.Context, *Run) Result { return f.Result }

func TestAViolationIsExplainedByWhatCameBeforeItOnly(t *testing.T) {
	at := func(seconds ...float64) *LinearizabilityEvidence {
		e := new(LinearizabilityEvidence)
		for _, s := range seconds {
			e.Violations = append(e.Violations, Violation{At: time.Duration(s * float64(time.Second))})
		}
		return e
	}
	led := func(term uint64) *LeadersEvidence {
		return &LeadersEvidence{Conflicts: []LeaderConflict{{Term: term, Claims: []Leadership{{Node: "n1"}, {Node: "n2"}}}}}
	}
	broken := func(i invariants.Invariant, node string) *InvariantsEvidence {
		return &InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{Invariant: i, Events: []invariants.Event{{Owner: node}}}}}}
	}
	var l timeline
	for _, c := range []struct {
		at   float64
		node string
		term uint64
	}{{2, "n1", 3}, {4, "n2", 3}, {12, "n1", 7}, {14, "n2", 7}} {
		l.at(c.at, histories.Event{Process: histories.Observer, Type: histories.Info, F: "status", Node: c.node, Status: &histories.Status{Up: true, Role: "leader", Term: c.term}})
	}
	forgets := BrokenAssumption{Node: "n2", At: 10 * time.Second, Faults: "amnesia"}
	for name, c := range map[string]struct {
		result  Result
		corrupt bool
		want    Verdict
	}{
		"after it":                         {Result{Evidence: at(11)}, false, Unknown},
		"before it":                        {Result{Evidence: at(9)}, false, Invalid},
		"before it and after it":           {Result{Evidence: at(9, 11)}, false, Invalid},
		"a finding after it":               {Result{Evidence: &FindingsEvidence{Violations: at(11).Violations}}, false, Unknown},
		"a finding before it":              {Result{Evidence: &FindingsEvidence{Violations: at(3, 11).Violations}}, false, Invalid},
		"two leaders after it":             {Result{Evidence: led(7)}, false, Unknown},
		"two leaders before it":            {Result{Evidence: led(3)}, false, Invalid},
		"two leaders, at no known time":    {Result{Evidence: led(5)}, false, Unknown},
		"another's vote":                   {Result{Evidence: broken(invariants.OneVote, "n1")}, false, Invalid},
		"its own vote":                     {Result{Evidence: broken(invariants.OneVote, "n2")}, false, Unknown},
		"a lost entry":                     {Result{Evidence: broken(invariants.LeaderCompleteness, "n1")}, false, Unknown},
		"a commit by the rules of nobody":  {Result{Evidence: broken(invariants.CommitRule, "n2")}, false, Invalid},
		"the same, of a log that was read": {Result{Evidence: broken(invariants.CommitRule, "n2")}, true, Unknown},
		"silence":                          {Result{Evidence: &LivenessEvidence{Silent: []string{"n2"}, Bound: time.Minute}}, false, Unknown},
	} {
		c.result.Verdict = Invalid
		broken := forgets
		broken.Corrupts = c.corrupt
		results := JudgeAll(t.Context(), &Run{History: l.events, Breaches: []BrokenAssumption{broken}}, []Checker{found{c.result}})
		if got := Overall(results); got != c.want || results[0].Verdict != Invalid || (results[0].Beyond == "amnesia on n2") != (c.want == Unknown) {
			t.Errorf("%s: the run is %s, want %s: %+v", name, got, c.want, results[0])
		}
		if got := Overall(JudgeAll(t.Context(), &Run{History: l.events}, []Checker{found{c.result}})); got != Invalid {
			t.Errorf("%s, without the fault: %s", name, got)
		}
	}
}

// A trace has the time of its node's clock, which counts where that clock is known.
func TestABrokenPromiseIsPlacedByTheClockOfItsNode(t *testing.T) {
	started := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	var l timeline
	l.at(1, histories.Event{Process: histories.Observer, Type: histories.Info, F: "clock", Node: "n1", Clock: &histories.Clock{Offset: time.Hour}})
	l.asks("n1", 11, 12, histories.OK, true)
	for node, want := range map[string]Verdict{"n1": Invalid, "n2": Unknown} {
		event := invariants.Event{Owner: node, Time: started.Add(time.Hour + 5*time.Second).UnixNano()}
		result := Result{Verdict: Invalid, Evidence: &InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{
			{Invariant: invariants.ElectionSafety, Events: []invariants.Event{event}},
		}}}}
		run := &Run{History: l.events, Started: started, Breaches: []BrokenAssumption{{Node: "n3", At: 10 * time.Second, Faults: "amnesia"}}}
		if got := Overall(JudgeAll(t.Context(), run, []Checker{found{result}})); got != want {
			t.Errorf("%s: %s, want %s", node, got, want)
		}
	}
}

func TestANodeWithChecksumsMayRefuseButMustNotBeWrong(t *testing.T) {
	wrong, silent := &LinearizabilityEvidence{Violations: []Violation{{At: time.Minute}}}, &LivenessEvidence{Silent: []string{"n1"}}
	for name, c := range map[string]struct {
		evidence              Evidence
		checksums, detectable bool
		want                  Verdict
	}{
		"a wrong answer":           {wrong, true, true, Invalid},
		"different states":         {&AgreementEvidence{}, true, true, Invalid},
		"a refusal":                {silent, true, true, Unknown},
		"without the promise":      {wrong, false, true, Unknown},
		"damage like a torn write": {wrong, true, false, Unknown},
	} {
		run := &Run{Checksums: c.checksums, Breaches: []BrokenAssumption{{Node: "n1", Corrupts: true, Detectable: c.detectable}}}
		if got := Overall(JudgeAll(t.Context(), run, []Checker{found{Result{Verdict: Invalid, Evidence: c.evidence}}})); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
