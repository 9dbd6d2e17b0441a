package checkers

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

func TestFindingsTellTheFirstAndCountTheRest(t *testing.T) {
	run := &Run{History: []histories.Event{
		{Time: time.Second, Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "kill", Phase: histories.TookEffect, Nodes: []string{"n2"}}},
	}}
	f := NewFindings(run, "elements")
	if r := f.Result(); r.Verdict != Unknown || r.Summary != "nothing was tested: 0 elements" {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	f.Count("elements", 50)
	f.Count("found", 3)
	if r := f.Result(); r.Verdict != Valid || r.Summary != "50 elements, 3 found" {
		t.Errorf("%s: %s", r.Verdict, r.Summary)
	}
	for i := range 25 {
		at := time.Duration(30-i) * time.Second
		f.Add("lost element", []histories.Operation{{Key: "k", Call: time.Second, Return: at}}, "element %d is lost", i)
	}
	r := f.Result()
	v := Find[*FindingsEvidence](r).Violations[0]
	if r.Verdict != Invalid || r.Summary != "element 24 is lost (and 24 more violations)" || v.Key != "k" || len(Find[*FindingsEvidence](r).Violations) != 20 || Find[*FindingsEvidence](r).More != 5 || Find[*FindingsEvidence](r).Counts["lost element"] != 25 {
		t.Errorf("%s: %s: %+v", r.Verdict, r.Summary, v)
	}
	if !strings.Contains(fmt.Sprint(v.Situation.Faults), "kill n2") {
		t.Errorf("%+v", v.Situation)
	}
}

func TestOnlyTheEarliestOfManyViolationsAreKept(t *testing.T) {
	const many = 5 * maxCollected
	found := NewFindings(&Run{}, "reads")
	for i := range many {
		found.Add("wrong", []histories.Operation{{Call: time.Duration(many - i)}}, "read %d", many-i)
		if kept := len(found.e.Violations); kept > maxCollected {
			t.Fatalf("%d violations are in memory", kept)
		}
	}
	e := Find[*FindingsEvidence](found.Result())
	if len(e.Violations)+e.More != many || e.Violations[0].Explanation != "read 1" {
		t.Errorf("%d and %d more, the first is %q", len(e.Violations), e.More, e.Violations[0].Explanation)
	}
}
