package raft

import (
	"errors"
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/run/checks/machines"
)

// capsizeWrap returns the configuration and the state machine of a test that compares state machines.
func capsizeWrap(conf *Config, fsm FSM, snaps SnapshotStore) (*Config, FSM) {
	// A program with such settings has turned snapshots off, so its functions for them need not work.
	_, discards := snaps.(*DiscardSnapshotStore)
	takesSnapshots := !discards && conf.SnapshotThreshold < 1<<30 && conf.SnapshotInterval < 30*24*time.Hour
	wrapped := &capsizeFSM{FSM: fsm}
	var save func(io.Writer) error
	switch snaps.(type) {
	case *FileSnapshotStore, *InmemSnapshotStore: // another store may depend on getting every snapshot
		if takesSnapshots {
			save = wrapped.save
			wrapped.watchesSnapshots = true
		}
	}
	functions := machines.Functions{Apply: "Apply", Snapshot: "Snapshot", Persist: "Persist", Restore: "Restore"}
	batching, batches := fsm.(BatchingFSM)
	if batches {
		functions.Apply = "ApplyBatch"
	}
	wrapped.machine = machines.New(fsm, 0, functions, save)
	if wrapped.machine == nil {
		return conf, fsm
	}
	lowered := *conf
	if takesSnapshots {
		lowered.SnapshotThreshold, lowered.TrailingLogs = machines.Lower(conf.SnapshotThreshold, conf.TrailingLogs)
		if lowered.SnapshotInterval > time.Second/2 {
			lowered.SnapshotInterval = time.Second / 2
		}
	}
	store, stores := fsm.(capsizeStore)
	switch {
	case batches && stores:
		return &lowered, struct {
			capsizeBatches
			capsizeStore
		}{capsizeBatches{wrapped, batching}, store}
	case batches:
		return &lowered, capsizeBatches{wrapped, batching}
	case stores:
		return &lowered, struct {
			*capsizeFSM
			capsizeStore
		}{wrapped, store}
	}
	return &lowered, wrapped
}

func capsizeIsStarting() bool { return machines.IsStarting() }

// capsizeStore is what a ConfigurationStore has besides an FSM.
type capsizeStore interface {
	StoreConfiguration(index uint64, configuration Configuration)
}

type capsizeFSM struct {
	FSM
	machine          *machines.Machine
	watchesSnapshots bool
}

func (f *capsizeFSM) Apply(entry *Log) interface{} {
	f.announce(entry)
	result := f.FSM.Apply(entry)
	f.machine.Applied(result)
	return result
}

// announce leaves out the data of a configuration, because each node may have bootstrapped with its own order of the
// members.
func (f *capsizeFSM) announce(entry *Log) {
	var command []byte
	if entry.Type == LogCommand {
		command = entry.Data
	}
	f.machine.WillApply(entry.Index, command)
}

func (f *capsizeFSM) save(to io.Writer) error {
	snapshot, err := f.FSM.Snapshot()
	if err != nil || snapshot == nil {
		return errors.New("there is no snapshot")
	}
	defer snapshot.Release()
	return snapshot.Persist(capsizeSink{new(DiscardSnapshotSink), to})
}

func (f *capsizeFSM) Snapshot() (FSMSnapshot, error) {
	if !f.watchesSnapshots {
		return f.FSM.Snapshot()
	}
	watched := f.machine.Snapshot()
	snapshot, err := f.FSM.Snapshot()
	if err != nil || snapshot == nil {
		watched.Release()
		return snapshot, err
	}
	return capsizeSnapshot{snapshot, watched}, nil
}

func (f *capsizeFSM) Restore(source io.ReadCloser) error {
	if !f.watchesSnapshots {
		f.machine.RestoresUnseen()
		return f.FSM.Restore(source)
	}
	return f.machine.Restore(source, func(copying io.Reader) error {
		return f.FSM.Restore(io.NopCloser(copying)) // the library closes the source too
	})
}

type capsizeBatches struct {
	*capsizeFSM
	batching BatchingFSM
}

func (b capsizeBatches) ApplyBatch(entries []*Log) (all []interface{}) {
	for len(entries) > 0 {
		size := machines.BatchSize(len(entries), func(i int) uint64 { return entries[i].Index })
		for _, entry := range entries[:size] {
			b.announce(entry)
		}
		results := b.batching.ApplyBatch(entries[:size:size])
		for i := 0; i < size && len(results) == size; i++ {
			b.machine.Applied(results[i])
		}
		all = append(all, results...)
		entries = entries[size:]
	}
	return all
}

type capsizeSnapshot struct {
	snapshot FSMSnapshot
	watched  *machines.Snapshot
}

func (s capsizeSnapshot) Persist(sink SnapshotSink) error {
	return s.watched.Persist(func(copied io.Writer) error { return s.snapshot.Persist(capsizeSink{sink, copied}) })
}

func (s capsizeSnapshot) Release() {
	s.snapshot.Release()
	s.watched.Release()
}

// capsizeSink copies what is written.
type capsizeSink struct {
	SnapshotSink
	copied io.Writer
}

func (s capsizeSink) Write(data []byte) (int, error) {
	return io.MultiWriter(s.SnapshotSink, s.copied).Write(data)
}
