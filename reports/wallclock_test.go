package reports

import (
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

func TestTheTimesOfLogLinesAreFound(t *testing.T) {
	started := time.Date(2026, 11, 23, 7, 35, 37, 0, time.UTC)
	ahead := histories.Event{Time: 10 * time.Second, Node: "ahead", Clock: &histories.Clock{Offset: 5 * time.Second}}
	r := &Run{Started: started, History: []histories.Event{ahead, {Time: time.Minute}}}
	for line, want := range map[string]time.Duration{
		"2026/11/23 07:35:49.500000 panic: no entry":                                   12500 * time.Millisecond,
		`{"level":"fatal","ts":"2026-11-23T07:35:49.500Z","msg":"x"}`:                  12500 * time.Millisecond,
		`{"level":"panic","ts":1795419349.5,"msg":"x"}`:                                12500 * time.Millisecond,
		"2026-11-23T09:35:49.500+0200 ERROR x":                                         12500 * time.Millisecond,
		"2026-11-23 07:35:49,500 [myid:1] - ERROR":                                     12500 * time.Millisecond,
		"F1123 07:35:49.500000   12 raft.go:7] Assertion failed":                       12500 * time.Millisecond,
		"31:M 23 Nov 2026 07:35:49.500 # Assertion failed":                             12500 * time.Millisecond,
		"2026/11/23 13:05:49.5 panic: local time, five and a half hours before London": 12500 * time.Millisecond,
		"panic: no entry": -1,
		"2026/11/22 07:35:49 panic: in the run of before": -1,
		"2026/13/45 99:99:99 nonsense":                    -1,
		"":                                                -1,
	} {
		at, known := r.timeOfLine(r.checked().WallClock(), "n1", line)
		if known != (want >= 0) || known && at != want {
			t.Errorf("%q is of %s (known: %t), want %s", line, at, known, want)
		}
	}
	if at, _ := r.timeOfLine(r.checked().WallClock(), "ahead", "2026/11/23 07:35:59 panic"); at != 17*time.Second {
		t.Errorf("a clock that is 5 s ahead puts a line at %s, want 17 s", at)
	}
	if _, known := new(Run).timeOfLine(new(Run).checked().WallClock(), "n1", "2026/11/23 07:35:49 panic"); known {
		t.Error("a line has a place in a run of which nobody knows when it began")
	}
}

func TestViolationsOfInvariantsStandWhereTheTraceSays(t *testing.T) {
	r := validRun(900)
	broken := invariants.Report{Violations: []invariants.Violation{
		{Invariant: invariants.ElectionSafety, Name: "election safety", Events: []invariants.Event{{Node: "#4"}, {Node: "#2", Owner: "n2", Time: r.Started.Add(9 * time.Second).UnixNano()}}},
		{Invariant: invariants.ElectionSafety, Name: "election safety", Events: []invariants.Event{{Node: "#4"}}},
	}}
	r.Results = append(r.Results, checkers.Result{Checker: "raft-invariants", Verdict: checkers.Invalid, Evidence: &checkers.InvariantsEvidence{Report: broken}})
	wants(t, written(t, WriteHTML, r), "I1, election safety: 9.000 s", "1 violation not shown")
}

func TestALaterEventThatOnlyExplainsAViolationDoesNotDateIt(t *testing.T) {
	r := promiseBroken(t, "n2#2")
	v := &checkers.Find[*checkers.InvariantsEvidence](r.Results[len(r.Results)-1]).Report.Violations[0]
	v.Events = append(v.Events, invariants.Event{Node: "n1", Kind: invariants.Append, Time: r.Started.Add(9 * time.Second).UnixNano()})
	if at := r.checked().WallClock().OfViolation(*v); at != 5002*time.Millisecond {
		t.Errorf("the violation is at %s", at)
	}
}

func TestEventsOfOneTimeKeepTheOrderOfTheirTrace(t *testing.T) {
	const at = 5 * time.Second
	r := withFiles(t, validRun(300), nil, map[string]string{
		"n1": traced(at, 1, "n1", `"ev":"readStart","id":2`) + traced(at, 2, "n1", `"ev":"readIndex","id":2,"i":14`) +
			traced(at, 3, "n1", `"ev":"readServe","id":2,"i":14`),
	})
	event := func(seq uint64) invariants.Event {
		return invariants.Event{Seq: seq, Incarnation: 1, Node: "n1", Time: fixtureStart.Add(at).UnixNano()}
	}
	files := newNodeFiles(r)
	defer files.close()
	events := files.causesOf(invariants.Violation{Events: []invariants.Event{event(2), event(1)}})
	if len(events) != 2 || events[0].Event.Seq != 1 {
		t.Errorf("the proof has the events %v", events)
	}
	view := &excerptView{From: at - time.Second, Detailed: at - time.Second, To: at + time.Second}
	lines, _ := files.readTrace(&excerptNode{Name: "n1"}, view, events)
	if len(lines) != 3 || lines[0].Line != 1 || lines[2].Line != 3 {
		t.Errorf("the excerpt has the lines %v", lines)
	}
}

func TestTwoLeadersThatOnlyTracesShowAreNamed(t *testing.T) {
	r := validRun(900)
	checkers.Find[*checkers.LeadersEvidence](r.Results[1]).Conflicts = []checkers.LeaderConflict{
		{Term: 4, Claims: []checkers.Leadership{{Term: 4, Node: "n3"}, {Term: 4, Node: "n4"}}}, {Term: 40, Claims: []checkers.Leadership{{Term: 40, Node: "n3"}, {Term: 40, Node: "n4"}}},
	}
	r.Results = append(r.Results, checkers.Result{Evidence: &checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{
		Invariant: invariants.ElectionSafety, Name: "election safety", Events: []invariants.Event{{Kind: invariants.Leader, Term: 4, Owner: "n4", Time: r.Started.Add(14 * time.Second).UnixNano()}},
	}}}}})
	page := written(t, WriteHTML, r)
	wants(t, page, "14.000 s</th><td>2 leaders in term 4: n3 and n4", "leader of term 4, like n4", "1 violation not shown")
	lacks(t, page, "✗ I1")
}

func TestClocksAreDrawnWhereTheyMoved(t *testing.T) {
	r := validRun(900)
	r.Results = append(r.Results, checkers.Result{Checker: "clocks", Verdict: checkers.Valid, Evidence: &checkers.ClocksEvidence{Nodes: map[string][]checkers.ClockPoint{
		"n1": {{Time: time.Second, Offset: 2 * time.Millisecond, Within: 3 * time.Millisecond}},
		"n3": {{Time: time.Second}, {Time: 18 * time.Second, Offset: 5 * time.Second}, {Time: 20 * time.Second}},
	}}})
	page := written(t, WriteHTML, r)
	wants(t, page, ">n3</text>", "Clock offset of nodes relative to the checker")
	lacks(t, page, "clock of n1")
	lacks(t, written(t, WriteHTML, validRun(900)), `class="clock"`)
}

func TestLeadersOfATermThatSaidSoLooselyAccuseNobody(t *testing.T) {
	status := func(node string, loose bool) histories.Event {
		return histories.Event{Node: node, Process: histories.Observer, Type: histories.Info, F: "status", Status: &histories.Status{Up: true, Role: "leader", Term: 3, Loose: loose}}
	}
	for _, loose := range []bool{false, true} {
		r := &Run{History: []histories.Event{status("n1", false), status("n2", loose)}}
		incidents, _ := incidentsOf(r, claimsOf(r))
		if accused := len(incidents) == 1 && strings.Contains(incidents[0].Text, "n1 and n2"); accused == loose {
			t.Errorf("loose: %t, incidents: %v", loose, incidents)
		}
	}
}

func TestTimesHaveTheWallClockBesideUnlessTheyAreVirtual(t *testing.T) {
	r := explained(t)
	wants(t, written(t, WriteHTML, r), "0 s is 18:34:52.000 UTC", `13.320 s <small class="wall">18:35:05.320 UTC`, "18:35:02.000 UTC</text>")
	wants(t, written(t, plainText, r), " s = 18:35:05.")
	r.Virtual = true
	lacks(t, written(t, WriteHTML, r)+written(t, plainText, r), "18:34:", "18:35:")
}

func TestTheFaultTermIsNotTakenForRaftsTerm(t *testing.T) {
	r := invalidRun(100)
	for _, e := range r.History {
		if e.Fault != nil {
			e.Fault.Name = "term"
		}
	}
	wants(t, written(t, WriteHTML, r), `<th scope="row">SIGTERM</th>`)
	lacks(t, written(t, WriteHTML, r)+written(t, WriteSummary, r), " term leader", " term n")
}
