package conform

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// changeable is a system with maintenance and every change, whose nodes return a fixed list.
type changeable struct {
	systems.System
	systems.Membership
	list []systems.Member
}

func (c changeable) Capabilities() systems.Capabilities {
	actions := map[string]func(context.Context, clusters.Cluster, string) error{"compact": nil}
	return systems.Capabilities{Membership: c, Maintenance: actions}
}

func (c changeable) Members(context.Context, clusters.Cluster, string) ([]systems.Member, error) {
	return c.list, nil
}

// brokenChanges returns the guarantees of changesOf that are not kept, if the steps of a fault have a bug.
func brokenChanges(t *testing.T, fault, bug string) (broken []string) {
	s := newStore(t, "")
	spec, err := command.Parse("store", []byte(file), ".")
	if err != nil {
		t.Fatal(err)
	}
	system, err := command.New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	list := []systems.Member{{Node: "n1", ID: 1, Voter: true}, {Node: "n2", ID: 2, Voter: true}, {Node: "n3", ID: 3, Voter: true}}
	if bug == "same ID" {
		list[2].ID = 2
	}
	target := target{
		System: changeable{System: system, list: list}, Cluster: s, Described: true,
		Serves: func(context.Context) (string, error) { return "", nil },
		Status: func(ctx context.Context, node string) (histories.Status, error) {
			return systems.CapabilitiesOf(system).Status(ctx, s, node)
		},
		Try: func(_ context.Context, step schedule.Step, _ func()) ([]histories.Event, string, error) {
			switch {
			case step.Target == "n1":
				t.Errorf("%s aims at the leader", step.Fault)
			case step.Fault == fault && bug == "no effect":
				return []histories.Event{{Fault: &histories.Fault{Phase: histories.Missed}, Error: "404"}}, "", nil
			case step.Fault == fault && bug == "deletes":
				s.mu.Lock()
				clear(s.keys)
				s.mu.Unlock()
			}
			return []histories.Event{
				{Fault: &histories.Fault{Phase: histories.TookEffect, Proof: []string{"done"}}},
				{Fault: &histories.Fault{Phase: histories.Healed, Proof: []string{"joined"}}},
			}, "", nil
		},
	}
	all := changesOf(&target)
	if len(all) != 7 {
		t.Fatalf("%d guarantees", len(all))
	}
	b := &bench{target: target}
	for _, g := range all {
		outcome, seen := g.test(t.Context(), b)
		if outcome != Kept {
			broken = append(broken, g.name)
		} else if (seen == "joined") != (g.name == "add") {
			t.Errorf("the evidence of %s is %q", g.name, seen)
		}
	}
	return broken
}

func TestOnlyAChangeThatFailsIsBroken(t *testing.T) {
	testenv.Slow(t)
	for _, c := range []struct{ fault, bug, want string }{
		{"", "", ""},
		{"", "same ID", listGuarantee},
		{"maintain", "deletes", "maintenance-compact"},
		{"transfer", "no effect", "transfer"},
		{"demote", "no effect", "demote"},
		{"remove", "no effect", "remove"},
		{"add", "no effect", "add"},
		{"replace", "no effect", "replace"},
	} {
		t.Run(c.fault+" "+c.bug, func(t *testing.T) {
			t.Parallel()
			if got := brokenChanges(t, c.fault, c.bug); !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("broken: %q, want %q", got, c.want)
			}
		})
	}
}
