package membership

import (
	"context"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// transferring is a system in which every transfer of the leadership succeeds.
type transferring struct{ views }

func (transferring) Transfer(context.Context, string) error { return nil }

func TestATransferReplacesOnlyAnotherLeader(t *testing.T) {
	f := faults{members: New(transferring{}, fiveNodes, new(stubs), nil)}
	for leader, want := range map[string]string{
		"":   "n2 leads, as the cluster reports",
		"n1": "n2 leads, as the cluster reports, instead of n1",
		"n2": "n2 leads, as the cluster reports, but it was already the leader as last seen",
	} {
		proof, err := f.transfer(t.Context(), schedule.Planned{Nodes: []string{"n2"}, Leader: leader})
		if err != nil || !slices.Equal(proof, []string{want}) {
			t.Errorf("with the leader %q, the proof is %q with the error %v, want %q", leader, proof, err, want)
		}
	}
}
