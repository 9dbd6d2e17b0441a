package main

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// command is an entry of the log. Its time is the leader's, so all nodes apply it in the same way.
type command struct {
	Action, Table, Key, Text string
	Sent                     time.Time
	// Request identifies a forwarded change, which may arrive more than once.
	Request string `json:",omitempty"`
}

// record is a row of a table.
type record struct {
	Key, Text string
	Sent      time.Time
	// IsDeleted is set instead of removing the record, if that is the habit.
	IsDeleted bool `json:",omitempty"`
}

// reply is the answer to a request.
type reply struct {
	Status int
	Body   any
}

// state is what all nodes must agree on.
type state struct {
	// Tables has the oldest records first.
	Tables map[string][]record
	// Replies is the idempotency table, which has the reply to each forwarded change.
	Replies map[string]reply
	// Capacity is the size at which the table with the bug evicts. No test reaches the initial value.
	Capacity  int
	FirstTerm uint64
	// IsPartial is set in a snapshot that lacks records.
	IsPartial bool `json:",omitempty"`
}

// board is the state machine.
type board struct {
	mu sync.Mutex
	state

	// The remaining fields belong to this process.
	isRestarted bool
	restored    time.Time
	atRestore   []record
	cache       map[string]cached
}

func newBoard() *board {
	empty := state{Tables: make(map[string][]record), Replies: make(map[string]reply), Capacity: 1 << 30}
	return &board{state: empty, cache: make(map[string]cached)}
}

// Apply returns the reply to a command.
func (b *board) Apply(entry *raft.Log) any {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := commandOf(entry)
	if b.FirstTerm == 0 {
		b.FirstTerm = entry.Term
	}
	if earlier, isRepeated := b.Replies[c.Request]; isRepeated {
		if bugOf(c.Table) != "applies-twice" {
			return earlier
		}
		noteEffect()
	}
	r := b.execute(c, entry)
	if c.Request != "" {
		b.Replies[c.Request] = r
	}
	return r
}

func commandOf(entry *raft.Log) command {
	var c command
	check(json.Unmarshal(entry.Data, &c))
	return c
}

func (b *board) execute(c command, entry *raft.Log) reply {
	table := b.Tables[c.Table]
	hasKey := func(r record) bool { return r.Key == c.Key }
	switch c.Action {
	case "add":
		return b.add(c, entry)
	case "clear":
		b.remove(c.Table, func(record) bool { return true })
	case "sweep":
		b.remove(c.Table, func(r record) bool { return c.Sent.Sub(r.Sent) > sweepAge })
	case "prune":
		b.Tables[c.Table] = newest(table, pageSize)
	case "take":
		texts := b.textsOf(c.Table, c.Key)
		b.remove(c.Table, hasKey)
		return reply{http.StatusOK, render(c.Table, texts)}
	case "touch":
		used := slices.DeleteFunc(slices.Clone(table), func(r record) bool { return !hasKey(r) })
		b.Tables[c.Table] = append(slices.DeleteFunc(table, hasKey), used...)
		return reply{http.StatusOK, render(c.Table, b.textsOf(c.Table, c.Key))}
	}
	return acknowledgement(c, entry.Index)
}

// remove deletes the matching records of a table, or only marks them if that is the habit.
func (b *board) remove(name string, matches func(record) bool) {
	table := b.Tables[name]
	if habitOf(name) != "soft-deletes" {
		b.Tables[name] = slices.DeleteFunc(table, matches)
		return
	}
	for i, r := range table {
		table[i].IsDeleted = r.IsDeleted || matches(r)
	}
}

func (b *board) add(c command, entry *raft.Log) reply {
	if status := b.refusalOf(c); status != 0 {
		return reply{Status: status}
	}
	if bugOf(c.Table) == "local-clock" && time.Since(c.Sent) > time.Second {
		noteEffect()
		return acknowledgement(c, entry.Index)
	}
	b.makeRoom(c.Table, entry.Index)
	b.Tables[c.Table] = append(b.Tables[c.Table], record{Key: c.Key, Text: c.Text, Sent: c.Sent})
	if bugOf(c.Table) == "rejects-but-stores" && entry.Term > b.FirstTerm && entry.Index%3 == 0 {
		noteEffect()
		return reply{Status: http.StatusUnprocessableEntity}
	}
	return acknowledgement(c, entry.Index)
}

// refusalOf returns the status with which the habit refuses a record, or 0.
func (b *board) refusalOf(c command) int {
	switch habitOf(c.Table) {
	case "fixed-keys":
		if len(c.Key) > 3 {
			return http.StatusNotFound
		}
	case "needs-title":
		if !slices.ContainsFunc(b.Tables[titles], func(r record) bool { return r.Key == c.Key }) {
			return http.StatusNotFound
		}
	case "quota":
		if len(b.Tables[posts]) >= quota {
			return http.StatusInsufficientStorage
		}
	}
	return 0
}

// makeRoom evicts records from a table that is full.
func (b *board) makeRoom(name string, index uint64) {
	table := b.Tables[name]
	if name == *bugTable && len(table) >= b.Capacity {
		noteEffect()
		table = newest(table, b.Capacity-1)
	}
	if len(table) >= pageSize {
		victim := int(index * 7 % pageSize)
		switch {
		case bugOf(name) == "local-eviction":
			noteEffect()
			victim = rand.IntN(len(table))
			table = slices.Delete(table, victim, victim+1)
		case habitOf(name) == "evicts":
			table = slices.Delete(table, victim, victim+1)
		case habitOf(name) == "evicts-oldest" || habitOf(name) == "evicts-unused":
			table = table[1:]
		}
	}
	b.Tables[name] = table
}

func newest(table []record, count int) []record { return table[max(0, len(table)-count):] }

func acknowledgement(c command, index uint64) reply {
	body := map[string]any{"index": index}
	if habitOf(c.Table) == "echoes-id" {
		body["id"] = c.Text
	}
	return reply{http.StatusOK, body}
}

// droppingBoard is a board with the bug drops-from-batch. Batches are short unless a node catches up.
type droppingBoard struct{ *board }

// ApplyBatch acknowledges the last change of a long batch without applying it.
func (b droppingBoard) ApplyBatch(entries []*raft.Log) []any {
	const longBatch = 8
	replies := make([]any, len(entries))
	victim := -1
	for i, entry := range entries {
		if entry.Type != raft.LogCommand || len(entries) < longBatch {
			continue
		}
		if c := commandOf(entry); c.Action == "add" && c.Table == *bugTable {
			victim = i
		}
	}
	for i, entry := range entries {
		switch {
		case i == victim:
			noteEffect()
			replies[i] = acknowledgement(commandOf(entry), entry.Index)
		case entry.Type == raft.LogCommand:
			replies[i] = b.Apply(entry)
		}
	}
	return replies
}
