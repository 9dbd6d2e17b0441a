package pairs

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// follower serves only the read with its name.
type follower string

func (f follower) Send(_ context.Context, name, _ string, _ int64) (declared.Answer, error) {
	if name != string(f) {
		return declared.Answer{}, new(histories.NotLeader)
	}
	return ok("{}"), nil
}

func TestAFollowerServesReadsIfItServesAnyOfThem(t *testing.T) {
	w := &Workload{Pairs: []*Pair{
		{Read: declared.Request{Name: "exact"}, Sample: FirstOfDiscovery},
		{Read: declared.Request{Name: "local"}, Sample: FirstOfDiscovery},
	}}
	for node, want := range map[follower]bool{"local": true, "none": false} {
		if err := w.Probe(t.Context(), node, workloads.Op{F: register.Read}); (err == nil) != want {
			t.Errorf("a follower that serves %s returns %v", node, err)
		}
	}
}
