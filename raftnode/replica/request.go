package replica

import (
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/raftnode/kv"
)

// Kind is the type of a request.
type Kind uint8

const (
	// Propose: propose Command for the log.
	Propose Kind = iota
	// Read: this node answers Command, a get or a range, linearizably, without a log entry.
	Read
	// ReadStale: like Read, but from this node's current state, which may be stale.
	ReadStale
	// ReadLock: like Read, for the owner of the lock Command.Key.
	ReadLock
	// Reconfigure: apply Changes to the members. Only the leader accepts it.
	Reconfigure
	// Transfer: make the member To the leader.
	Transfer
	// TakeSnapshot: take a snapshot of this node's state now.
	TakeSnapshot
)

// Request is a client's request. A command with a session takes effect once, however often and
// wherever it is requested. A command without a session is proposed once, and can be lost.
type Request struct {
	ID      uint64 // chosen by the caller, unique among the unanswered requests
	Kind    Kind
	Command kv.Command
	Changes []Change
	To      string
	Ticks   int // until the deadline, at least 1
	Group   int // in [Groups]: the Raft group of a Transfer or a TakeSnapshot
}

// Outcome is what is known about the effect of a request.
type Outcome uint8

const (
	Done    Outcome = iota // it took effect
	Refused                // it had no effect and never will
	Unknown                // it may have taken effect, or may later
)

// Errors in a Reply. The HTTP client of package internal/systems/raftnode compares the texts of ErrMismatch
// and ErrHeld.
var (
	ErrNoLeader    = errors.New("no leader is known: try again, or another node")
	ErrNotLeader   = errors.New("this node does not lead: ask the leader")
	ErrOverloaded  = errors.New("too many requests are waiting: try again later")
	ErrTimeout     = errors.New("the request timed out")
	ErrMismatch    = errors.New("mismatch")
	ErrFenced      = errors.New("the lock is not held under that token: another may hold it by now")
	ErrHeld        = errors.New("another owner holds the lock")
	ErrNotHeld     = errors.New("this owner does not hold the lock under that token")
	ErrTooLarge    = errors.New("the value would become too large")
	ErrSuperseded  = errors.New("the session has used a later sequence: it is unknown whether this request was applied")
	ErrReused      = errors.New("the session has used the sequence for another request")
	ErrInvalid     = errors.New("invalid request")
	ErrConfChange  = errors.New("the membership change is not possible now")
	ErrNotCaughtUp = errors.New("the learner lacks too many entries to become a voter: try again later")
)

// repliesByStatus are the outcome and the error for each status of an applied command.
var repliesByStatus = [...]struct {
	outcome Outcome
	err     error
}{
	kv.Applied:    {Done, nil},
	kv.Mismatch:   {Refused, ErrMismatch},
	kv.Superseded: {Unknown, ErrSuperseded},
	kv.Reused:     {Refused, ErrReused},
	kv.Malformed:  {Refused, ErrInvalid},
	kv.Fenced:     {Refused, ErrFenced},
	kv.Held:       {Refused, ErrHeld},
	kv.NotHeld:    {Refused, ErrNotHeld},
	kv.TooLarge:   {Refused, ErrTooLarge},
}

// Reply is the reply to the request with that ID.
type Reply struct {
	ID       uint64
	Outcome  Outcome
	Err      error     // nil if the outcome is Done
	Result   kv.Result // of a Propose or a read
	Snapshot uint64    // of a TakeSnapshot: the index of the snapshot
}

// Request handles a client's request.
func (r *Replica) Request(q Request) {
	if r.failure != nil {
		return
	}
	if err := q.validate(); err != nil {
		r.reply(Reply{ID: q.ID, Outcome: Refused, Err: fmt.Errorf("%w: %w", ErrInvalid, err)})
		return
	}
	if r.waiting() >= MaxWaiting {
		r.reply(Reply{ID: q.ID, Outcome: Refused, Err: ErrOverloaded})
		return
	}
	deadline := r.now + max(q.Ticks, 1)
	switch q.Kind {
	case Propose:
		r.addWrite(q, deadline)
	case Read, ReadLock:
		r.addRead(q, deadline)
	case ReadStale:
		r.reply(Reply{ID: q.ID, Outcome: Done, Result: r.readStore(read{kind: q.Kind, command: q.Command})})
	default:
		r.addAdminRequest(q, deadline)
	}
}

func (q Request) validate() error {
	switch q.Kind {
	case Propose:
		return q.Command.Validate()
	case Read, ReadStale:
		c := q.Command
		if c.Op != kv.Get && c.Op != kv.Range || c.Session != "" || c.Fence != (kv.Fence{}) {
			return fmt.Errorf("read by %v with a session or a fence: want a plain get or range", c.Op)
		}
		return c.Validate()
	case ReadLock:
		return kv.Command{Op: kv.Get, Key: q.Command.Key}.Validate()
	}
	for _, c := range q.Changes {
		switch {
		case c.Name == "" || len(c.Name) > MaxNameBytes:
			return fmt.Errorf("member name %q: want 1 to %d bytes", c.Name, MaxNameBytes)
		case len(c.Address) > MaxAddressBytes:
			return fmt.Errorf("address of %s: want at most %d bytes", c.Name, MaxAddressBytes)
		}
	}
	return nil
}

func (r *Replica) reply(reply Reply) { r.out.Replies = append(r.out.Replies, reply) }

func (r *Replica) waiting() int {
	return len(r.writes.byNumber) + r.reads.waiting() + len(r.admin)
}
