// Command hashicorp runs the shelf on hashicorp/raft.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/capsize-raft/capsize/ci/pairs/machines/shelf"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

func main() {
	flag.Parse()
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(fmt.Sprint("n", *shelf.ID))
	config.LogLevel = "info"
	config.NoSnapshotRestoreOnStart = shelf.Has("disk")
	store := shelf.Must(boltdb.NewBoltStore("data/log"))
	snapshots := shelf.Must(raft.NewFileSnapshotStore("data", 2, os.Stderr))
	transport := shelf.Must(raft.NewTCPTransport(flag.Arg(int(*shelf.ID-1)), nil, 2, time.Second, os.Stderr))
	if !shelf.Must(raft.HasExistingState(store, store, snapshots)) {
		var members raft.Configuration
		for i, address := range flag.Args() {
			member := raft.Server{ID: raft.ServerID(fmt.Sprint("n", i+1)), Address: raft.ServerAddress(address)}
			members.Servers = append(members.Servers, member)
		}
		shelf.Check(raft.BootstrapCluster(config, store, store, snapshots, transport, members))
	}
	s, stored := shelf.Open(string(config.LocalID))
	if all := shelf.Must(snapshots.List()); len(all) > 0 && all[0].Index > stored {
		config.NoSnapshotRestoreOnStart = false // the node was killed before it had loaded the leader's snapshot
	}
	var fsm raft.FSM = machine{s}
	if shelf.Has("batches") {
		fsm = batchMachine{machine{s}}
	}
	node := shelf.Must(raft.NewRaft(config, fsm, logStore{store}, store, snapshots, transport))
	status := func() shelf.Status {
		term := node.CurrentTerm()
		return shelf.Status{Term: term, Leads: node.State() == raft.Leader && node.CurrentTerm() == term}
	}
	s.Serve(status, func(command []byte) error { return node.Apply(command, time.Second).Error() })
}

type logStore struct{ raft.LogStore }

func (l logStore) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	entry.Data = shelf.Stored(entry.Data)
	return err
}

type machine struct{ shelf *shelf.Shelf }

func (m machine) Apply(entry *raft.Log) any {
	return m.shelf.Apply(shelf.Entry{Index: entry.Index, Data: entry.Data})[0]
}

func (m machine) Snapshot() (raft.FSMSnapshot, error) { return snapshot(m.shelf.Snapshot()), nil }
func (m machine) Restore(from io.ReadCloser) error    { return m.shelf.Load(from) }

type batchMachine struct{ machine }

func (m batchMachine) ApplyBatch(logs []*raft.Log) (results []any) {
	var entries []shelf.Entry
	for _, entry := range logs {
		entries = append(entries, shelf.Entry{Index: entry.Index, Data: entry.Data})
	}
	for _, result := range m.shelf.Apply(entries...) {
		results = append(results, result)
	}
	return results
}

type snapshot func(io.Writer) error

func (write snapshot) Persist(sink raft.SnapshotSink) error { return write(sink) }
func (snapshot) Release()                                   {}
