package main

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/lni/dragonboat/v4/statemachine"
)

// machine adapts the store to the library's interface of a state machine.
type machine struct {
	store  *store.Store
	stalls *store.Stalls
}

// Update applies an entry.
func (m machine) Update(e statemachine.Entry) (statemachine.Result, error) {
	m.stalls.Wait()
	data, err := json.Marshal(m.store.Apply(e.Index, e.Cmd))
	return statemachine.Result{Data: data}, err
}

// Lookup reads a key.
func (m machine) Lookup(key any) (any, error) {
	name, ok := key.(string)
	if !ok {
		return nil, fmt.Errorf("look up %v: want a string", key)
	}
	return m.store.Get(name), nil
}

// SaveSnapshot writes the whole content of the store.
func (m machine) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	data, err := m.store.Snapshot()
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// RecoverFromSnapshot replaces the whole content of the store.
func (m machine) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return m.store.Restore(data)
}

// Close does nothing: the store ends with the process.
func (machine) Close() error { return nil }

// concurrentMachine applies entries while a snapshot is being saved.
type concurrentMachine struct{ machine }

// Update applies entries.
func (m concurrentMachine) Update(entries []statemachine.Entry) (_ []statemachine.Entry, err error) {
	for i, e := range entries {
		entries[i].Result, err = m.machine.Update(e)
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// PrepareSnapshot copies the store.
func (m concurrentMachine) PrepareSnapshot() (any, error) { return m.store.Snapshot() }

// SaveSnapshot writes a copy that PrepareSnapshot has made.
func (m concurrentMachine) SaveSnapshot(
	copied any, w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{},
) error {
	m.stalls.Wait()
	_, err := w.Write(copied.([]byte))
	return err
}
