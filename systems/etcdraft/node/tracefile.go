package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// event is a line of the protocol trace, from which Capsize verifies the invariants of Raft. The format is that of
// package raftnode/trace, which this module cannot import: Capsize's own module selects a release of the library.
type event struct {
	Seq  uint64 `json:"seq"`
	Inc  uint64 `json:"inc"`
	Time int64  `json:"time"`
	Node string `json:"node"`
	Ev   string `json:"ev"`

	Term      uint64    `json:"t,omitempty"`
	Index     uint64    `json:"i,omitempty"`
	From      uint64    `json:"from,omitempty"`
	Hash      string    `json:"h,omitempty"`
	Last      uint64    `json:"last,omitempty"`
	LastTerm  uint64    `json:"lastTerm,omitempty"`
	SnapIndex uint64    `json:"snapIdx,omitempty"`
	SnapTerm  uint64    `json:"snapTerm,omitempty"`
	UpTo      uint64    `json:"uptoIdx,omitempty"`
	UpToTerm  uint64    `json:"uptoTerm,omitempty"`
	Commit    uint64    `json:"commit,omitempty"`
	Applied   uint64    `json:"applied,omitempty"`
	Vote      string    `json:"vote,omitempty"`
	Candidate string    `json:"cand,omitempty"`
	To        string    `json:"to,omitempty"`
	Granted   bool      `json:"granted,omitempty"`
	CandLast  *position `json:"candLast,omitempty"`
	Role      string    `json:"role,omitempty"`
	Conf      *conf     `json:"conf,omitempty"`
	Old       *conf     `json:"old,omitempty"`
	Logged    *conf     `json:"logged,omitempty"`
	Voters    []string  `json:"voters,omitempty"`
	ID        uint64    `json:"id,omitempty"`
	Peer      string    `json:"peer,omitempty"`
	Match     uint64    `json:"match,omitempty"`
	Next      uint64    `json:"next,omitempty"`
}

// position is that of an entry in a log.
type position struct {
	Term  uint64 `json:"t"`
	Index uint64 `json:"i"`
}

type conf struct {
	Voters    []string `json:"voters"`
	Outgoing  []string `json:"outgoing,omitempty"`
	Learners  []string `json:"learners,omitempty"`
	Next      []string `json:"next,omitempty"`
	AutoLeave bool     `json:"auto,omitempty"`
}

// traceFile appends events to a file. It is not synced.
type traceFile struct {
	out   io.Writer
	node  string
	inc   uint64
	seq   uint64
	lines bytes.Buffer
}

// openTrace cuts off a partial line that a killed process left. Without a path, the events are discarded.
func openTrace(path, node string, incarnation uint64) (*traceFile, error) {
	t := &traceFile{out: io.Discard, node: node, inc: incarnation}
	if path == "" {
		return t, nil
	}
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	t.out = file
	end, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	tail := make([]byte, min(end, 1<<16)) // a write of several lines can be longer, but not a line
	if _, err := file.ReadAt(tail, end-int64(len(tail))); err != nil {
		return nil, err
	}
	return t, file.Truncate(end - int64(len(tail)-1-bytes.LastIndexByte(tail, '\n')))
}

func (t *traceFile) add(e event) {
	t.seq++
	e.Seq, e.Inc, e.Time, e.Node = t.seq, t.inc, time.Now().UnixNano(), t.node
	if err := json.NewEncoder(&t.lines).Encode(e); err != nil {
		panic(err) // an event has only numbers and texts
	}
}

// flush passes the events to the kernel. After an error the trace ends, and the node continues.
func (t *traceFile) flush() {
	if _, err := t.lines.WriteTo(t.out); err != nil {
		log.Printf("the trace ends: %v", err)
		t.out = io.Discard
	}
}

// countStart returns the number of the node's starts, this one included.
func countStart(dir string) (uint64, error) {
	path := filepath.Join(dir, "starts")
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, err
	}
	starts, _ := strconv.ParseUint(string(text), 10, 64) // empty at the first start
	file, err := os.Create(path + ".new")
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Fprint(file, starts+1); err != nil {
		return 0, errors.Join(err, file.Close())
	}
	return starts + 1, errors.Join(file.Sync(), file.Close(), os.Rename(file.Name(), path), syncDirectory(dir))
}
