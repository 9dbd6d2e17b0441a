package operations

// This file checks the four session guarantees of Terry et al., "Session Guarantees for Weakly
// Consistent Replicated Data" (PDIS 1994) for registers.
//
// It is for operations that are weaker than linearizable by design, such as stale reads. It needs the
// order of versions, such as the revisions that the system returns. It takes one pass with constant time
// per operation, and keeps the newest version of each key that each session knows.
//
// Each guarantee is checked as far as one session can observe it: the versions that it read or wrote are
// compared with those that it read or wrote before. Whether all servers order a write after another one
// is not visible to a session; it is visible in the versions.

import (
	"fmt"
	"math"
)

// guarantee is one of the four guarantees.
type guarantee string

const (
	// MonotonicReads: a read returns no older version than an earlier read of the session.
	MonotonicReads guarantee = "monotonic-reads"
	// ReadYourWrites: a read returns no older version than an earlier write of the session.
	ReadYourWrites guarantee = "read-your-writes"
	// MonotonicWrites: a write creates a newer version than an earlier write of the session.
	MonotonicWrites guarantee = "monotonic-writes"
	// WritesFollowReads: a write creates a newer version than an earlier read of the session returned.
	WritesFollowReads guarantee = "writes-follow-reads"
)

// guarantees lists all of them, in the order of the paper.
var guarantees = []guarantee{ReadYourWrites, MonotonicReads, WritesFollowReads, MonotonicWrites}

// unknown is the version of an operation to ignore: an indeterminate write, or any operation with an
// unknown version.
const unknown = math.MinInt64

// sessionOp is one successful operation. The operations of one session must be in their order, and must not
// overlap. Sessions may be interleaved.
type sessionOp struct {
	Session int
	Key     string
	Write   bool  // false: a read
	Version int64 // that was read or created; newer versions are greater, and a key that was never written has the least
	// Order names the sequence of versions, if [guaranteeOptions].OneOrder applies only to the keys with the same Order.
	Order string
}

// guaranteeOptions select the order of versions and the reported violations.
type guaranteeOptions struct {
	// OneOrder: all keys share one sequence of versions, such as the revisions of a store. Then a write
	// must also be newer than what the session read and wrote of other keys. Reads are still compared by
	// key: the newest version of a key may be old.
	OneOrder bool
	Keep     int // violations of a guarantee that are explained; others are only counted; 0: 10
}

// violation is two operations of a session with versions in the wrong order.
type violation struct {
	Guarantee guarantee
	Earlier   int // the operations, by their number from 0
	Later     int
	Text      string
}

// result is the result of a check. Without violations, every session observed what it should.
type result struct {
	Violations []violation
	Counts     map[guarantee]int // violations, including those without an explanation
	Compared   map[guarantee]int // operations that were compared with an earlier one
}

// guaranteeChecker compares each operation with the earlier ones of its session. Each operation counts at most
// once for a guarantee, compared with the newest earlier version. A guaranteeChecker belongs to one goroutine.
type guaranteeChecker struct {
	options  guaranteeOptions
	sessions map[int]*session
	added    int
	found    result
}

// newGuaranteeChecker returns a guaranteeChecker without operations.
func newGuaranteeChecker(options guaranteeOptions) *guaranteeChecker {
	c := &guaranteeChecker{options: options, sessions: make(map[int]*session),
		found: result{Counts: make(map[guarantee]int), Compared: make(map[guarantee]int)}}
	if c.options.Keep <= 0 {
		c.options.Keep = 10
	}
	return c
}

// session is the state of a session.
type session struct {
	keys map[string]newest
	all  map[string]newest // of all keys, by sessionOp.Order
}

// newest has the operations with the greatest versions so far.
type newest struct{ read, write known }

// known is an operation with its number from 1; 0: none.
type known struct {
	number  int
	version int64
	key     string
}

// Result returns the result so far.
func (c *guaranteeChecker) Result() result { return c.found }

// End removes a session without further operations.
func (c *guaranteeChecker) End(session int) { delete(c.sessions, session) }

// Add compares the next operation of a session.
func (c *guaranteeChecker) Add(op sessionOp) {
	if c.added++; op.Version == unknown {
		return
	}
	s := c.sessions[op.Session]
	if s == nil {
		s = &session{keys: make(map[string]newest), all: make(map[string]newest, 1)}
		c.sessions[op.Session] = s
	}
	of, all := s.keys[op.Key], s.all[op.Order]
	if op.Write {
		before := of
		if c.options.OneOrder {
			before = all
		}
		c.compare(WritesFollowReads, before.read, &op)
		c.compare(MonotonicWrites, before.write, &op)
	} else {
		c.compare(ReadYourWrites, of.write, &op)
		c.compare(MonotonicReads, of.read, &op)
	}
	if c.options.OneOrder {
		all.add(&op, c.added)
		s.all[op.Order] = all
	}
	of.add(&op, c.added)
	s.keys[op.Key] = of
}

// add adds an operation, unless one of its kind is newer.
func (n *newest) add(op *sessionOp, number int) {
	at := &n.read
	if op.Write {
		at = &n.write
	}
	if at.number == 0 || at.version < op.Version {
		*at = known{number, op.Version, op.Key}
	}
}

// compare compares an operation with an earlier one: a read may return the same version, a write must
// create a newer one.
func (c *guaranteeChecker) compare(g guarantee, earlier known, later *sessionOp) {
	if earlier.number == 0 {
		return
	}
	c.found.Compared[g]++
	if earlier.version < later.Version || earlier.version == later.Version && !later.Write {
		return
	}
	c.found.Counts[g]++
	if c.found.Counts[g] > c.options.Keep {
		return
	}
	before := sessionOp{Key: earlier.key, Version: earlier.version, Write: g == ReadYourWrites || g == MonotonicWrites}
	c.found.Violations = append(c.found.Violations, violation{Guarantee: g, Earlier: earlier.number - 1,
		Later: c.added - 1, Text: fmt.Sprintf(
			"session %d %s, and then %s", later.Session, before.text(), later.text())})
}

func (o *sessionOp) text() string {
	if o.Write {
		return fmt.Sprintf("wrote version %d of %s", o.Version, o.Key)
	}
	return fmt.Sprintf("read version %d of %s", o.Version, o.Key)
}
