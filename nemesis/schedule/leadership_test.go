package schedule_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func leading(term uint64, groups ...string) histories.Status {
	var all []histories.GroupStatus
	for _, group := range groups {
		all = append(all, histories.GroupStatus{Group: group, Up: true, Role: "leader", Term: term})
	}
	return histories.Status{Up: true, Groups: &all}
}

func TestAStepAimsAtTheLeaderOfItsGroup(t *testing.T) {
	groups := &schedule.Leadership{Main: "1"}
	groups.Observe("n1", leading(9, "meta#4"))
	groups.Observe("n2", leading(2, "1"))
	groups.Observe("n3", leading(1, "0", "2"))
	for _, c := range []struct{ target, group, node, of string }{
		{"leader", "", "n2", "1"}, {"leader", "meta", "n1", "meta"}, {"busiest", "", "n3", ""}, {"leader", "7", "", "7"},
	} {
		s := schedule.Schedule{Steps: []schedule.Step{{Fault: "pause", Target: c.target, Group: c.group}}}
		planned, err := s.Plan(1, schedule.View{Nodes: []string{"n1", "n2", "n3"}, Groups: groups})
		if c.node == "" && errors.Is(err, schedule.ErrNoLeader) {
			continue
		}
		if err != nil || !slices.Equal(planned.Nodes, []string{c.node}) || planned.Group != c.of {
			t.Errorf("%v: %v of group %q, %v", c, planned.Nodes, planned.Group, err)
		}
	}
}

func TestATriggerWaitsForTheGroupOfItsStep(t *testing.T) {
	groups := &schedule.Leadership{Main: "1"}
	groups.Observe("n1", leading(1, "0"))
	for _, c := range []struct {
		node   string
		status histories.Status
		want   []string // group/state
	}{
		{"n2", leading(1, "1"), []string{"/elected", "1/elected"}},
		{"n2", leading(2, "0"), []string{"0/elected", "0/two-leaders"}},
		{"n2", histories.Status{}, []string{"/leaderless", "1/leaderless"}},
	} {
		events := groups.Observe(c.node, c.status)
		var fired []string
		for _, group := range []string{"", "0", "1"} {
			for _, state := range schedule.States {
				if slices.ContainsFunc(events, func(e schedule.Event) bool {
					return schedule.Step{Group: group}.Awaits(&schedule.Trigger{State: state}, e)
				}) {
					fired = append(fired, group+"/"+state)
				}
			}
		}
		if !slices.Equal(fired, c.want) {
			t.Errorf("got %q, want %q", fired, c.want)
		}
	}
}

func TestAChangeOfAGroupWaitsOnlyForOtherChangesOfItsMembers(t *testing.T) {
	groups := &schedule.Leadership{Main: "a"}
	status := leading(1, "a", "b")
	status.EachGroup()[0].Members = []string{"n1", "n4"}
	groups.Observe("n1", status)
	for _, c := range []struct {
		fault, group string
		waits        bool
	}{
		{"grow-group", "a", true}, {"remove", "b", true}, {"transfer", "", true},
		{"grow-group", "b", false}, {"kill", "a", false}, {"transfer", "a", false}, {"recreate-group", "a", false},
	} {
		s := schedule.Schedule{Steps: []schedule.Step{{Fault: "move-group"}, {Fault: c.fault, Group: c.group}}}
		view := schedule.View{Nodes: []string{"n1", "n2", "n3", "n4", "n5"}, Groups: groups}
		move, err := s.Plan(1, view)
		if err != nil || move.Nodes[0] != "n4" {
			t.Fatalf("the move is of %v, want the only follower: %v", move.Nodes, err)
		}
		view.Active = []schedule.Planned{move}
		if _, err := s.Plan(2, view); schedule.IsTransient(err) != c.waits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
