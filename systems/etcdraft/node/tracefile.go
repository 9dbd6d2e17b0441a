package main

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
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
	Ev string

	Term, Index, From, Last, LastTerm, SnapIndex, SnapTerm uint64
	UpTo, UpToTerm, Commit, Applied, ID, Match, Next       uint64

	Hash, Vote, Candidate, To, Role, Peer string

	Granted           bool
	CandLast          *position
	Conf, Old, Logged *conf
	Voters            []string
}

// A field is a value with its name in the trace.
type field[T any] struct {
	name  string
	value T
}

// appendFields appends the fields of the event that are set, each after a comma. Package json would take a thirtieth of
// the processor time of a simulation for that, because it looks at each field by reflection.
func (e *event) appendFields(line []byte) []byte {
	for _, f := range [...]field[uint64]{
		{"t", e.Term}, {"i", e.Index}, {"from", e.From}, {"last", e.Last}, {"lastTerm", e.LastTerm},
		{"snapIdx", e.SnapIndex}, {"snapTerm", e.SnapTerm}, {"uptoIdx", e.UpTo}, {"uptoTerm", e.UpToTerm},
		{"commit", e.Commit}, {"applied", e.Applied}, {"id", e.ID}, {"match", e.Match}, {"next", e.Next},
	} {
		if f.value != 0 {
			line = strconv.AppendUint(appendName(line, f.name), f.value, 10)
		}
	}
	for _, f := range [...]field[string]{
		{"h", e.Hash}, {"vote", e.Vote}, {"cand", e.Candidate}, {"to", e.To}, {"role", e.Role}, {"peer", e.Peer},
	} {
		if f.value != "" {
			line = appendText(line, f.name, f.value)
		}
	}
	for _, f := range [...]field[*conf]{{"conf", e.Conf}, {"old", e.Old}, {"logged", e.Logged}} {
		if f.value != nil {
			line = appendValue(line, f.name, f.value)
		}
	}
	if e.Granted {
		line = appendValue(line, "granted", true)
	}
	if e.CandLast != nil {
		line = appendValue(line, "candLast", e.CandLast)
	}
	if len(e.Voters) > 0 {
		line = appendValue(line, "voters", e.Voters)
	}
	return line
}

func appendName(line []byte, name string) []byte {
	line = append(line, `,"`...)
	line = append(line, name...)
	return append(line, `":`...)
}

func appendText(line []byte, name, text string) []byte {
	line, _ = jsontext.AppendQuote(appendName(line, name), text) // It replaces invalid UTF-8 in spite of the error.
	return line
}

func appendValue(line []byte, name string, value any) []byte {
	encoded, _ := json.Marshal(value) // An event has only numbers and texts.
	return append(appendName(line, name), encoded...)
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
	line := append(t.lines.AvailableBuffer(), `{"seq":`...)
	line = strconv.AppendUint(line, t.seq, 10)
	line = strconv.AppendUint(appendName(line, "inc"), t.inc, 10)
	line = strconv.AppendInt(appendName(line, "time"), time.Now().UnixNano(), 10)
	line = appendText(line, "node", t.node)
	line = appendText(line, "ev", e.Ev)
	line = e.appendFields(line)
	t.lines.Write(append(line, "}\n"...))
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
