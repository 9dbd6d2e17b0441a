package schedule_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestRolesMeanNodesToWhichSomethingCanBeDone(t *testing.T) {
	view := View{Nodes: names(5), Leader: "n2", Active: []Planned{{Down: []string{"n1", "n2"}}}}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		for role, n := range map[string]int{One: 1, Follower: 1, Minority: 2, Majority: 3} {
			chosen, err := Resolve(role, view, random)
			if err != nil || len(chosen) != n || slices.Contains(chosen, "n1") || slices.Contains(chosen, "n2") || !slices.IsSorted(chosen) {
				t.Fatalf("%s with n1 and n2 down: %v, %v", role, chosen, err)
			}
		}
		view := View{Nodes: names(5), Leader: "n2", Active: []Planned{{Down: []string{"n1", "n3", "n4"}}}}
		if chosen, err := Resolve(Majority, view, random); err != nil || len(chosen) != 3 || !slices.Contains(chosen, "n2") || !slices.Contains(chosen, "n5") {
			t.Fatalf("a majority where only n2 and n5 are up: %v, %v", chosen, err)
		}
	}
	if chosen, err := Resolve(Leader, view, nil); !errors.Is(err, ErrNoLeader) {
		t.Errorf("n2 leads no more, since it is down: %v, %v", chosen, err)
	}
}

func TestARandomStepDoesNotRepeatAnActiveOne(t *testing.T) {
	view := View{Nodes: names(3), Leader: "n1"}
	isolate := Step{Fault: "partition", Target: Leader, Params: map[string]string{"kind": "isolate-leader"}}
	active, err := Schedule{Steps: []Step{isolate}}.Plan(1, view)
	if err != nil {
		t.Fatal(err)
	}
	view.Active = []Planned{active}
	if _, err := (Schedule{Steps: []Step{isolate}}).Plan(1, view); err != nil {
		t.Errorf("a step that a person wrote: %v", err)
	}
	isolate.Lane = 2
	if _, err := (Schedule{Steps: []Step{isolate}}).Plan(1, view); !IsTransient(err) {
		t.Errorf("a step without another choice: %v, want it to wait", err)
	}
	halves := Step{Fault: "partition", Target: All, Params: map[string]string{"kind": "random-halves"}, Lane: 2}
	for seed := range uint64(50) {
		planned, err := Schedule{Seed: seed, Steps: []Step{halves}}.Plan(1, view)
		if err != nil || !slices.ContainsFunc(PairNames(planned.Pairs), func(pair string) bool { return !strings.Contains(pair, "n1") }) {
			t.Errorf("seed %d: %s, %v; want another node alone", seed, planned, err)
		}
	}
}
