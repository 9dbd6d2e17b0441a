package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// withFault returns a history with a fault between two seconds.
func withFault(f histories.Fault, from, to time.Duration) []histories.Event {
	active, healed := f, f
	active.Phase, healed.Phase = histories.TookEffect, histories.Healed
	return []histories.Event{{Time: from * time.Second, Fault: &active}, {Time: to * time.Second, Fault: &healed}}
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
		{"Stale read on n1", "stale-read", stale, withFault(isolated("n1", "n2", "n3"), 9, 11)},
		{"Stale read on n1", "stale-read", stale, withFault(kill("n1"), 5, 8)},
		{"Stale read of key k", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, ""), nil},
		{"Stale read", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, strings.Repeat("n", 70)), nil},
		{"A write was applied twice to key k", "applied-twice", read(checkers.Violation{Anomaly: checkers.AppliedTwice}, "n1"), withFault(kill("n1"), 5, 8)},
		{"Lost write", "lost-write", read(checkers.Violation{Anomaly: checkers.LostWrite, Subject: new(0)}, "n1"), nil},
		{"Lost write", "lost-write", read(checkers.Violation{Anomaly: checkers.LostWrite, Subject: new(0)}, "n1"),
			withFault(histories.Fault{Name: "power-failure", Nodes: []string{"n1"}}, 2, 3)},
		{"Non-linearizable read on n1", "not-linearizable", read(checkers.Violation{Explanation: "a stale read"}, "n1"), nil},
		{"Wrong total on n1", "wrong-total", read(checkers.Violation{Kind: "wrong total"}, "n1"), nil},
		{"Write skew (G2-item-realtime) on n1", "g2-item", read(checkers.Violation{Kind: "G2-item-realtime"}, "n1"), nil},
		{"Two leaders in term 4: n1 and n2", "two-leaders", &checkers.LeadersEvidence{Conflicts: []checkers.LeaderConflict{{Term: 4, Claims: []checkers.Leadership{{Node: "n1"}, {Node: "n2"}}}}}, nil},
		{"Term went back on n2", "invariant-I5", &checkers.InvariantsEvidence{Report: invariants.Report{Violations: []invariants.Violation{{Invariant: invariants.TermMonotone, Node: "n2", At: at}}}}, withFault(kill("n2"), 5, 9)},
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
			Faults: runWith(nil).Faults,
		}, nil)
		if title != c.title || kind != c.kind {
			t.Errorf("%q (%s), want %q (%s)", title, kind, c.title, c.kind)
		}
	}
	if title, kind := TitleOf("valid", []checkers.Result{{Verdict: checkers.Valid}}, new(checkers.Run), nil); title != "" || kind != "" {
		t.Errorf("a valid run has the title %q (%s)", title, kind)
	}
	long := checkers.Result{Verdict: checkers.Invalid, Title: strings.Repeat("ü\n", 90)}
	if title, _ := TitleOf("invalid", []checkers.Result{long}, new(checkers.Run), nil); utf8.RuneCountInString(title) != words.MaxTitle {
		t.Errorf("a checker's long title is %q", title)
	}
}

// request returns the events of a successful operation on a register, between two seconds.
func request(process int, node, f string, value int64, from, to time.Duration) []histories.Event {
	call := histories.Event{Time: from * time.Second, Process: process, Type: histories.Invoke, F: f, Key: "k", Node: node}
	answer := call
	answer.Time = to * time.Second
	answer.Type = histories.OK
	answer.Value = histories.Int(value)
	if f == "write" {
		call.Value = answer.Value
	}
	return []histories.Event{call, answer}
}

func runWith(history []histories.Event) *checkers.Run {
	ends := histories.FaultEffect{Process: histories.ProcessEnded}
	return &checkers.Run{Nodes: []string{"n1", "n2", "n3"}, History: history, Faults: histories.FaultEffects{
		"pause": {Process: histories.ProcessPaused}, "kill": ends, "kill-at": ends, "power-failure": ends,
	}}
}

func titleOfHistory(t *testing.T, parts ...[]histories.Event) string {
	t.Helper()
	history := slices.Concat(parts...)
	slices.SortStableFunc(history, func(a, b histories.Event) int { return int(a.Time - b.Time) })
	for i := range history {
		history[i].Index = i
		if history[i].Fault != nil {
			history[i].Process = histories.Nemesis
			history[i].Type = histories.Info
		}
	}
	run := runWith(history)
	register := &linearizability.Checker{Object: linearizability.Register}
	title, _ := TitleOf("invalid", judging.JudgeAll(t.Context(), run, []checkers.Checker{register}), run, nil)
	return title
}

func TestATitleNamesOneNodeOnlyIfTheProofSinglesItOut(t *testing.T) {
	paused := withFault(histories.Fault{Name: "pause", Nodes: []string{"n1"}}, 2, 7)
	second := request(1, "n2", "write", 2, 4, 5)
	stale, fresh := request(2, "n1", "read", 1, 6, 8), request(3, "n2", "read", 2, 9, 10)
	for want, first := range map[string][]histories.Event{
		"Stale read on n1":       request(0, "n1", "write", 1, 0, 1),
		"Stale read on n1 or n2": request(0, "n1", "write", 1, 1, 7), // so it may be the later one
	} {
		if got := titleOfHistory(t, paused, first, second, stale, fresh); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	// The read on n2 only shows that the second write had taken effect.
	got := titleOfHistory(t, request(0, "n1", "write", 1, 0, 1), request(1, "n2", "write", 2, 2, 9),
		request(2, "n2", "read", 2, 3, 4), request(3, "n1", "read", 1, 5, 6))
	if got != "Stale read on n1" {
		t.Errorf("a read that follows a read of the newer value: %q", got)
	}
}

func TestConflictsWithoutACulpritNameAllTheirNodesOrNone(t *testing.T) {
	conflict := func(v checkers.Violation, f string, nodes ...string) checkers.Violation {
		v.Key = "k"
		for i, node := range nodes {
			v.At = time.Duration(i + 1)
			v.Core = append(v.Core, histories.Operation{F: f, Key: "k", Node: node, Type: histories.OK, Return: v.At, Revision: 1})
		}
		return v
	}
	cycle := checkers.Violation{Kind: "G2-item", Order: make([]checkers.Precedence, 2)}
	for want, v := range map[string]checkers.Violation{
		"Wrong revision on n1 or n3":       conflict(checkers.Violation{Anomaly: checkers.WrongRevision}, "write", "n3", "n1"),
		"Write skew (G2-item) on n1 or n2": conflict(cycle, "txn", "n1", "n2"),
		"Non-linearizable read of key k":   conflict(checkers.Violation{}, "read", "n1", "n2", "n3"),
		"Non-linearizable read on n2":      conflict(checkers.Violation{}, "read", "n2", "n2"),
		"Missing element on n2":            conflict(checkers.Violation{Anomaly: checkers.MissingElement}, "read", "n1", "n2"),
	} {
		results := []checkers.Result{{Verdict: checkers.Invalid, Evidence: &checkers.FindingsEvidence{Violations: []checkers.Violation{v}}}}
		if got, _ := TitleOf("invalid", results, new(checkers.Run), nil); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestATitleNamesAnEventOnlyIfTheComparisonSupportsIt(t *testing.T) {
	event := func(kind string, failed, passed int) []evidence.SharedEvent {
		return []evidence.SharedEvent{{
			Kind: kind, Node: "n2", Did: "restarted",
			Failed: evidence.Share{With: failed, Of: 10}, Passed: evidence.Share{With: passed, Of: 10},
		}}
	}
	decisive := event("a node restarted", 10, 1)
	for _, c := range []struct {
		title  string
		shared []evidence.SharedEvent
		added  string
	}{
		{"Stale read on n2", decisive, " after it restarted"},
		{"Stale read on n1", decisive, " after n2 restarted"},
		{"Stale read on n2", nil, ""},
		{"Stale read on n2", event("a node restarted", 8, 1), ""},
		{"Stale read on n2", event("a node restarted", 10, 6), ""},
		{"Stale read on n2", event("", 10, 1), ""}, // a title does not quote a log
		{"No write was accepted by a quorum that needs n2", decisive, ""},
		{strings.Repeat("long ", 14) + "title", decisive, ""},
	} {
		if got := WithSharedEvent(c.title, c.shared); got != c.title+c.added {
			t.Errorf("%q, want %q", got, c.title+c.added)
		}
	}
}
