package histories

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"testing"
)

func TestOnlyTheGroupsThatChangedAreRecorded(t *testing.T) {
	poll := func(groups int, commit uint64, leads string) Status {
		var all []GroupStatus
		for i := range groups {
			g := GroupStatus{Group: strconv.Itoa(i), Term: 1, Role: "follower", Commit: commit}
			if g.Group == leads {
				g.Term, g.Role = 2, "leader"
			}
			all = append(all, g)
		}
		return Status{Up: true, Groups: &all}
	}
	var changes StatusChanges
	for i, step := range []struct {
		polled  Status
		changed bool
		groups  int
	}{
		{poll(1000, 1, ""), true, 1000},
		{poll(1000, 2, ""), false, 0},
		{poll(1000, 3, "7"), true, 1},
		{poll(999, 3, "7"), true, 1}, // one is gone
		{Status{}, true, 0},
		{Status{}, false, 0},
		{poll(999, 3, "7"), true, 999},
	} {
		record, changed := changes.Of(step.polled)
		if changed != step.changed || len(record.EachGroup()) != step.groups {
			t.Errorf("poll %d: changed is %t, with %d groups", i, changed, len(record.EachGroup()))
		}
	}
}

func TestEventsWithGroupsAreReadAsTheyWereWritten(t *testing.T) {
	for _, e := range []Event{
		{Type: Invoke, F: "read", Key: "k", Node: "n1", Group: "7"},
		{Process: Nemesis, Type: Info, F: "kill", Fault: &Fault{ID: 1, Name: "kill", Phase: Inject, Group: `a"b`}},
		{Process: Observer, Type: Info, F: "status", Status: &Status{Up: true, Groups: &[]GroupStatus{
			{Group: "a#2", Up: true, Term: 3, Role: "leader", Members: []string{"n1", "n2"}}, {Group: "a#1"},
		}}},
		{Process: Observer, Type: Info, F: "state", State: &State{Parts: map[string]string{}, Groups: map[string]State{
			"0": {At: 4, Parts: map[string]string{"content": "x"}}, "1": {At: 5, Parts: map[string]string{}},
		}}},
	} {
		var read Event
		if line := e.AppendJSON(nil); newDecoder().event(line, &read) != nil || !reflect.DeepEqual(read, e) {
			t.Errorf("%s was read as %s", line, read.AppendJSON(nil))
		}
	}
}

func TestEachIncarnationOfAGroupHasItsOwnHistory(t *testing.T) {
	status := func(node string, groups ...GroupStatus) Event {
		return Event{Process: Observer, F: "status", Node: node, Status: &Status{Up: true, Groups: &groups}}
	}
	leads := Status{Up: true, Role: "leader"}
	events := []Event{
		0: {Process: 1, Type: Invoke, Group: "a"},
		1: status("n1", GroupStatus{"a#1", leads, []string{"n1", "n2", "n3"}}, GroupStatus{"b", leads, nil}),
		2: {Process: 1, Type: OK},
		3: {Process: Nemesis, Fault: &Fault{}},
		4: status("n4", GroupStatus{"a#2", leads, []string{"n3", "n4", "n5"}}),
		5: {Process: 1, Type: Invoke, Group: "a"},
		6: {Process: Observer, F: "status", Node: "n4", Status: &Status{}},
		7: status("n4", GroupStatus{"a#2", leads, []string{"n4", "n5"}}),
		8: {Process: Observer, F: "state", Node: "n4", State: &State{Groups: map[string]State{"a": {At: 1}}}},
	}
	for i := range events {
		events[i].Index = i
	}
	split := SplitGroups(events)
	var got []string
	for _, group := range split.Names() {
		var indexes []int
		for _, e := range split.Events(group) {
			indexes = append(indexes, e.Index)
		}
		voters, fewest := split.Voters(group)
		got = append(got, fmt.Sprintf("%s %v %v %v %d", group, indexes, split.Members(group), voters, fewest))
	}
	if want := []string{
		"b [1 3] [n1] [n1] 1", "a#1 [0 1 2 3] [n1 n2 n3] [n1 n2 n3] 3", "a#2 [3 4 5 6 7 8] [n4 n5] [n3 n4 n5] 2",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
