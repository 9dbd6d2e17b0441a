package main

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

// machine adapts the store to the library's interface of a state machine.
type machine struct {
	*store.Store
	stalls  *store.Stalls
	members atomic.Pointer[store.Members] // nil before the first entry with members is applied

	taken, restored repetitions
}

// Apply applies an entry.
func (m *machine) Apply(l *raft.Log) any {
	m.stalls.Wait()
	return m.Store.Apply(l.Index, l.Data)
}

// batchingMachine gets several entries at once, among them those with members.
type batchingMachine struct{ *machine }

// ApplyBatch applies entries.
func (m batchingMachine) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	for i, l := range logs {
		switch l.Type {
		case raft.LogCommand:
			results[i] = m.Apply(l)
		case raft.LogConfiguration:
			m.StoreConfiguration(l.Index, decodeConfiguration(l.Data))
		default: // the library's documentation reserves the right to pass other types
		}
	}
	return results
}

// StoreConfiguration applies an entry with the members of the cluster.
func (m *machine) StoreConfiguration(index uint64, c raft.Configuration) {
	m.members.Store(membersOf(index, c))
}

func membersOf(index uint64, c raft.Configuration) *store.Members {
	members := &store.Members{At: index}
	for _, server := range c.Servers {
		members.Members = append(members.Members, store.Member{ID: numberOf(server.ID), Voter: server.Suffrage == raft.Voter})
	}
	return members
}

// Snapshot copies the store.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	data, err := m.Store.Snapshot()
	applied := m.Applied()
	return snapshot{machine: m, data: data, applied: applied, pause: m.taken.pauseFor(applied)}, err
}

// Restore replaces the store by a snapshot.
func (m *machine) Restore(r io.ReadCloser) error {
	defer func() { _ = r.Close() }() // read to its end
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	err = m.Store.Restore(data)
	time.Sleep(m.restored.pauseFor(m.Applied()))
	return err
}

type snapshot struct {
	machine *machine
	data    []byte
	applied uint64        // the index of its last command
	pause   time.Duration // see repetitions
}

// Persist writes a snapshot.
func (s snapshot) Persist(sink raft.SnapshotSink) error {
	s.machine.stalls.Wait()
	if _, err := sink.Write(s.data); err != nil {
		_ = sink.Cancel() // the first error is returned
		return err
	}
	return sink.Close()
}

// Release has nothing to free, because a snapshot is a copy. It delays the next one while that would be the same.
func (s snapshot) Release() { s.machine.awaitCommand(s.applied, s.pause) }
