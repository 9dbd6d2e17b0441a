package moves

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

func TestANodeWhoseTermRisesWhileItIsAloneHasNoPreVote(t *testing.T) {
	for name, c := range map[string]struct {
		// rise is how much the term grows from one status to the next.
		rise        uint64
		wantOutcome string // wantOutcome is empty if the attempt is to continue.
	}{
		"the term stays": {rise: 0, wantOutcome: ""},
		"the term rises": {rise: 1, wantOutcome: evidence.ScriptUnfit},
	} {
		t.Run(name, func(t *testing.T) {
			status := histories.Status{Up: true, Term: 1}
			cluster := Cluster{Status: func(context.Context, string) histories.Status {
				status.Term += c.rise
				return status
			}}
			withPlayer(t, cluster, func(s *Player) {
				s.Nodes.TimeOutWithPreVote("n1")
				if s.attempt.outcome != c.wantOutcome {
					t.Errorf("the outcome is %q (%s), want %q", s.attempt.outcome, s.attempt.why, c.wantOutcome)
				}
			})
		})
	}
}

func TestTheNeedForTermsWaitsForTheFirstStatus(t *testing.T) {
	for name, c := range map[string]struct {
		term        uint64
		wantOutcome string // wantOutcome is empty if the attempt is to continue.
	}{
		"the late status has a term":  {term: 1, wantOutcome: ""},
		"the late status has no term": {term: 0, wantOutcome: evidence.ScriptUnfit},
	} {
		t.Run(name, func(t *testing.T) {
			withPlayer(t, Cluster{}, func(s *Player) {
				s.cluster.Status = func(context.Context, string) histories.Status {
					// The first status comes late, but well within the patience of the cluster.
					if s.now() < 3*time.Second {
						return histories.Status{}
					}
					return histories.Status{Up: true, Term: c.term}
				}
				s.Nodes.NeedTerms()
				if s.attempt.outcome != c.wantOutcome {
					t.Errorf("the outcome is %q (%s), want %q", s.attempt.outcome, s.attempt.why, c.wantOutcome)
				}
			})
		})
	}
}

func TestANodeThatCannotBeAskedIsNeitherUpNorDown(t *testing.T) {
	for name, c := range map[string]struct {
		isUp, canAsk     bool
		wantUp, wantDown bool
	}{
		"up and asked":       {isUp: true, canAsk: true, wantUp: true, wantDown: false},
		"down and asked":     {isUp: false, canAsk: true, wantUp: false, wantDown: true},
		"up and not asked":   {isUp: true, canAsk: false, wantUp: false, wantDown: false},
		"down and not asked": {isUp: false, canAsk: false, wantUp: false, wantDown: false},
	} {
		t.Run(name, func(t *testing.T) {
			status := func(context.Context, string) histories.Status { return histories.Status{Up: c.isUp} }
			withPlayer(t, Cluster{Status: status, AsksNodes: c.canAsk}, func(s *Player) {
				if got := s.Nodes.SawUp("n1", follow.Yes, "%s is up").IsSeen(); got != c.wantUp {
					t.Errorf("the node is seen to be up: %t, want %t", got, c.wantUp)
				}
				if got := s.Nodes.SawUp("n1", follow.No, "%s is down").IsSeen(); got != c.wantDown {
					t.Errorf("the node is seen to be down: %t, want %t", got, c.wantDown)
				}
			})
		})
	}
}
