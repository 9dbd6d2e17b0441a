package verdict

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
)

// withFault returns a history with a fault between two seconds.
func withFault(f histories.Fault, from, to time.Duration) []histories.Event {
	landed, healed := f, f
	landed.Phase, healed.Phase = histories.Landed, histories.Healed
	return []histories.Event{{Time: from * time.Second, Fault: &landed}, {Time: to * time.Second, Fault: &healed}}
}

func TestTitlesNameTheAnomalyAndItsPlace(t *testing.T) {
	const at = 10 * time.Second
	read := func(v checkers.Violation, node string) checkers.Evidence {
		v.At, v.Core = at, []histories.Operation{{F: "write", Node: "n3", Return: time.Second}, {F: "read", Key: "k", Node: node, Call: at - 1, Return: at}}
		return &checkers.LinearizabilityEvidence{Violations: []checkers.Violation{v}}
	}
	stale := read(checkers.Violation{Anomaly: checkers.StaleRead}, "n1")
	isolated := func(node, a, b string) histories.Fault {
		return histories.Fault{Name: "partition", Nodes: []string{node}, Cut: []string{node + ">" + a, b + ">" + node}}
	}
	kill := func(node string) histories.Fault { return histories.Fault{Name: "kill", Nodes: []string{node}} }
	for _, c := range []struct {
		title, kind string
		evidence    checkers.Evidence
		history     []histories.Event
	}{
		{"Stale read on n1", "stale-read", stale, nil},
		{"Stale read on n1 while it was partitioned", "stale-read", stale, withFault(isolated("n1", "n2", "n3"), 9, 11)},
		{"Stale read on n1 after it was partitioned", "stale-read", stale, withFault(isolated("n1", "n2", "n3"), 5, 8)},
		{"Stale read on n1 during a partition", "stale-read", stale, withFault(isolated("n2", "n1", "n3"), 9, 11)},
		{"Stale read on n1 after its restart", "stale-read", stale, withFault(kill("n1"), 5, 8)},
		{"Stale read on n1 while n2 was down", "stale-read", stale, withFault(kill("n2"), 9, 11)},
		{"Stale read on n1", "stale-read", stale, withFault(kill("n1"), 1, 2)},
		{"Stale read on n1", "stale-read", stale, withFault(kill("n1"), 11, 12)},
		{"Stale read of key k", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, ""), nil},
		{"Stale read", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, strings.Repeat("n", 70)), nil},
		{"A write was applied twice to key k", "applied-twice", read(checkers.Violation{Anomaly: checkers.AppliedTwice}, "n1"), withFault(kill("n1"), 5, 8)},
		{"Lost write on n3", "lost-write", read(checkers.Violation{Anomaly: checkers.LostWrite, Subject: new(0)}, "n1"), nil},
		{"Non-linearizable read on n1", "not-linearizable", read(checkers.Violation{Explanation: "a stale read"}, "n1"), nil},
		{"Wrong total on n1", "wrong-total", read(checkers.Violation{Kind: "wrong total"}, "n1"), nil},
		{"Write skew (G2-item-realtime) on n1", "g2-item", read(checkers.Violation{Kind: "G2-item-realtime"}, "n1"), nil},
		{"Two leaders in term 4: n1 and n2", "two-leaders", &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{Term: 4, Claims: []checkers.Leadership{{Node: "n1"}, {Node: "n2"}}}}}, nil},
		{"Term went back on n2 after its restart", "invariant-I5", &checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{Invariant: invariants.TermMonotone, Node: "n2", At: at}}}}, withFault(kill("n2"), 5, 9)},
		{"Diverged state on n2", "diverged-state", &checkers.AgreementEvidence{Differences: []checkers.Difference{{Held: map[string][]string{"a": {"n1", "n3"}, "b": {"n2"}}}}}, nil},
		{"Unexpected exit on n2", "crash", &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Excused: "a fault"}, {Node: "n2"}}}, nil},
		{"Data race on n3", "data-race", &checkers.LogsEvidence{Found: []checkers.LogLine{{Node: "n3", Kind: "data race"}}}, nil},
		{"No recovery on n1 and n2", "no-recovery", &checkers.LivenessEvidence{Silent: []string{"n1", "n2"}}, nil},
		{"The check mine failed", "mine", &checkers.Table{}, nil},
		{"The check mine failed", "mine", &checkers.LeadersEvidence{}, nil},
	} {
		results := []checkers.Result{{Verdict: checkers.Unknown}, {Checker: "mine", Verdict: checkers.Invalid, Evidence: c.evidence}}
		title, kind := TitleOf("invalid", results, &checkers.Run{
			Nodes: []string{"n1", "n2", "n3"}, History: c.history,
			Faults: histories.FaultEffects{"kill": {Process: histories.ProcessEnded}},
		})
		if title != c.title || kind != c.kind {
			t.Errorf("%q (%s), want %q (%s)", title, kind, c.title, c.kind)
		}
	}
	if title, kind := TitleOf("valid", []checkers.Result{{Verdict: checkers.Valid}}, new(checkers.Run)); title != "" || kind != "" {
		t.Errorf("a valid run has the title %q (%s)", title, kind)
	}
	long := checkers.Result{Verdict: checkers.Invalid, Title: strings.Repeat("ü\n", 90)}
	if title, _ := TitleOf("invalid", []checkers.Result{long}, new(checkers.Run)); utf8.RuneCountInString(title) != maxTitle {
		t.Errorf("a checker's long title is %q", title)
	}
	for _, i := range invariants.All() {
		if invariantTitles[i] == "" {
			t.Errorf("%s has no title", i)
		}
	}
}
