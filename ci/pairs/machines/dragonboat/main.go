// Command dragonboat runs the shelf on dragonboat.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"time"

	"github.com/capsize-raft/capsize/ci/pairs/machines/shelf"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

const shard = 1

func main() {
	flag.Parse()
	members := make(map[uint64]string)
	for i, address := range flag.Args() {
		members[uint64(i+1)] = address
	}
	expert := config.ExpertConfig{
		LogDB:  config.GetTinyMemLogDBConfig(),
		Engine: config.EngineConfig{ExecShards: 1, CommitShards: 1, ApplyShards: 1, SnapshotShards: 2, CloseShards: 1},
	}
	expert.LogDB.Shards = 1
	if shelf.Has("bug-log-store") {
		expert.LogDBFactory = logFactory{tan.Factory}
	}
	host := shelf.Must(dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: "data/raft", RTTMillisecond: 100, RaftAddress: members[*shelf.ID], Expert: expert,
	}))
	replica := config.Config{
		ShardID: shard, ReplicaID: *shelf.ID, ElectionRTT: 10, HeartbeatRTT: 1, CheckQuorum: true,
		SnapshotEntries: 5000, CompactionOverhead: 500,
	}
	s, stored := shelf.Open(fmt.Sprint("n", *shelf.ID))
	if shelf.Has("disk") {
		create := func(_, _ uint64) sm.IOnDiskStateMachine { return diskMachine{machine{s}, stored} }
		shelf.Check(host.StartOnDiskReplica(members, false, create, replica))
	} else {
		create := func(_, _ uint64) sm.IConcurrentStateMachine { return machine{s} }
		shelf.Check(host.StartConcurrentReplica(members, false, create, replica))
	}
	status := func() shelf.Status {
		leader, term, _, err := host.GetLeaderID(shard)
		return shelf.Status{Term: term, Leads: err == nil && leader == *shelf.ID}
	}
	s.Serve(status, func(command []byte) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_, err := host.SyncPropose(ctx, host.GetNoOPSession(shard), command)
		return err
	})
}

type logFactory struct{ config.LogDBFactory }

func (f logFactory) Create(
	c config.NodeHostConfig, busy config.LogDBCallback, dirs, wals []string,
) (raftio.ILogDB, error) {
	db, err := f.LogDBFactory.Create(c, busy, dirs, wals)
	return logStore{db}, err
}

type logStore struct{ raftio.ILogDB }

func (l logStore) IterateEntries(
	entries []raftpb.Entry, size, shard, replica, low, high, maxSize uint64,
) ([]raftpb.Entry, uint64, error) {
	entries, size, err := l.ILogDB.IterateEntries(entries, size, shard, replica, low, high, maxSize)
	for i := range entries {
		entries[i].Cmd = shelf.Stored(entries[i].Cmd)
	}
	return entries, size, err
}

type machine struct{ shelf *shelf.Shelf }

func (m machine) Update(entries []sm.Entry) ([]sm.Entry, error) {
	var batch []shelf.Entry
	for _, entry := range entries {
		batch = append(batch, shelf.Entry{Index: entry.Index, Data: entry.Cmd})
	}
	for i, result := range m.shelf.Apply(batch...) {
		entries[i].Result.Data = shelf.Must(json.Marshal(result))
	}
	return entries, nil
}

func (machine) Lookup(any) (any, error)         { return nil, errors.ErrUnsupported }
func (machine) Close() error                    { return nil }
func (m machine) PrepareSnapshot() (any, error) { return m.shelf.Snapshot(), nil }

func (machine) SaveSnapshot(write any, to io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return write.(func(io.Writer) error)(to)
}

func (m machine) RecoverFromSnapshot(from io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	return m.shelf.Load(from)
}

type diskMachine struct {
	machine
	stored uint64
}

func (m diskMachine) Open(<-chan struct{}) (uint64, error) { return m.stored, nil }
func (diskMachine) Sync() error                            { return nil }

func (m diskMachine) SaveSnapshot(write any, to io.Writer, done <-chan struct{}) error {
	return m.machine.SaveSnapshot(write, to, nil, done)
}

func (m diskMachine) RecoverFromSnapshot(from io.Reader, _ <-chan struct{}) error {
	return m.shelf.Load(from)
}
