package main

import (
	"encoding/json"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

func (b *board) Snapshot() (raft.FSMSnapshot, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	saved := b.state
	saved.Tables = maps.Clone(b.Tables)
	table := b.Tables[*bugTable]
	switch *bug {
	case "omits-table":
		delete(saved.Tables, *bugTable)
	case "omits-newest":
		saved.Tables[*bugTable] = table[:max(0, len(table)-5)]
	case "omits-capacity":
		saved.Capacity = 0
	}
	saved.IsPartial = len(saved.Tables[*bugTable]) < len(table)
	data, err := json.Marshal(saved)
	return snapshot(data), err
}

func (b *board) Restore(from io.ReadCloser) error {
	const defaultCapacity = 20
	var saved state
	err := json.NewDecoder(from).Decode(&saved)
	if err != nil {
		return err
	}
	if saved.IsPartial {
		noteEffect()
	}
	if saved.Capacity == 0 {
		saved.Capacity = defaultCapacity
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.state = saved
	b.restored = time.Now()
	b.atRestore = slices.Clone(saved.Tables[*bugTable])
	return nil
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(s)
	return err
}

func (snapshot) Release() {}
