package coverage

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
)

func TestFaults(t *testing.T) {
	whole := func(l *checktest.Timeline, at float64, id int, nodes ...string) {
		l.Fault(at, id, histories.Inject, nodes...)
		l.Fault(at+1, id, histories.TookEffect, nodes...)
		l.Fault(at+2, id, histories.Heal, nodes...)
		l.Fault(at+3, id, histories.Healed, nodes...)
	}
	// unproven takes the proof away from the last event.
	unproven := func(l *checktest.Timeline) { l.Events[len(l.Events)-1].Fault.Proof = nil }
	for name, test := range map[string]struct {
		planned  int
		stopped  bool // at a violation
		history  func(l *checktest.Timeline)
		want     checkers.Verdict
		says     string
		evidence checkers.FaultsEvidence // the numbers
	}{
		"none planned": {0, false, func(*checktest.Timeline) {}, checkers.Valid, "no fault was planned", checkers.FaultsEvidence{}},
		"all landed and healed": {2, false, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
			whole(l, 2, 2, "n2")
		}, checkers.Valid, "2 faults injected and healed", checkers.FaultsEvidence{Landed: 2, Healed: 2}},
		"one missed": {2, false, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
			l.Fault(5, 2, histories.Inject, "n2")
			l.Fault(6, 2, histories.Missed, "n2")
		}, checkers.Unknown, "fault 2 (pause of one, n2): did not take effect: no such process", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"one never began": {2, false, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
		}, checkers.Unknown, "only 1 of 2 planned faults began", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"none began": {2, false, func(*checktest.Timeline) {}, checkers.Unknown, "only 0 of 2 planned faults began", checkers.FaultsEvidence{}},
		"one never began, since the run stopped at a violation": {2, true, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
		}, checkers.Valid, "stopped after 1 of 2 planned faults", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"one missed before the run stopped at a violation": {3, true, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
			l.Fault(5, 2, histories.Inject, "n2")
			l.Fault(6, 2, histories.Missed, "n2")
		}, checkers.Unknown, "stopped after 2 of 3 planned faults", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"none began before the run stopped at a violation": {2, true, func(*checktest.Timeline) {}, checkers.Unknown, "before the first of 2 planned faults", checkers.FaultsEvidence{}},
		"all began before the run stopped at a violation": {1, true, func(l *checktest.Timeline) {
			whole(l, 1, 1, "n1")
		}, checkers.Valid, "1 fault injected and healed", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"one has no end": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.TookEffect, "n1")
		}, checkers.Unknown, "still active", checkers.FaultsEvidence{Landed: 1}},
		"one was only injected": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
		}, checkers.Unknown, "no record that it took effect", checkers.FaultsEvidence{}},
		"one is stuck": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.TookEffect, "n1")
			l.Fault(3, 1, histories.Stuck, "n1")
		}, checkers.Unknown, "not healed: no such process", checkers.FaultsEvidence{Landed: 1}},
		"one is healed at the second try": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.TookEffect, "n1")
			l.Fault(3, 1, histories.Stuck, "n1")
			l.Fault(4, 1, histories.Healed, "n1")
		}, checkers.Valid, "", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
		"landed without proof": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.TookEffect, "n1")
			unproven(l)
			l.Fault(3, 1, histories.Healed, "n1")
		}, checkers.Unknown, "no evidence that it took effect", checkers.FaultsEvidence{Healed: 1}},
		"healed without proof": {1, false, func(l *checktest.Timeline) {
			l.Fault(1, 1, histories.Inject, "n1")
			l.Fault(2, 1, histories.TookEffect, "n1")
			l.Fault(3, 1, histories.Healed, "n1")
			unproven(l)
		}, checkers.Unknown, "no evidence that it was healed", checkers.FaultsEvidence{Landed: 1}},
		"on the leader of the moment": {3, false, func(l *checktest.Timeline) {
			l.At(0, checktest.Says("n1", "leader", 2))
			l.At(0, checktest.Says("n2", "follower", 2))
			whole(l, 1, 1, "n1", "n3") // hits
			l.At(5, checktest.Says("n2", "leader", 3))
			whole(l, 6, 2, "n1") // n1 leads an older term
			whole(l, 10, 3, "n2")
		}, checkers.Valid, "3 faults injected and healed", checkers.FaultsEvidence{Landed: 3, Healed: 3, OnLeader: 2}},
		"on a leader that is gone": {1, false, func(l *checktest.Timeline) {
			l.At(0, checktest.Says("n1", "leader", 2))
			l.At(0, histories.Event{Process: histories.Observer, Type: histories.Info, Node: "n1", Status: &histories.Status{}})
			whole(l, 1, 1, "n1")
		}, checkers.Valid, "1 fault injected and healed", checkers.FaultsEvidence{Landed: 1, Healed: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			var l checktest.Timeline
			test.history(&l)
			result := (&Faults{Planned: test.planned, Stopped: test.stopped}).Check(t.Context(), &checkers.Run{History: l.Events})
			if result.Verdict != test.want || !strings.Contains(result.Summary, test.says) {
				t.Errorf("%s: %s", result.Verdict, result.Summary)
			}
			e := checkers.Find[*checkers.FaultsEvidence](result)
			if e.Landed != test.evidence.Landed || e.Healed != test.evidence.Healed || e.OnLeader != test.evidence.OnLeader || e.Planned != test.planned || e.ByName["pause"] != e.Landed {
				t.Errorf("%+v", e)
			}
			if (len(e.Problems) > 0) != (result.Verdict == checkers.Unknown) {
				t.Errorf("problems %q", e.Problems)
			}
		})
	}
}

// A partition between nodes that talk past the links that it cuts has no effect.
func TestAPartitionOfUnusedLinksHasNoEffect(t *testing.T) {
	var l checktest.Timeline
	for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
		l.Fault(float64(i+1), 1, phase, "n1")
		last := &l.Events[len(l.Events)-1]
		last.F, last.Fault.Name = "partition", "partition"
	}
	if r := checktest.Judged(t, &Faults{Planned: 1}, l.Events); r.Verdict != checkers.Valid {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	if r := checktest.Judged(t, &Faults{Planned: 1, Unlinked: true}, l.Events); r.Verdict != checkers.Unknown || !strings.Contains(r.Summary, "by .Dial") {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
}

func TestRandomFaultsMayGetIntoEachOthersWay(t *testing.T) {
	type step struct {
		phase  histories.Phase // its last one
		drawn  string
		beside []string
		late   bool
	}
	killed := []string{"kill (step 9)"}
	ok := step{phase: histories.Healed, drawn: "all"}
	skipped := step{phase: histories.Missed, drawn: "all", beside: killed}
	late := step{phase: histories.Missed, drawn: "all", beside: killed, late: true}
	for name, test := range map[string]struct {
		steps   []step
		want    checkers.Verdict
		says    string
		skipped int
	}{
		"one skipped":                          {[]step{ok, ok, skipped}, checkers.Valid, "2 faults injected and healed", 1},
		"one failed with no other active":      {[]step{ok, ok, {phase: histories.Missed, drawn: "all"}}, checkers.Unknown, "fault 3 (pause of one, n1): did not take effect", 0},
		"one of a written schedule":            {[]step{ok, ok, {phase: histories.Missed, beside: killed}}, checkers.Unknown, "fault 3 (pause of one, n1): did not take effect", 0},
		"one that cannot be healed":            {[]step{ok, ok, {phase: histories.Stuck, drawn: "all", beside: killed}}, checkers.Unknown, "not healed", 0},
		"more than half skipped":               {[]step{ok, skipped, skipped}, checkers.Unknown, "2 of 3 random faults were skipped", 2},
		"more than half without time":          {[]step{ok, skipped, late, late}, checkers.Valid, "skipped because of other active faults: 1; not in full effect before the end: 2", 1},
		"all without time":                     {[]step{late, late}, checkers.Unknown, "before any of 2 random faults began", 0},
		"everything of one entry of --nemesis": {[]step{ok, ok, ok, {phase: histories.Missed, drawn: "disk", beside: killed}}, checkers.Unknown, `no fault of "disk" took effect: fault 4 (pause of one, n1): no such process; active then: kill (step 9)`, 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := new(checktest.Timeline)
			for i, step := range test.steps {
				phases := []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed}
				if step.phase != histories.Healed {
					phases = []histories.Phase{histories.Inject, step.phase}
				}
				for j, phase := range phases {
					l.Fault(float64(10*i+j), i+1, phase, "n1")
					fault := l.Events[len(l.Events)-1].Fault
					fault.Drawn = step.drawn
					if phase == histories.Missed {
						fault.Beside, fault.Late = step.beside, step.late
					}
				}
			}
			got := checktest.Judged(t, &Faults{Planned: len(test.steps)}, l.Events)
			if got.Verdict != test.want || !strings.Contains(got.Summary, test.says) || checkers.Find[*checkers.FaultsEvidence](got).Skipped != test.skipped {
				t.Errorf("%s: %s (%d skipped), want %s: %s (%d skipped)", got.Verdict, got.Summary, checkers.Find[*checkers.FaultsEvidence](got).Skipped, test.want, test.says, test.skipped)
			}
		})
	}
}

func TestOnlyAChangeWithALimitMayBeGivenUp(t *testing.T) {
	for limit, want := range map[string]checkers.Verdict{"300ms": checkers.Valid, "0s": checkers.Unknown} {
		l := new(checktest.Timeline)
		for i, phase := range []histories.Phase{histories.Inject, histories.TookEffect, histories.Heal, histories.Healed} {
			l.Fault(float64(i), 1, phase, "n1")
		}
		for i, phase := range []histories.Phase{histories.Inject, histories.Missed} {
			l.Fault(float64(10+i), 2, phase, "n2")
		}
		for _, e := range l.Events[len(l.Events)-2:] {
			e.Fault.Params = map[string]string{"give-up-after": limit}
		}
		if got := checktest.Judged(t, &Faults{Planned: 2}, l.Events); got.Verdict != want {
			t.Errorf("with the limit %s the result is %s: %s", limit, got.Verdict, got.Summary)
		}
	}
}
