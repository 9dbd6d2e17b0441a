package checkers

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// reports records the status of a node in one of its groups.
func (o *outageOf) reports(at float64, node, group, role string, term uint64, members ...string) {
	o.at(at, histories.Event{
		Process: histories.Observer, Type: histories.Info, F: "status", Node: node,
		Status: &histories.Status{Up: true, Groups: &[]histories.GroupStatus{
			{Group: group, Status: histories.Status{Up: true, Role: role, Term: term}, Members: members},
		}},
	})
}

// inGroup assigns the operations that add records to a group.
func (o *outageOf) inGroup(group string, add func()) {
	before := len(o.events)
	add()
	for i := before; i < len(o.events); i++ {
		if o.events[i].Type == histories.Invoke {
			o.events[i].Group = group
		}
	}
}

// wantGroup checks that a result is valid if group is empty, and otherwise a violation that names the group.
func wantGroup(t *testing.T, name string, r Result, group string) {
	t.Helper()
	if group == "" && (r.Verdict != Valid || r.Skipped()) ||
		group != "" && (r.Verdict != Invalid || r.Group != group || !strings.Contains(r.Summary, "group "+group)) {
		t.Errorf("%s: %s in group %q: %s", name, r.Verdict, r.Group, r.Summary)
	}
}

func TestLeadersAndTermsAreComparedOnlyWithinAGroup(t *testing.T) {
	for second, violated := range map[string]string{"a#1": "a#1", "a#2": "", "b": ""} {
		o := &outageOf{nodes: []string{"n1", "n2"}}
		o.reports(1, "n1", "a#1", "leader", 2)
		o.reports(1, "n2", "a#1", "follower", 5)
		o.reports(9, "n2", second, "leader", 2)
		run := &Run{Nodes: o.nodes, History: o.events}
		wantGroup(t, "leaders with "+second, new(Leaders).Check(t.Context(), run), violated)
		wantGroup(t, "terms with "+second, new(Invariants).Check(t.Context(), run), violated)
	}
}

// filesOf writes a file for each of n1, n2 and so on.
func filesOf(t *testing.T, texts ...string) map[string]string {
	paths, dir := make(map[string]string), t.TempDir()
	for i, text := range texts {
		node := fmt.Sprint("n", i+1)
		paths[node] = filepath.Join(dir, node)
		if err := os.WriteFile(paths[node], []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func TestALineOfALogIsOfAnyGroupThatItDoesNotExclude(t *testing.T) {
	o := &outageOf{nodes: []string{"n1", "n2"}}
	o.reports(1, "n1", "a#1", "follower", 1)
	o.reports(2, "n1", "a#2", "follower", 1)
	for _, c := range []struct{ pattern, second, violated string }{
		{`leads .* in (\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/\d in (?P<term>\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/(?P<incarnation>\d) in (?P<term>\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/(?P<incarnation>\d) in (?P<term>\d+)`, "a/1", "a#1"},
	} {
		run := &Run{Nodes: o.nodes, History: o.events, Logs: filesOf(t, "leads a/1 in 4\n", "leads "+c.second+" in 4\n")}
		wantGroup(t, c.pattern, (&Leaders{LogLine: regexp.MustCompile(c.pattern)}).Check(t.Context(), run), c.violated)
	}
}

func TestTheTracesOfGroupsAreCheckedApart(t *testing.T) {
	for second, violated := range map[uint64]string{9: "", 2: "b"} {
		var trace strings.Builder
		line := func(group string, seq int, event string, term uint64) {
			fmt.Fprintf(&trace, `{"seq":%d,"time":%d,"inc":1,"node":"n1","group":%q,"ev":%q,"t":%d}`+"\n",
				seq, trace.Len()+1, group, event, term)
		}
		line("a", 1, "boot", 0)
		line("b", 1, "boot", 0)
		line("b", 2, "term", 7)
		line("a", 2, "term", 3)
		line("b", 3, "term", second)
		run := &Run{Nodes: []string{"n1"}, Traces: filesOf(t, trace.String())}
		wantGroup(t, "finished", new(Invariants).Check(t.Context(), run), violated)

		live := NewLiveTraces()
		if err := live.Read(run.Traces); err != nil {
			t.Fatal(err)
		}
		evidence, err := live.Evidence(t.Context(), run)
		if err != nil {
			t.Fatal(err)
		}
		wantGroup(t, "live", (&Invariants{Evidence: evidence}).Check(t.Context(), run), violated)
	}
}

func TestStatesAreComparedAmongTheMembersOfAGroup(t *testing.T) {
	for content, violated := range map[string]string{"y": "", "z": "b"} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		state := func(at uint64, content string) histories.State {
			return histories.State{At: at, Parts: map[string]string{"content": content}}
		}
		for node, groups := range map[string]map[string]histories.State{
			"n1": {"a": state(5, "x")}, "n2": {"a": state(5, "x"), "b": state(5, "y")}, "n3": {"b": state(5, content)},
		} {
			o.at(1, histories.Event{Process: histories.Observer, F: "state", Node: node, State: &histories.State{Groups: groups}})
		}
		run := &Run{Nodes: o.nodes, History: o.events}
		wantGroup(t, content, (&Agreement{Promised: true}).Check(t.Context(), run), violated)
	}
}

// The group a on n1 to n3 serves all the time. The group b does not, and has n3 to n5.
func TestADeadGroupDoesNotHideBehindALiveOne(t *testing.T) {
	const withoutN5 = "n1>n5 n2>n5 n3>n5 n4>n5 n5>n1 n5>n2 n5>n3 n5>n4"
	for name, c := range map[string]struct {
		happens  func(o *outageOf)
		violated string
	}{
		"a member is isolated": {func(o *outageOf) { o.injects(2, 1, "partition", withoutN5, "n5"); o.clients(3, 30) }, "b"},
		"two other nodes and a member are paused": {func(o *outageOf) {
			o.injects(2, 1, "pause", "", "n1", "n2", "n5")
			o.clients(3, 30)
		}, "b"},
		"two members are paused":  {func(o *outageOf) { o.injects(2, 1, "pause", "", "n4", "n5"); o.clients(3, 30) }, ""},
		"it is asked only seldom": {func(o *outageOf) { o.clients(3, 4); o.clients(25, 26) }, ""},
	} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3", "n4", "n5"}}
		o.reports(0, "n1", "a", "leader", 1, "n1", "n2", "n3")
		o.reports(0, "n3", "b", "leader", 1, "n3", "n4", "n5")
		o.inGroup("a", func() { o.clients(1, 30, o.nodes...) })
		o.inGroup("b", func() { c.happens(o) })
		result, _ := o.judged(t, &QuorumServes{Bound: 10 * time.Second})
		wantGroup(t, name, result, c.violated)
	}
}

func TestEachGroupCountsItsOwnRevisions(t *testing.T) {
	for _, c := range []struct {
		groups   [2]string
		declared int
		want     Verdict
	}{{[2]string{"a", "b"}, 2, Valid}, {[2]string{"a", "a"}, 2, Invalid}, {declared: 2, want: Valid}, {want: Invalid}} {
		run := &Run{Groups: c.declared}
		for i, revision := range []int64{9, 8, 10} {
			e := histories.Event{Index: 2 * i, F: "write", Key: fmt.Sprint("k", i%2), Group: c.groups[i%2]}
			done := e
			done.Index, done.Type, done.Revision, done.Group = e.Index+1, histories.OK, revision, ""
			run.History = append(run.History, e, done)
		}
		r := JudgeAll(t.Context(), run, []Checker{new(Sessions)})[0]
		if r.Verdict != c.want || r.Verdict == Invalid && r.Group != c.groups[0] {
			t.Errorf("%v: %s in group %q: %s", c, r.Verdict, r.Group, r.Summary)
		}
	}
}

func TestAViolationThatAFaultExcusesDoesNotHideThatOfAnotherGroup(t *testing.T) {
	order := []Result{{Verdict: Valid, Skip: true}, {Verdict: Valid}, {Verdict: Unknown},
		{Verdict: Invalid, Beyond: "amnesia"}, {Verdict: Invalid}}
	var got []int
	for _, r := range order {
		got = append(got, severity(r))
	}
	if !slices.Equal(got, []int{0, 1, 2, 3, 4}) {
		t.Error(got)
	}
}

func TestANodeMustAnswerTheFinalReadsOfEachOfItsGroups(t *testing.T) {
	for members, violated := range map[string]string{"n1 n2": "b", "n1": ""} {
		o := &outageOf{nodes: []string{"n1", "n2"}}
		o.reports(0, "n1", "b", "leader", 1, strings.Fields(members)...)
		o.inGroup("a", func() { o.asks("n1", 1, 1.1, histories.OK, true); o.asks("n2", 1.1, 1.2, histories.OK, true) })
		o.inGroup("b", func() { o.asks("n1", 1.2, 1.3, histories.OK, true); o.asks("n2", 1.3, 11, histories.Info, true) })
		o.at(12, histories.Event{Process: histories.Observer, F: histories.Probed, Key: histories.WriteHealed, Group: "b"})
		result := (&Liveness{Bound: 10 * time.Second}).Check(t.Context(), &Run{Nodes: o.nodes, History: o.events})
		wantGroup(t, members, result, violated)
	}
}

func TestATermMayFallOnlyAfterTheReplicasOfItsGroupHaveMoved(t *testing.T) {
	for moved, violated := range map[string]string{"a": "", "b": "a#1"} {
		o := &outageOf{nodes: []string{"n1"}}
		o.reports(1, "n1", "a#1", "follower", 5)
		o.at(5, histories.Event{
			Process: histories.Nemesis, Fault: &histories.Fault{ID: 1, Name: "move", Phase: histories.Inject, Group: moved},
		})
		o.reports(9, "n1", "a#1", "follower", 1)
		run := &Run{Nodes: o.nodes, History: o.events, Faults: histories.FaultEffects{"move": {MovesReplicas: true}}}
		wantGroup(t, "a move of "+moved, new(Invariants).Check(t.Context(), run), violated)
	}
}
