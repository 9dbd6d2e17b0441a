package reports

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func someOperations(n int, seed uint64) []histories.Operation {
	ops := make([]histories.Operation, n)
	for i := range ops {
		seed = seed*6364136223846793005 + 1442695040888963407
		call := time.Duration(seed>>20) % (30 * time.Second)
		ops[i] = histories.Operation{Invoked: i, Call: call, Type: histories.OK + histories.Type(seed>>60%3), Return: call + time.Duration(seed>>30)%time.Second, Returned: -1}
		if ops[i].Type == histories.Info {
			ops[i].Return = histories.Forever
		}
	}
	return ops
}

func gathered(t *testing.T, r *Run) *timeAxis {
	t.Helper()
	drawn, err := timelineOf(r, histories.Operations(r.History), r.faultViews(), newNodeFiles(r))
	if err != nil {
		t.Fatal(err)
	}
	return drawn
}

func TestTheOperationsOfProofsAreFoundInTheHistory(t *testing.T) {
	if found := gathered(t, invalidRun(3000)); found.Unmatched != 0 {
		t.Errorf("%d are missing", found.Unmatched)
	}
	r := invalidRun(3000)
	checkers.Find[*checkers.LinearizabilityEvidence](r.Results...).Violations[0].Core[0].Invoked = -1
	if found := gathered(t, r); found.Unmatched != 1 {
		t.Errorf("%d are missing, want 1", found.Unmatched)
	}
}

func TestAnOperationThatWasGivenUpStandsWhereItsClientStoppedWaiting(t *testing.T) {
	events := []histories.Event{
		{Index: 0, Time: 0, Process: 1, Type: histories.Invoke, F: "read"}, {Index: 1, Time: 0, Process: 2, Type: histories.Invoke, F: "read"},
		{Index: 2, Time: 2 * time.Second, Process: 1, Type: histories.Info, F: "read"},
	}
	ops := histories.Operations(events)
	if took := waited(&ops[0], events); took != 2*time.Second {
		t.Errorf("the one that timed out took %s", took)
	}
	if took := waited(&ops[1], events); took >= 0 {
		t.Errorf("the one that never ended took %s", took)
	}
}

func TestTheDiagramKeepsTheOrderOfCallsAndReturns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		core := drawnCore(t)
		if len(core) == 0 {
			return
		}
		moments := momentsOf(core)
		names := make([]string, len(core))
		for i := range names {
			names[i] = strings.Repeat("x", rapid.IntRange(1, 60).Draw(t, "name"))
		}
		x, width := spread(core, moments, names)
		last := px(0)
		for _, m := range moments {
			at := x[m.op][1]
			if m.isCall {
				at = x[m.op][0]
			}
			if at <= last {
				t.Fatalf("a moment at %s stands at %s, not after %s", m.at, at, last)
			}
			last = at
		}
		for i, a := range core {
			if x[i][0]+textWidth(names[i]) > width {
				t.Fatalf("the name of operation %d reaches beyond the picture", i)
			}
			for j, b := range core {
				if i != j && a.Process == b.Process && x[i][0] < x[j][0]+textWidth(names[j]) && x[j][0] < x[i][0]+textWidth(names[i]) {
					t.Fatalf("the names of %d and %d cover each other", i, j)
				}
			}
		}
	})
}

// drawnCore makes operations of a few processes, one after the other in each.
func drawnCore(t *rapid.T) []histories.Operation {
	var core []histories.Operation
	event := 0
	now := time.Duration(0)
	open := make(map[int]int)
	for range rapid.IntRange(1, 40).Draw(t, "events") {
		now += time.Duration(rapid.IntRange(0, 1<<30).Draw(t, "gap"))
		process := rapid.IntRange(0, 5).Draw(t, "process")
		if at, busy := open[process]; busy {
			core[at].Return, core[at].Returned, core[at].Type = now, event, histories.OK
			delete(open, process)
		} else {
			open[process] = len(core)
			core = append(core, histories.Operation{Process: process, F: "read", Call: now, Invoked: event, Return: histories.Forever, Returned: -1, Type: histories.Info})
		}
		event++
	}
	// Only some of those that never returned, so that many proofs end.
	return slices.DeleteFunc(core, func(op histories.Operation) bool { return op.Return == histories.Forever && op.Process > 2 })
}

func TestAnOperationThatNeverReturnedIsOpenToTheRight(t *testing.T) {
	v := checkers.Find[*checkers.LinearizabilityEvidence](invalidRun(100).Results[0]).Violations[0]
	d := drawDiagram(v.Core, nil, v.At)
	if len(d.Bars) != 4 || len(d.Open) != 1 || len(d.End) != 1 || len(d.Lanes) != 3 {
		t.Fatalf("%d bars, %d open, %d ends, %d lanes", len(d.Bars), len(d.Open), len(d.End), len(d.Lanes))
	}
	open := d.Bars[slices.IndexFunc(d.Bars, func(b box) bool { return strings.Contains(b.Class, "open") })]
	for _, b := range d.Bars {
		if b.X+b.W > open.X+open.W {
			t.Error("a bar that ended reaches further than the open one")
		}
	}
	if drawDiagram(nil, nil, 0) != nil {
		t.Error("a diagram of nothing")
	}
}

func TestAProofThatReachesBackIsInTheTableToo(t *testing.T) {
	v := checkers.Find[*checkers.LinearizabilityEvidence](invalidRun(100).Results[0]).Violations[0]
	v.Around = v.Around[3:]
	rows := viewViolation(v).Rows
	var labels []string
	for _, row := range rows {
		labels = append(labels, row.Label)
	}
	if !slices.Equal(labels, []string{"A", "B", "C", "D", ""}) {
		t.Errorf("the rows are labelled %q", labels)
	}
}

func TestOperationsAreDescribedInFewWords(t *testing.T) {
	for want, op := range map[string]histories.Operation{
		"write 5":                     {F: "write", Input: histories.Int(5), Output: histories.Int(5), Type: histories.OK},
		"read → 5":                    {F: "read", Output: histories.Int(5), Type: histories.OK},
		"read → nothing":              {F: "read", Type: histories.OK},
		"cas 5 → 6, refused: found 7": {F: "cas", Input: histories.Ints(5, 6), Output: histories.Int(7), Refused: true, Type: histories.Fail},
		"read":                        {F: "read", Type: histories.Info},
		"cas 5 → 6":                   {F: "cas", Input: histories.Ints(5, 6), Type: histories.Fail},
		"dequeue → 7":                 {F: "dequeue", Output: histories.Int(7), Type: histories.OK},
		"read → [1,2,3]":              {F: "read", Output: histories.Ints(1, 2, 3), Type: histories.OK},
	} {
		if got := describe(op); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestATimelineIsDrawnOfTheOddestHistories(t *testing.T) {
	status := histories.Event{Node: "n9", Process: histories.Observer, Status: &histories.Status{Up: true, Role: "leader", Term: 1}}
	for name, events := range map[string][]histories.Event{
		"one event at 0":            {{Process: 0, Type: histories.Invoke, F: "read"}},
		"a status only":             {status},
		"an operation of no length": {{Process: 0, Type: histories.Invoke, F: "read"}, {Index: 1, Process: 0, Type: histories.OK, F: "read"}},
		"a fault only":              {{Process: histories.Nemesis, Time: time.Second, Fault: &histories.Fault{ID: 1, Name: "kill", Phase: histories.Heal}}},
		"a stuck fault":             {{Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Phase: histories.TookEffect}}, {Process: histories.Nemesis, Time: time.Hour, Fault: &histories.Fault{ID: 1, Phase: histories.Stuck}}},
	} {
		page := written(t, WriteHTML, &Run{History: events, Results: []checkers.Result{{Evidence: &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{{}}}}}})
		_, picture, _ := strings.Cut(page, `<div class="still"`)
		picture, _, _ = strings.Cut(picture, "</svg>")
		if picture == "" || strings.Contains(picture, "NaN") || strings.Contains(picture, "Inf") {
			t.Errorf("%s: a place in the picture is not a number", name)
		}
	}
}
