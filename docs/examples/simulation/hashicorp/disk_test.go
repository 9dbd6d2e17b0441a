package store

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"log/slog"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/capsize-raft/capsize/raftnode/wal"
	"github.com/capsize-raft/capsize/simulation"
)

// disk is a log store and a stable store on a disk in virtual time: a power failure takes what was not synced. Each
// change is a record of a write-ahead log, from which the next process builds the store again.
type disk struct {
	*raft.InmemStore
	snapshots *raft.InmemSnapshotStore
	node      *simulation.Node
	wal       *wal.WAL
	turn      chan struct{} // guards wal; a mutex whose owner is paused would stop the virtual time
}

// A record of the write-ahead log has a kind, four numbers and data.
const (
	entryRecord  = iota // index, term, type, length of the command; command and extensions
	deleteRecord        // first and last index
	valueRecord         // length of the key; key and value
	numberRecord        // the number; key
)

type numbers [4]uint64

func openDisk(n *simulation.Node) (*disk, error) {
	d := &disk{InmemStore: raft.NewInmemStore(), snapshots: raft.NewInmemSnapshotStore(), node: n}
	d.turn = make(chan struct{}, 1)
	var err error
	options := wal.Options{FS: n.Disk, Dir: "raft", Identity: wal.Identity{Node: n.ID}, AllocateBytes: 4 << 10}
	d.wal, _, err = wal.Open(options, d.replay)
	return d, err
}

func (d *disk) replay(_ uint64, record []byte) error {
	var n numbers
	kind, data := record[0], record[1:]
	for i := range n {
		var size int
		n[i], size = binary.Uvarint(data)
		data = data[size:]
	}
	data = bytes.Clone(data)
	switch kind {
	case entryRecord:
		return d.InmemStore.StoreLog(&raft.Log{
			Index: n[0], Term: n[1], Type: raft.LogType(n[2]), Data: data[:n[3]], Extensions: data[n[3]:],
		})
	case deleteRecord:
		return d.InmemStore.DeleteRange(n[0], n[1])
	case valueRecord:
		return d.InmemStore.Set(data[:n[0]], data[n[0]:])
	default:
		return d.InmemStore.SetUint64(data, n[0])
	}
}

func record(kind byte, n numbers, data, more []byte) []byte {
	r := append(make([]byte, 0, 16+len(data)+len(more)), kind)
	for _, number := range n {
		r = binary.AppendUvarint(r, number)
	}
	return append(append(r, data...), more...)
}

// change makes records durable, and then changes the store.
func (d *disk) change(records ...[]byte) (err error) {
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	for _, r := range records {
		err = errors.Join(err, d.wal.Append(r))
	}
	if err = errors.Join(err, d.wal.Sync()); err != nil {
		return err
	}
	for _, r := range records {
		err = errors.Join(err, d.replay(0, r))
	}
	return err
}

func (d *disk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d *disk) StoreLogs(logs []*raft.Log) error {
	var records [][]byte
	for _, l := range logs {
		d.node.Logged(l.Index, l.Term, append([]byte(l.Type.String()+" "), l.Data...))
		n := numbers{l.Index, l.Term, uint64(l.Type), uint64(len(l.Data))}
		records = append(records, record(entryRecord, n, l.Data, l.Extensions))
	}
	return d.change(records...)
}

func (d *disk) DeleteRange(from, to uint64) error {
	return d.change(record(deleteRecord, numbers{from, to}, nil, nil))
}

func (d *disk) Set(key, value []byte) error {
	return d.change(record(valueRecord, numbers{uint64(len(key))}, key, value))
}

func (d *disk) SetUint64(key []byte, n uint64) error {
	return d.change(record(numberRecord, numbers{n}, key, nil))
}

// logger gives the node's log to the simulation.
type logger struct {
	hclog.Logger
	node *simulation.Node
}

func (l logger) log(level slog.Level, text string, args []any) {
	l.node.Logger.Log(context.Background(), level, text, args...)
}
func (l logger) Debug(text string, args ...any) { l.log(slog.LevelDebug, text, args) }
func (l logger) Info(text string, args ...any)  { l.log(slog.LevelInfo, text, args) }
func (l logger) Warn(text string, args ...any)  { l.log(slog.LevelWarn, text, args) }
func (l logger) Error(text string, args ...any) { l.log(slog.LevelError, text, args) }
func (l logger) With(...any) hclog.Logger       { return l }
func (l logger) Named(string) hclog.Logger      { return l }
