package main

import (
	"encoding/json"
	"io"
	"maps"
	"strconv"

	"github.com/hashicorp/raft"
)

// command is an entry of the log. The leader sets its time, because the clocks of the nodes differ.
type command struct {
	Action, Name, Value string
	Time                int64
}

type ticket struct {
	Title  string `json:"title"`
	Opened int64  `json:"opened"`
}

// tracker is the state machine. It needs no lock, because only one goroutine of the library uses it.
type tracker struct {
	Tickets map[string]map[string]ticket `json:"tickets"` // by project and ID
	Owners  map[string]string            `json:"owners"`  // by project
	Locks   map[string]string            `json:"locks"`   // the holder of each
}

const maxTickets = 20 // of a project

func newTracker() *tracker {
	return &tracker{make(map[string]map[string]ticket), make(map[string]string), make(map[string]string)}
}

// Apply returns nil if it refuses a command.
func (t *tracker) Apply(entry *raft.Log) any {
	var c command
	if json.Unmarshal(entry.Data, &c) != nil {
		return nil
	}
	switch {
	case c.Action == "project":
		return map[string]any{"owner": t.Owners[c.Name], "tickets": maps.Clone(t.Tickets[c.Name])}
	case c.Action == "open" && len(t.Tickets[c.Name]) < maxTickets:
		if t.Tickets[c.Name] == nil {
			t.Tickets[c.Name] = make(map[string]ticket)
		}
		t.Tickets[c.Name][strconv.FormatUint(entry.Index, 10)] = ticket{c.Value, c.Time}
	case c.Action == "close":
		delete(t.Tickets[c.Name], c.Value)
	case c.Action == "assign":
		t.Owners[c.Name] = c.Value
	case c.Action == "lock" && t.Locks[c.Name] == "":
		t.Locks[c.Name] = c.Value
	case c.Action == "unlock" && t.Locks[c.Name] == c.Value:
		delete(t.Locks, c.Name)
	default:
		return nil
	}
	return entry.Index
}

// Snapshot copies the state, because Persist runs while further entries are applied.
func (t *tracker) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(t)
	return snapshot(data), err
}

// Restore replaces the state.
func (t *tracker) Restore(source io.ReadCloser) error {
	*t = *newTracker()
	return json.NewDecoder(source).Decode(t)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(s)
	return err
}

func (snapshot) Release() {}
