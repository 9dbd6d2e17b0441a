package main

import (
	"encoding/json"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// bug names a planted bug. Each breaks a promise of its service after a failover, but on all nodes in the same way.
var bug = os.Getenv("BUG")

// timeout is how long a delivered message stays hidden, and how long a lease lasts, in microseconds.
const timeout = 2_000_000

// services is the state machine of a queue, a lock and a store with sessions. docs/models.md describes their models.
type services struct {
	Objects map[string]*object
}

// object has the state of one name in each of the services.
type object struct {
	// Term is the term of the last command for this name.
	Term uint64

	Messages []message `json:",omitempty"`

	// Token is the token of the last grant, which lasts until LeaseEnd.
	Token, LeaseEnd int64

	Total    int64
	Sessions map[string]*session `json:",omitempty"`
}

type message struct {
	Value, HiddenUntil int64
}

// session has the last request of a client, so that a repetition gets the same answer.
type session struct {
	Sequence, Answer int64
	IsClosed         bool
}

// Apply returns nil if it refuses a command.
func (s *services) Apply(entry *raft.Log) any {
	var c command
	if json.Unmarshal(entry.Data, &c) != nil {
		return nil
	}
	if s.Objects == nil {
		s.Objects = make(map[string]*object)
	}
	o := s.Objects[c.Name]
	if o == nil {
		o = new(object)
		s.Objects[c.Name] = o
	}
	if o.Term != entry.Term {
		o.Term = entry.Term
		o.meetNewLeader()
	}
	switch c.Action {
	case "enqueue", "dequeue", "ack", "nack":
		return o.applyToQueue(c)
	case "acquire", "renew", "release":
		return o.applyToLock(c)
	}
	return o.applyToStore(c)
}

func (o *object) applyToQueue(c command) any {
	value, _ := strconv.ParseInt(c.Value, 10, 64) // It is 0 for a dequeue.
	at := slices.IndexFunc(o.Messages, func(m message) bool { return m.Value == value })
	switch {
	case c.Action == "enqueue":
		o.Messages = append(o.Messages, message{Value: value})
	case c.Action == "dequeue":
		at = slices.IndexFunc(o.Messages, func(m message) bool { return m.HiddenUntil <= c.Time })
		if at < 0 {
			return nil
		}
		o.Messages[at].HiddenUntil = c.Time + timeout
		return o.Messages[at].Value
	case c.Action == "ack" && at >= 0:
		o.Messages = slices.Delete(o.Messages, at, at+1)
	case c.Action == "nack" && at >= 0:
		o.Messages[at].HiddenUntil = 0
	}
	return true
}

func (o *object) applyToLock(c command) any {
	token, _ := strconv.ParseInt(c.Value, 10, 64) // It is 0 for an acquire.
	isHeld := c.Time < o.LeaseEnd
	switch {
	case c.Action == "acquire" && !isHeld:
		o.Token++
		o.LeaseEnd = c.Time + timeout
	case c.Action == "renew" && isHeld && token == o.Token:
		o.LeaseEnd = c.Time + timeout
	case c.Action == "release" && isHeld && token == o.Token:
		o.LeaseEnd = 0
	default:
		return nil
	}
	return o.Token
}

func (o *object) applyToStore(c command) any {
	name, number, _ := strings.Cut(c.Value, "-")
	sequence, _ := strconv.ParseInt(number, 10, 64) // Only an add has one.
	own := o.Sessions[name]
	switch {
	case c.Action == "total":
		return o.Total
	case c.Action == "login":
		if o.Sessions == nil {
			o.Sessions = make(map[string]*session)
		}
		o.Sessions[name] = new(session)
		return true
	case own == nil || own.IsClosed || c.Action == "add" && sequence < own.Sequence:
		return nil
	case c.Action == "logout":
		own.IsClosed = true
	case sequence > own.Sequence:
		o.Total++
		own.Sequence = sequence
		own.Answer = o.Total
	}
	return own.Answer
}

// meetNewLeader has the planted bugs. A correct service does nothing when the term changes.
func (o *object) meetNewLeader() {
	const never = 1 << 60
	for i, m := range o.Messages {
		switch {
		case bug == "early-redelivery":
			o.Messages[i].HiddenUntil = 0
		case bug == "no-redelivery" && m.HiddenUntil > 0:
			o.Messages[i].HiddenUntil = never
		}
	}
	switch {
	case bug == "short-lease":
		o.LeaseEnd = 0
	case bug == "endless-lease" && o.LeaseEnd > 0:
		o.LeaseEnd = never
	case bug == "old-token" && o.LeaseEnd == 0:
		o.Token = 0
	}
	for _, own := range o.Sessions {
		switch bug {
		case "forgotten-sequence":
			own.Sequence = 0
		case "forgotten-answer":
			own.Answer = 0
		case "revived-session":
			own.IsClosed = false
		}
	}
}

// Snapshot copies the state.
func (s *services) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(s)
	return snapshot(data), err
}

// Restore replaces the state.
func (s *services) Restore(source io.ReadCloser) error {
	*s = services{}
	return json.NewDecoder(source).Decode(s)
}
