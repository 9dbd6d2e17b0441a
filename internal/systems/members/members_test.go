package members

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

type nodes struct{ clusters.Cluster }

func (nodes) Nodes() []string { return []string{"n1", "n2", "n3"} }

// fake is a cluster that n1 leads.
type fake struct {
	members []systems.Member
	leader  string
}

func (f *fake) system() System {
	return System{
		Status: func(_ context.Context, _ clusters.Cluster, node string) (histories.Status, error) {
			if node == f.leader {
				return histories.Status{Role: "leader", Term: 2}, nil
			}
			return histories.Status{Role: "follower", Term: 2}, nil
		},
		Members: func(context.Context, clusters.Cluster, string) ([]systems.Member, error) {
			return slices.Clone(f.members), nil
		},
	}
}

func started() *fake {
	return &fake{leader: "n1", members: []systems.Member{
		{Node: "n1", ID: 1, Voter: true}, {Node: "n2", ID: 2, Voter: true}, {Node: "n3", ID: 3, Voter: true},
	}}
}

// The script says what happens to each request: made, refused, unanswered, or lost: made without an answer.
// The context ends during the last one.
func TestTheOutcomeOfAChange(t *testing.T) {
	refused, unanswered := histories.Definite(errors.New("refused")), errors.New("unanswered")
	for _, c := range []struct {
		what   string
		script []string
		want   histories.Type
		times  int // number of requests
	}{
		{"made at once", []string{"made"}, histories.OK, 1},
		{"refused, then made", []string{"refused", "refused", "made"}, histories.OK, 3},
		{"made, but the answer is lost: not requested again", []string{"lost", "refused"}, histories.OK, 1},
		{"unanswered, then made", []string{"unanswered", "made"}, histories.OK, 2},
		{"refused until the end", []string{"refused", "refused"}, histories.Fail, 2},
		{"unanswered, then refused until the end", []string{"unanswered", "refused"}, histories.Info, 2},
	} {
		t.Run(c.what, func(t *testing.T) {
			t.Parallel()
			f, times := started(), 0
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			change := []systems.MemberChange{{Op: systems.RemoveMember, Node: "n2"}}
			err := f.system().Change(ctx, nodes{}, change, func(context.Context, string, []systems.Member) error {
				word := c.script[times]
				if times++; times == len(c.script) {
					cancel()
				}
				switch word {
				case "refused":
					return refused
				case "unanswered":
					return unanswered
				}
				f.members = slices.Delete(f.members, 1, 2)
				if word == "lost" {
					return unanswered
				}
				return nil
			})
			if got := histories.Outcome(err); got != c.want || times != c.times {
				t.Errorf("outcome %v (%v) after %d requests, want %v after %d", got, err, times, c.want, c.times)
			}
		})
	}
}

func TestATransferEndsWhenTheNodeLeads(t *testing.T) {
	f, asked := started(), []string(nil)
	request := func(_ context.Context, leader string, to systems.Member) error {
		if asked = append(asked, leader); to.ID != 3 {
			t.Errorf("asked for %v", to)
		}
		f.leader = map[string]string{"n1": "n2", "n2": "n3"}[leader] // another one wins the first election
		return nil
	}
	err := f.system().Transfer(t.Context(), nodes{}, "n3", request)
	if want := []string{"n1", "n2"}; err != nil || !slices.Equal(asked, want) {
		t.Errorf("asked %q, want %q: %v", asked, want, err)
	}
}

func TestAChangeIsAppliedWhenTheListShowsIt(t *testing.T) {
	before, replace := started().members, []systems.MemberOp{systems.RemoveMember, systems.AddVoter}
	for _, c := range []struct {
		what    string
		now     systems.Member // on n3
		changes []systems.MemberOp
		want    bool
	}{
		{"still a voter", before[2], []systems.MemberOp{systems.RemoveMember}, false},
		{"removed", systems.Member{}, []systems.MemberOp{systems.RemoveMember}, true},
		{"demoted", systems.Member{Node: "n3", ID: 3}, []systems.MemberOp{systems.DemoteMember}, true},
		{"being demoted", systems.Member{Node: "n3", ID: 3, Joint: true}, []systems.MemberOp{systems.DemoteMember}, false},
		{"not replaced", before[2], replace, false},
		{"replaced", systems.Member{Node: "n3", ID: 4, Voter: true}, replace, true},
	} {
		var changes []systems.MemberChange
		for _, op := range c.changes {
			changes = append(changes, systems.MemberChange{Op: op, Node: "n3"})
		}
		if got := applied(before, []systems.Member{before[0], before[1], c.now}, changes); got != c.want {
			t.Errorf("%s: %v", c.what, got)
		}
	}
}

func TestALeaderThatCannotListItsMembersGetsARequestOnlyIfTheCallerKnowsThem(t *testing.T) {
	f := started()
	system := f.system()
	system.Members = func(context.Context, clusters.Cluster, string) ([]systems.Member, error) {
		return nil, errors.New("no quorum")
	}
	for lister, want := range map[string]bool{"n1": true, "n2": false} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(WithLists(t.Context(), Lists{lister: f.members}), time.Second)
			defer cancel()
			removal := []systems.MemberChange{{Op: systems.RemoveMember, Node: "n2"}}
			err := system.Change(ctx, nodes{}, removal, func(context.Context, string, []systems.Member) error { return nil })
			var target systems.Member
			_ = system.Transfer(ctx, nodes{}, "n3", func(_ context.Context, _ string, to systems.Member) error {
				target = to
				return nil
			})
			if (err == nil) != want || (target.ID == 3) != want {
				t.Errorf("with the list of %s: %v, and a transfer to %+v", lister, err, target)
			}
		})
	}
}
