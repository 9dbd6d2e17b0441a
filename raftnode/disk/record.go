package disk

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// The first byte of a record in the log is its type:
//
//	boot      incarnation
//	head      incarnation | term, vote, commit | index and term of the snapshot, or zeros
//	write     flags 1 | term, vote, commit (if flagged) | index and term of a snapshot that
//	          replaced the log (if flagged) | number of entries | each: length, entry
//	snapshot  index and term of a snapshot of this node's state machine
//	groups    the number of Raft groups, if there are several; the first record of each segment
//	of group  a group other than 0 | a head, write or snapshot of that group
//
// Numbers are varints, and entries are encoded by package raft. One write is one record, or several
// if it is large: then the last one contains the hard state, which is therefore never durable without
// the entries that it refers to.
const (
	recordBoot     = 1
	recordWrite    = 2
	recordSnapshot = 3
	recordHead     = 4
	recordGroups   = 5
	recordOfGroup  = 6

	flagHardState = 1
	flagInstalled = 2
	// maxRecordBytes is the size at which a write is split. It limits how much is read at once.
	maxRecordBytes = 4 << 20
)

// position is the last index that a snapshot contains, and its term; zero for none.
type position struct{ index, term uint64 }

// write is the content of a write record.
type write struct {
	hard      raft.HardState // zero if unchanged
	installed position       // if not zero, that snapshot replaced the log before the entries were appended
	entries   []raft.Entry
}

// encodeWrite encodes a write as records and passes each to emit; buf is scratch space.
func encodeWrite(buf *[]byte, w write, emit func(record []byte) error) error {
	entries := w.entries
	for {
		n, size := 0, 0
		// A write that replaces the log is never split: it must not be durable without its hard
		// state.
		for n < len(entries) && (n == 0 || size+len(entries[n].Data) < maxRecordBytes || w.installed != position{}) {
			size += len(entries[n].Data) + 32
			n++
		}
		last := n == len(entries)
		part := write{entries: entries[:n]}
		if last {
			part.hard, part.installed = w.hard, w.installed
		}
		if n == 0 && part.hard == (raft.HardState{}) && part.installed == (position{}) {
			return nil // the write only has messages that wait for it
		}
		*buf = appendWrite((*buf)[:0], part)
		if err := emit(*buf); err != nil {
			return err
		}
		if last {
			return nil
		}
		entries = entries[n:]
	}
}

func appendWrite(b []byte, w write) []byte {
	b = append(b, recordWrite, 0)
	flags := len(b) - 1
	if w.hard != (raft.HardState{}) {
		b[flags] |= flagHardState
		b = appendHardState(b, w.hard)
	}
	if w.installed != (position{}) {
		b[flags] |= flagInstalled
		b = appendPosition(b, w.installed)
	}
	b = binary.AppendUvarint(b, uint64(len(w.entries)))
	var scratch [128]byte
	for _, e := range w.entries {
		encoded := raft.EncodeEntry(scratch[:0], e)
		b = binary.AppendUvarint(b, uint64(len(encoded)))
		b = append(b, encoded...)
	}
	return b
}

func appendHardState(b []byte, h raft.HardState) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, h.Term), h.Vote), h.Commit)
}

func appendPosition(b []byte, p position) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, p.index), p.term)
}

var errRecord = errors.New("malformed record")

func readHardState(in *varint.Reader) raft.HardState {
	return raft.HardState{Term: in.Next(), Vote: in.Next(), Commit: in.Next()}
}

func readPosition(in *varint.Reader) position { return position{in.Next(), in.Next()} }

// end returns an error unless everything was valid and read.
func end(in *varint.Reader) error {
	if !in.Complete() {
		return errRecord
	}
	return nil
}

// decodeWrite decodes a write record. The entries do not alias the record.
func decodeWrite(record []byte) (w write, err error) {
	if len(record) < 2 || record[1]&^(flagHardState|flagInstalled) != 0 {
		return write{}, errRecord
	}
	in := varint.NewReader(record[2:])
	if record[1]&flagHardState != 0 {
		w.hard = readHardState(in)
	}
	if record[1]&flagInstalled != 0 {
		w.installed = readPosition(in)
	}
	count := in.Next()
	w.entries = make([]raft.Entry, 0, min(count, 1024))
	for range count {
		encoded := in.Bytes(len(record))
		if in.Bad() {
			return write{}, errRecord
		}
		e, err := raft.DecodeEntry(encoded)
		if err != nil {
			return write{}, fmt.Errorf("%w: %w", errRecord, err)
		}
		if n := len(w.entries); n > 0 && e.Index != w.entries[n-1].Index+1 {
			return write{}, fmt.Errorf("%w: entry %d after %d", errRecord, e.Index, w.entries[n-1].Index)
		}
		w.entries = append(w.entries, e)
	}
	return w, end(in)
}
