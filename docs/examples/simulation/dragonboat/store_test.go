package store

import (
	"context"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/logger"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
)

func TestMain(m *testing.M) {
	// The library has one log for all nodes of a process.
	for _, name := range []string{"config", "dragonboat", "logdb", "raft", "raftpb", "rsm", "transport"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	m.Run()
}

func TestStore(t *testing.T) {
	plan := simulation.Plan{
		Seeds: 10, TimeLimit: 30 * time.Second, Nemesis: []string{"partition", "pause", "kill", "packet", "power-failure"},
	}
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) { return Open(n) })
}

func TestStaleReadsAreDetected(t *testing.T) {
	plan := simulation.Plan{Nemesis: []string{"partition"}, Expect: "linearizability"}
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) {
		s, err := Open(n)
		return stale{s}, err
	})
}

// stale is a store that reads without a quorum.
type stale struct{ *Store }

func (s stale) Get(_ context.Context, key string) (histories.Reply, error) {
	reply, err := s.host.StaleRead(shard, key)
	if err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	return reply.(histories.Reply), nil
}
