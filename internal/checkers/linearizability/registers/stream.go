package registers

import (
	"fmt"
	"math"
)

// Stream decides a register's history while it grows. Pass it the events in their order: Read,
// StaleRead, Write and Swap start an operation and return its handle, and exactly one of Done, Found,
// Refused, Failed and Crashed ends it. Of events at the same time, pass the starts first: then equal
// times mean concurrent operations.
//
// The first event after which the history has no legal order returns an alarm, and so does every end
// after it; no earlier event does. There are two exceptions, which [Stream.Open] counts: a refused swap
// that does not report what it found is only compared with a value that was current during the whole
// operation, and a stale read of a value that is unknown (or discarded) is not checked. [Check] is
// stronger there, with the whole history.
//
// Values must be unique. A value that is written again while it is known ends the check
// ([Stream.Ambiguous]); a repetition after it was discarded is not detected.
//
// The memory is bounded by the number of operations that overlap the longest one in flight, and of
// indeterminate writes and swaps whose value was never observed. It does not grow with the history. An
// operation that hangs prevents discarding: end it with Crashed in time.
type Stream struct {
	now     int64
	flights flights
	index   values
	values  pool[valueState]
	chains  pool[chain]
	// active has the zones of the chains with a completed operation, by f.
	active []span
	// discarded has the two discarded chains with the greatest s, to name them in an alarm. After
	// patience ends of operations, the stream discards again.
	discarded         [2]mark
	endings, patience int
	visits            int // of active zones: what an event costs beyond a constant

	path      []int32
	alarm     *Alarm
	ambiguous bool
	repeated  int64
	open      int
	err       error
}

// Alarm reports that the history has no legal order from this event on.
type Alarm struct {
	Reason Reason
	// Handle identifies the operation whose end completed the violation.
	Handle Handle
	// Values are the values of the violation. The operations on them, and on the values that swaps
	// connect with them, are a violation by themselves.
	Values []int64
}

// valueState is a value that may still matter.
type valueState struct {
	value    int64
	call     int64 // of its write or swap
	expected int64 // by its swap
	swap     bool
	onPath   bool
	chain    int32 // its chain once it certainly was current, or none
	next     int32 // the value whose swap replaced it, or none
	first    int64 // the first end of an operation on it: its write or a read of it
	replaced int64 // the first end of an operation on a later value of its chain
	denied   int64 // the first refusal of a swap that expected it and was called after first
}

// chain is a sequence of values that swaps connect. Its zone is active[at].
type chain struct {
	head, tail int32
	current    int32 // the first value without a known replacement
	at         int32
}

// span is the zone of an active chain: f and s as in [zone]. before is at least the s of each span in
// front of it.
type span struct {
	f, s   int64
	before int64
	chain  int32
}

// mark is the s of the zone of a chain, and one of its values.
type mark struct {
	s, value int64
}

const unknown = math.MaxInt64 // a time in the future

// NewStream returns a stream for a register that was never written.
func NewStream() *Stream {
	s := &Stream{index: newValues(64), discarded: [2]mark{{s: math.MinInt64}, {s: math.MinInt64}}, patience: minPatience}
	s.flights.oldest = none
	k := s.addValue(Nothing)
	nothing := s.values.at(k)
	nothing.first = 0
	s.begin(k, nothing)
	return s
}

// Read starts a read. End it with Found or Crashed.
func (s *Stream) Read() Handle { return s.start(Read, none, 0) }

// StaleRead starts a read that may return the value of any earlier time. End it like a Read.
func (s *Stream) StaleRead() Handle {
	h := s.start(Read, none, 0)
	s.flights.get(h).stale = true
	return h
}

// Write starts a write. End it with Done, Failed or Crashed.
func (s *Stream) Write(value int64) Handle {
	return s.start(Write, s.produce(value, 0, false), 0)
}

// Swap starts a compare-and-swap. End it with Done if it took effect, Found if it was refused and
// reports what it found, Refused if it does not report that, Failed or Crashed.
func (s *Stream) Swap(expected, value int64) Handle {
	if expected == value { // finds the value and leaves it: a read
		return s.start(Swap, none, expected)
	}
	return s.start(Swap, s.produce(value, expected, true), expected)
}

// Done ends a write or swap that took effect.
func (s *Stream) Done(h Handle) *Alarm {
	f, ok := s.end(h, writes|swaps)
	switch {
	case !ok:
	case f.value == none:
		s.observe(f, f.expected)
	default:
		s.complete(f.value, f.call)
	}
	return s.finish(h)
}

// Found ends a read, or a swap that was refused, with the value that it found.
func (s *Stream) Found(h Handle, value int64) *Alarm {
	if f, ok := s.end(h, reads|swaps); ok && s.withdraw(f) {
		s.observe(f, value)
	}
	return s.finish(h)
}

// Refused ends a swap that found another value than it expected and does not report which.
func (s *Stream) Refused(h Handle) *Alarm {
	if f, ok := s.end(h, swaps); ok && s.withdraw(f) {
		s.open++
		if k := s.index.get(f.expected); k != none {
			if v := s.values.at(k); v.first < f.call {
				v.denied = min(v.denied, s.now)
			}
		}
	}
	return s.finish(h)
}

// Failed ends an operation that certainly had no effect and reports nothing.
func (s *Stream) Failed(h Handle) *Alarm {
	if f, ok := s.end(h, reads|writes|swaps); ok {
		s.withdraw(f)
	}
	return s.finish(h)
}

// Crashed ends an indeterminate operation: it may take effect at any later time.
func (s *Stream) Crashed(h Handle) *Alarm {
	s.end(h, reads|writes|swaps)
	return s.finish(h)
}

// Ambiguous returns a value that was written again while it was known, if there is one. From then on the
// stream checks nothing.
func (s *Stream) Ambiguous() (value int64, ambiguous bool) { return s.repeated, s.ambiguous }

// Open counts the operations that were only partly checked: see [Stream].
func (s *Stream) Open() int { return s.open }

// Size counts the operations in flight and the known values. The memory in use is proportional to it.
func (s *Stream) Size() int { return s.flights.count + s.index.count }

// Err returns the first misuse: a handle of no operation in flight, or an end that does not fit the
// operation. Such an end is ignored.
func (s *Stream) Err() error { return s.err }

// kinds is a set of kinds of operations.
type kinds uint8

const (
	reads  kinds = 1 << Read
	writes kinds = 1 << Write
	swaps  kinds = 1 << Swap
)

func (s *Stream) stopped() bool { return s.alarm != nil || s.ambiguous }

func (s *Stream) start(kind Kind, value int32, expected int64) Handle {
	s.now++
	h, f := s.flights.add()
	f.kind, f.stale, f.value, f.call, f.expected = kind, false, value, s.now, expected
	return h
}

// end ends an operation in flight. The returned flight is valid until the next operation starts. It is
// not ok if the handle has none of these kinds, or if the stream checks nothing any more.
func (s *Stream) end(h Handle, kinds kinds) (f *flight, ok bool) {
	s.now++
	f = s.flights.get(h)
	if f == nil || kinds>>f.kind&1 == 0 {
		if s.err == nil {
			s.err = fmt.Errorf("end operation %d: it is not in flight, or its kind does not end like this", h)
		}
		return nil, false
	}
	if len(s.active) > 8*(s.flights.count+minPatience) && s.flights.isOldest(h) {
		s.endings = s.patience // it prevented discarding: discard now
	}
	s.flights.remove(h)
	return f, !s.stopped()
}

// finish returns the alarm, if any, and regularly discards what cannot matter any more.
func (s *Stream) finish(h Handle) *Alarm {
	if s.alarm != nil {
		if s.alarm.Handle == NoHandle {
			s.alarm.Handle = h
		}
		return s.alarm
	}
	if s.endings++; s.endings >= s.patience {
		s.endings = 0
		s.discard()
	}
	return nil
}

func (s *Stream) raise(reason Reason, values ...int64) {
	if s.alarm == nil {
		s.alarm = &Alarm{Reason: reason, Values: values}
	}
}

// produce adds the value of a write or swap.
func (s *Stream) produce(value, expected int64, swap bool) int32 {
	if s.stopped() {
		return none
	}
	k := none
	if value != Nothing {
		k = s.addValue(value)
	}
	if k == none {
		s.ambiguous, s.repeated = true, value
		return none
	}
	v := s.values.at(k)
	v.call, v.expected, v.swap = s.now+1, expected, swap
	return k
}

// addValue adds a value, or returns none if it is known already.
func (s *Stream) addValue(value int64) int32 {
	k, v := s.values.take()
	if s.index.add(value, k) != k {
		s.values.remove(k)
		return none
	}
	*v = valueState{value: value, chain: none, next: none, first: unknown, replaced: unknown, denied: unknown}
	return k
}

func (s *Stream) dropValue(k int32) {
	s.index.remove(s.values.at(k).value)
	s.values.remove(k)
}

// withdraw removes the value of a swap or write without an effect. It is not ok, and raises an alarm, if
// an operation observed the value.
func (s *Stream) withdraw(f *flight) bool {
	if f.value == none {
		return true
	}
	v := s.values.at(f.value)
	if v.chain != none {
		s.raise(Phantom, v.value)
		return false
	}
	s.dropValue(f.value)
	return true
}
