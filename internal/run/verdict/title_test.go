package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/checkers/linearizability"
	"github.com/capsize-raft/capsize/histories"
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
		{"Stale read on n1 while it was partitioned", "stale-read", stale, withFault(isolated("n1", "n2", "n3"), 9, 11)},
		{"Stale read on n1 after it was partitioned", "stale-read", stale, withFault(isolated("n1", "n2", "n3"), 5, 8)},
		{"Stale read on n1", "stale-read", stale, withFault(isolated("n2", "n1", "n3"), 9, 11)},
		{"Stale read on n1 after its restart", "stale-read", stale, withFault(kill("n1"), 5, 8)},
		{"Stale read on n1", "stale-read", stale, withFault(kill("n2"), 9, 11)},
		{"Stale read on n1", "stale-read", stale, withFault(kill("n1"), 11, 12)},
		{"Stale read of key k", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, ""), nil},
		{"Stale read", "stale-read", read(checkers.Violation{Anomaly: checkers.StaleRead}, strings.Repeat("n", 70)), nil},
		{"A write was applied twice to key k after n1's restart", "applied-twice", read(checkers.Violation{Anomaly: checkers.AppliedTwice}, "n1"), withFault(kill("n1"), 5, 8)},
		{"Lost write", "lost-write", read(checkers.Violation{Anomaly: checkers.LostWrite, Subject: new(0)}, "n1"), nil},
		{"Lost write on n1 after a power failure", "lost-write", read(checkers.Violation{Anomaly: checkers.LostWrite, Subject: new(0)}, "n1"),
			withFault(histories.Fault{Name: "power-failure", Nodes: []string{"n1"}}, 2, 3)},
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
	if title, _ := TitleOf("invalid", []checkers.Result{long}, new(checkers.Run), nil); utf8.RuneCountInString(title) != maxTitle {
		t.Errorf("a checker's long title is %q", title)
	}
	for _, i := range invariants.All() {
		if invariantTitles[i] == "" {
			t.Errorf("%s has no title", i)
		}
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
	title, _ := TitleOf("invalid", checkers.JudgeAll(t.Context(), run, []checkers.Checker{register}), run, nil)
	return title
}

func TestATitleNamesOneNodeOnlyIfTheProofSinglesItOut(t *testing.T) {
	paused := withFault(histories.Fault{Name: "pause", Nodes: []string{"n1"}}, 2, 7)
	second := request(1, "n2", "write", 2, 4, 5)
	stale, fresh := request(2, "n1", "read", 1, 6, 8), request(3, "n2", "read", 2, 9, 10)
	for want, first := range map[string][]histories.Event{
		"Stale read on n1 after it was paused":       request(0, "n1", "write", 1, 0, 1),
		"Stale read on n1 or n2 after n1 was paused": request(0, "n1", "write", 1, 1, 7), // so it may be the later one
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

func TestAFailedStartBelongsToTheFaultThatStoppedTheNode(t *testing.T) {
	on := func(id int, name, node string, from, to time.Duration) []histories.Event {
		return withFault(histories.Fault{ID: id, Name: name, Nodes: []string{node}, MayEnd: name == "disk"}, from, to)
	}
	power, packet := on(1, "power-failure", "n1", 1, 2), on(3, "packet", "n2", 8, 30)
	missed := on(1, "kill-at", "n1", 1, 2)
	missed[0].Fault.Phase = histories.Inject
	missed[1].Fault.Phase = histories.Missed
	for name, c := range map[string]struct {
		history []histories.Event
		when    string
	}{
		"a late start":             {slices.Concat(power, packet), "after a power failure"},
		"under another own fault":  {slices.Concat(power, on(3, "packet", "n1", 8, 30)), "after a power failure"},
		"killed again while down":  {slices.Concat(power, on(2, "kill", "n1", 3, 4), packet), "after a power failure"},
		"a torn write":             {slices.Concat(on(1, "disk", "n1", 1, 2), packet), "after its disk fault"},
		"a kill":                   {slices.Concat(on(1, "kill", "n1", 1, 2), packet), "after its restart"},
		"it has served since":      {slices.Concat(power, request(0, "n1", "read", 1, 3, 4), packet), ""},
		"another node lost power":  {slices.Concat(on(1, "power-failure", "n3", 1, 2), packet), ""},
		"the fault did not happen": {slices.Concat(missed, packet), ""},
	} {
		exit := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: 10 * time.Second}}}
		results := []checkers.Result{{Verdict: checkers.Invalid, Evidence: exit}}
		if got, _ := TitleOf("invalid", results, runWith(c.history), nil); got != strings.TrimSpace("Unexpected exit on n1 "+c.when) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestAFailureAfterAProbeDoesNotBelongToTheLastFault(t *testing.T) {
	power := withFault(histories.Fault{ID: 1, Name: "power-failure", Nodes: []string{"n1"}}, 5, 6)
	served := slices.Concat(power, request(0, "n1", "read", 1, 6, 7))
	exit := &checkers.ExitsEvidence{Ends: []checkers.ProcessEnd{{Node: "n1", Time: 10 * time.Second}}}
	for probed, want := range map[time.Duration]string{
		8 * time.Second:  "Unexpected exit on n1",
		12 * time.Second: "Unexpected exit on n1 after a power failure",
	} {
		probe := histories.Event{Time: probed, Process: histories.Observer, Type: histories.Info, F: histories.Probed}
		results := []checkers.Result{{Verdict: checkers.Invalid, Evidence: exit}}
		if got, _ := TitleOf("invalid", results, runWith(append(slices.Clone(served), probe)), nil); got != want {
			t.Errorf("with a probe at %s: %q, want %q", probed, got, want)
		}
	}
}
