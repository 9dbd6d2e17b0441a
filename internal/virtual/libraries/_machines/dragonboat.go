package rsm

import (
	"io"

	"github.com/capsize-raft/capsize/internal/run/checks/machines"

	sm "LIBRARY/statemachine"
)

// CapsizeLower returns SnapshotEntries and CompactionOverhead for a test. Snapshots that are turned off stay so.
func CapsizeLower(between, kept uint64) (uint64, uint64) {
	if between == 0 {
		return between, kept
	}
	return machines.Lower(between, kept)
}

// capsizeWrap returns the state machine of a test that compares state machines.
func capsizeWrap(inner IStateMachine, group uint64, takesSnapshots bool, done <-chan struct{}) IStateMachine {
	functions := machines.Functions{
		Apply: "Update", Snapshot: "PrepareSnapshot", Persist: "SaveSnapshot", Restore: "RecoverFromSnapshot",
	}
	var application interface{}
	switch adapter := inner.(type) {
	case *InMemStateMachine:
		application = adapter.sm
		functions.Snapshot = functions.Persist
	case *ConcurrentStateMachine:
		application = adapter.sm
	case *OnDiskStateMachine:
		application = adapter.sm
	}
	save := func(to io.Writer) (err error) {
		var prepared interface{}
		if inner.Concurrent() {
			prepared, err = inner.Prepare()
		}
		if err != nil {
			return err
		}
		files := NewFileCollection()
		err = inner.Save(prepared, to, files, done)
		if files.Size() > 0 {
			machines.NoteExternalFiles()
		}
		return err
	}
	if !takesSnapshots {
		save = nil
	}
	machine := machines.New(application, group+1, functions, save)
	if machine == nil {
		return inner
	}
	return &capsizeMachine{inner, machine}
}

type capsizeMachine struct {
	IStateMachine
	machine *machines.Machine
}

func (m *capsizeMachine) Update(entries []sm.Entry) (all []sm.Entry, err error) {
	for len(entries) > 0 {
		size := machines.BatchSize(len(entries), func(i int) uint64 { return entries[i].Index })
		for _, e := range entries[:size] {
			m.machine.WillApply(e.Index, e.Cmd)
		}
		results, err := m.IStateMachine.Update(entries[:size:size])
		if err != nil {
			return nil, err
		}
		for i := 0; i < size && i < len(results); i++ {
			m.machine.Applied(results[i].Result)
		}
		all = append(all, results...)
		entries = entries[size:]
	}
	return all, nil
}

type capsizePrepared struct {
	prepared interface{}
	watched  *machines.Snapshot
}

func (m *capsizeMachine) Prepare() (interface{}, error) {
	watched := m.machine.Snapshot()
	prepared, err := m.IStateMachine.Prepare()
	if err != nil {
		watched.Release()
	}
	return capsizePrepared{prepared, watched}, err
}

// capsizeDiscard releases a snapshot that is prepared but never saved, as v3.3.0 does for a store on disk.
func capsizeDiscard(prepared interface{}) {
	if p, isWatched := prepared.(capsizePrepared); isWatched {
		p.watched.Release()
	}
}

func (m *capsizeMachine) Save(
	prepared interface{}, to io.Writer, files sm.ISnapshotFileCollection, done <-chan struct{},
) error {
	p, isConcurrent := prepared.(capsizePrepared)
	if !isConcurrent {
		return m.IStateMachine.Save(prepared, to, files, done)
	}
	defer p.watched.Release()
	return p.watched.Persist(func(copied io.Writer) error {
		return m.IStateMachine.Save(p.prepared, io.MultiWriter(to, copied), files, done)
	})
}

func (m *capsizeMachine) Recover(source io.Reader, files []sm.SnapshotFile, done <-chan struct{}) error {
	return m.machine.Restore(source, func(copying io.Reader) error {
		return m.IStateMachine.Recover(copying, files, done)
	})
}
