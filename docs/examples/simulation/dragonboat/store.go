// Package store is a key-value store on dragonboat, for a test in virtual time. The library is unchanged: it accepts a
// transport and a log store of its user. The store takes no snapshots.
package store

import (
	"context"
	"encoding/json"
	"errors"
	"io"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/lni/vfs"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
)

const shard = 1 // the only Raft group

// Store is a node of the store.
type Store struct {
	id   uint64
	host *dragonboat.NodeHost
}

// Open starts a node from its disk.
func Open(n *simulation.Node) (*Store, error) {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: "/host", RTTMillisecond: 100, RaftAddress: n.Name,
		Expert: config.ExpertConfig{
			TransportFactory: &transport{node: n}, LogDBFactory: &log{node: n},
			FS:     vfs.NewMem(), // for the lock file of the library
			Engine: config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 1, CloseShards: 1},
		},
	})
	if err != nil {
		return nil, err
	}
	members := make(map[uint64]dragonboat.Target)
	for i, peer := range n.Peers {
		members[uint64(i+1)] = peer
	}
	create := func(_, _ uint64) statemachine.IStateMachine { return machine{} }
	return &Store{n.ID, host}, host.StartReplica(members, false, create, config.Config{
		ReplicaID: n.ID, ShardID: shard, CheckQuorum: true, PreVote: true, ElectionRTT: 10, HeartbeatRTT: 1,
	})
}

type command struct {
	Key   string
	Old   *int64 // nil: any value
	Value int64
}

// Get reads a key, after a ReadIndex request.
func (s *Store) Get(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := s.host.SyncRead(ctx, shard, key)
	if err != nil {
		return histories.Reply{}, histories.Definite(err)
	}
	return reply.(histories.Reply), nil
}

// Put writes a key.
func (s *Store) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return histories.Reply{}, s.propose(ctx, command{key, nil, value})
}

// CompareAndSwap writes a key if it has the expected value.
func (s *Store) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	return histories.Reply{}, s.propose(ctx, command{key, &expected, replacement})
}

func (s *Store) propose(ctx context.Context, c command) error {
	data, err := json.Marshal(c)
	if err != nil {
		return histories.Definite(err)
	}
	result, err := s.host.SyncPropose(ctx, s.host.GetNoOPSession(shard), data)
	switch {
	case errors.Is(err, dragonboat.ErrShardNotReady): // no log has the command
		return histories.Definite(err)
	case err == nil && result.Value == mismatch:
		return &histories.Refusal{}
	}
	return err
}

// Status returns role and term.
func (s *Store) Status() histories.Status {
	leader, term, known, err := s.host.GetLeaderID(shard)
	if err == nil && known && leader == s.id {
		return histories.Status{Term: term, Role: "leader"}
	}
	return histories.Status{}
}

// Close stops the node.
func (s *Store) Close() error {
	s.host.Close()
	return nil
}

// machine is the state machine. It does not call Node.Applied, where a paused node would wait with a lock of the
// library.
type machine map[string]int64

const mismatch = 1 // result of a command

func (m machine) Update(e statemachine.Entry) (statemachine.Result, error) {
	var c command
	if err := json.Unmarshal(e.Cmd, &c); err != nil {
		return statemachine.Result{}, err
	}
	if value, found := m[c.Key]; c.Old != nil && (!found || value != *c.Old) {
		return statemachine.Result{Value: mismatch}, nil
	}
	m[c.Key] = c.Value
	return statemachine.Result{}, nil
}

func (m machine) Lookup(key any) (any, error) {
	if value, found := m[key.(string)]; found {
		return histories.Reply{Value: histories.Int(value)}, nil
	}
	return histories.Reply{}, nil
}

func (machine) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return errors.ErrUnsupported
}

func (machine) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return errors.ErrUnsupported
}

func (machine) Close() error { return nil }
