package moves

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

func TestANodeWhoseTermRisesWhileItIsAloneHasNoPreVote(t *testing.T) {
	for rise, want := range map[uint64]string{0: "", 1: evidence.ScriptUnfit} {
		t.Run(fmt.Sprint("rise=", rise), func(t *testing.T) {
			status := histories.Status{Up: true, Term: 1}
			cluster := Cluster{Status: func(context.Context, string) histories.Status {
				status.Term += rise
				return status
			}}
			withPlayer(t, cluster, func(s *Player) {
				s.Nodes.TimeOutWithPreVote("n1")
				if s.attempt.outcome != want {
					t.Errorf("with a term that rises by %d the outcome is %q, want %q", rise, s.attempt.outcome, want)
				}
			})
		})
	}
}

func TestTheNeedForTermsWaitsForTheFirstStatus(t *testing.T) {
	for term, want := range map[uint64]string{1: "", 0: evidence.ScriptUnfit} {
		t.Run(fmt.Sprint("term=", term), func(t *testing.T) {
			withPlayer(t, Cluster{}, func(s *Player) {
				s.cluster.Status = func(context.Context, string) histories.Status {
					// The first status comes late, but well within the patience of the cluster.
					if s.now() < 3*time.Second {
						return histories.Status{}
					}
					return histories.Status{Up: true, Term: term}
				}
				s.Nodes.NeedTerms()
				if s.attempt.outcome != want {
					t.Errorf("with term %d the outcome is %q (%s), want %q", term, s.attempt.outcome, s.attempt.why, want)
				}
			})
		})
	}
}

func TestANodeThatCannotBeAskedIsNeitherUpNorDown(t *testing.T) {
	for _, isUp := range []bool{true, false} {
		for _, asks := range []bool{true, false} {
			t.Run(fmt.Sprintf("up=%t AsksNodes=%t", isUp, asks), func(t *testing.T) {
				status := func(context.Context, string) histories.Status { return histories.Status{Up: isUp} }
				withPlayer(t, Cluster{Status: status, AsksNodes: asks}, func(s *Player) {
					up := s.Nodes.SawUp("n1", follow.Yes, "%s is up")
					if want := asks && isUp; up.IsSeen() != want {
						t.Errorf("the node is seen to be up: %t, want %t", up.IsSeen(), want)
					}
					down := s.Nodes.SawUp("n1", follow.No, "%s is down")
					if want := asks && !isUp; down.IsSeen() != want {
						t.Errorf("the node is seen to be down: %t, want %t", down.IsSeen(), want)
					}
				})
			})
		}
	}
}
