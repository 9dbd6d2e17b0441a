package checkers

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

func TestAFindingIsCompleteWhenItIsJudgedAndWhenItIsReadAgain(t *testing.T) {
	swap := histories.Operation{F: "cas", Node: "n2", Return: second(3)}
	lowTerm := invariants.Violation{Invariant: invariants.TermMonotone, Node: "n3", At: second(4)}
	own := Finding{Class: ClassSafety, Nodes: []string{"n1"}, To: second(2), Title: "Full queue", LookAt: "the queue"}
	with := func(e Evidence) Checker { return found{Result{Verdict: Invalid, Evidence: e}} }
	name := found{}.Name()
	for want, checker := range map[string]Checker{
		"crash, Unexpected exit on n1, [n1], 9s, ": new(Exits),
		"stale-update, Stale read on n2, [n2], 3s, ": with(&LinearizabilityEvidence{
			Violations: []Violation{{Anomaly: StaleRead, At: second(3), Core: []histories.Operation{swap}}},
		}),
		"invariant-I5, Term went back on n3, [n3], 4s, how the term is stored, and restored at a start": with(
			&InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{lowTerm}}}),
		name + ", The check " + name + " failed, [], 9s, ": with(&Table{}),
		name + ", Full queue, [n1], 2s, the queue":         found{Result{Verdict: Invalid}.WithFindings(own)},
	} {
		run := runWith(nil, exitEvent(9, 2, "panic: nil map"))
		judged := JudgeAll(t.Context(), run, []Checker{checker})[0]
		data, err := json.Marshal(judged)
		if err != nil {
			t.Fatal(err)
		}
		var saved Result
		if err := json.Unmarshal(data, &saved); err != nil {
			t.Fatal(err)
		}
		all := []Finding{judged.Findings()[0], Reported(run, saved)[0]}
		if saved.Evidence != nil { // The first releases saved only the evidence.
			all = append(all, Reported(run, saved.WithFindings())[0])
		}
		for i, f := range all {
			if got := fmt.Sprintf("%s, %s, %s, %s, %s", f.Kind, f.Title, f.Nodes, f.To, f.LookAt); got != want {
				t.Errorf("form %d: got %q, want %q", i, got, want)
			}
		}
	}
}

func TestAnExcusedFindingIsNotReported(t *testing.T) {
	run := runWith(nil, exitEvent(3, 2, "an old bug"), exitEvent(9, 2, "a new bug"))
	got := Reported(run, JudgeAll(t.Context(), run, []Checker{new(Exits)})...)
	if len(got) != 1 || got[0].Seen != second(9) {
		t.Errorf("got %+v, want only the second exit", got)
	}
}

func TestEachInvariantHasATitleAndAPlaceToLookAt(t *testing.T) {
	for _, i := range invariants.All() {
		if part := partsByInvariant[i]; part.title == "" || part.lookAt == "" {
			t.Errorf("%s has %+v", i, part)
		}
	}
}
