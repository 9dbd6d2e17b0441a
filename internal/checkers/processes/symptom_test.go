package processes

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

func TestAFindingIsCompleteWhenItIsJudgedAndWhenItIsReadAgain(t *testing.T) {
	swap := histories.Operation{F: "cas", Node: "n2", Return: checktest.Second(3)}
	lowTerm := invariants.Violation{Invariant: invariants.TermMonotone, Node: "n3", At: checktest.Second(4)}
	own := checkers.Finding{Class: checkers.ClassSafety, Nodes: []string{"n1"}, To: checktest.Second(2), Title: "Full queue", LookAt: "the queue"}
	with := func(e checkers.Evidence) checkers.Checker {
		return checktest.Found{Verdict: checkers.Invalid, Evidence: e}
	}
	name := checktest.Found{}.Name()
	for want, checker := range map[string]checkers.Checker{
		"crash, Unexpected exit on n1, [n1], 9s, ": new(Exits),
		"stale-update, Stale read on n2, [n2], 3s, ": with(&checkers.LinearizabilityEvidence{
			Violations: []checkers.Violation{{Anomaly: checkers.StaleRead, At: checktest.Second(3), Core: []histories.Operation{swap}}},
		}),
		"invariant-I5, Term went back on n3, [n3], 4s, how the term is stored, and restored at a start": with(
			&checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{lowTerm}}}),
		name + ", The check " + name + " failed, [], 9s, ": with(&checkers.Table{}),
		name + ", Full queue, [n1], 2s, the queue":         checktest.Found{Result: checkers.Result{Verdict: checkers.Invalid}.WithFindings(own)},
	} {
		run := checktest.RunWith(nil, checktest.ExitEvent(9, 2, "panic: nil map"))
		judged := judging.JudgeAll(t.Context(), run, []checkers.Checker{checker})[0]
		data, err := json.Marshal(judged)
		if err != nil {
			t.Fatal(err)
		}
		var saved checkers.Result
		if err := json.Unmarshal(data, &saved); err != nil {
			t.Fatal(err)
		}
		all := []checkers.Finding{judged.Findings()[0], checkers.Reported(run, saved)[0]}
		if saved.Evidence != nil { // The first releases saved only the evidence.
			all = append(all, checkers.Reported(run, saved.WithFindings())[0])
		}
		for i, f := range all {
			if got := fmt.Sprintf("%s, %s, %s, %s, %s", f.Kind, f.Title, f.Nodes, f.To, f.LookAt); got != want {
				t.Errorf("form %d: got %q, want %q", i, got, want)
			}
		}
	}
}

func TestAnExcusedFindingIsNotReported(t *testing.T) {
	run := checktest.RunWith(nil, checktest.ExitEvent(3, 2, "an old bug"), checktest.ExitEvent(9, 2, "a new bug"))
	got := checkers.Reported(run, judging.JudgeAll(t.Context(), run, []checkers.Checker{new(Exits)})...)
	if len(got) != 1 || got[0].Seen != checktest.Second(9) {
		t.Errorf("got %+v, want only the second exit", got)
	}
}
