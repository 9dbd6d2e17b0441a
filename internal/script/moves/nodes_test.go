package moves

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

func TestANodeWhoseTermRisesWhileItIsAloneHasNoPreVote(t *testing.T) {
	for rise, want := range map[uint64]string{0: "", 1: evidence.ScriptUnfit} {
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
	}
}
