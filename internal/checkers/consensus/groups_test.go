package consensus

import (
	"regexp"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
)

func TestLeadersAndTermsAreComparedOnlyWithinAGroup(t *testing.T) {
	for second, violated := range map[string]string{"a#1": "a#1", "a#2": "", "b": ""} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2"}}
		o.Reports(1, "n1", "a#1", "leader", 2)
		o.Reports(1, "n2", "a#1", "follower", 5)
		o.Reports(9, "n2", second, "leader", 2)
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events}
		checktest.WantGroup(t, "leaders with "+second, new(Leaders).Check(t.Context(), run), violated)
		checktest.WantGroup(t, "terms with "+second, new(traces.Invariants).Check(t.Context(), run), violated)
	}
}

func TestALineOfALogIsOfAnyGroupThatItDoesNotExclude(t *testing.T) {
	o := &checktest.Outage{Nodes: []string{"n1", "n2"}}
	o.Reports(1, "n1", "a#1", "follower", 1)
	o.Reports(2, "n1", "a#2", "follower", 1)
	for _, c := range []struct{ pattern, second, violated string }{
		{`leads .* in (\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/\d in (?P<term>\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/(?P<incarnation>\d) in (?P<term>\d+)`, "a/2", ""},
		{`leads (?P<group>\w+)/(?P<incarnation>\d) in (?P<term>\d+)`, "a/1", "a#1"},
	} {
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events, Logs: checktest.FilesOf(t, "leads a/1 in 4\n", "leads "+c.second+" in 4\n")}
		checktest.WantGroup(t, c.pattern, (&Leaders{LogLine: regexp.MustCompile(c.pattern)}).Check(t.Context(), run), c.violated)
	}
}

func TestStatesAreComparedAmongTheMembersOfAGroup(t *testing.T) {
	for content, violated := range map[string]string{"y": "", "z": "b"} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		state := func(at uint64, content string) histories.State {
			return histories.State{At: at, Parts: map[string]string{"content": content}}
		}
		for node, groups := range map[string]map[string]histories.State{
			"n1": {"a": state(5, "x")}, "n2": {"a": state(5, "x"), "b": state(5, "y")}, "n3": {"b": state(5, content)},
		} {
			o.At(1, histories.Event{Process: histories.Observer, F: "state", Node: node, State: &histories.State{Groups: groups}})
		}
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events}
		checktest.WantGroup(t, content, (&Agreement{Promised: true}).Check(t.Context(), run), violated)
	}
}
