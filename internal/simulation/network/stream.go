package network

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"time"
)

// stream is one direction of a connection. The network's lock guards it.
type stream struct {
	network *Network
	link    *link
	to      string // host
	random  *rand.Rand
	reverse *stream
	sender  *endpoint

	queue []segment // sent and not read, in order
	size  int       // bytes in queue
	last  time.Time // when the newest segment arrives
	// The last segments of the queue that a cut link holds. They have no time of arrival.
	held      int
	heldSince time.Time

	shut       bool // the sender sends nothing more
	abandoned  bool // the receiver has closed the connection: its host answers data by a reset
	unanswered bool // data arrives at the host after the link is restored, or the power
	// unansweredSince is when the first of that data was sent. It is earlier if the link held data before.
	unansweredSince time.Time

	arrived waiter // the receiver's
	room    waiter // the sender's

	expected func(at time.Time) // of a receiver that waits elsewhere; it may be nil
}

// segment is data, or the end of the stream.
type segment struct {
	at   time.Time // of arrival
	sent time.Time // when the copy that arrives leaves the memory of the sender
	data []byte
	end  error // io.EOF, or a reset
}

var errReset error = syscall.ECONNRESET

// stream adds a direction of a connection to its link.
func (n *Network) stream(l *link, to string, random *rand.Rand) *stream {
	s := &stream{network: n, link: l, to: to, random: random}
	s.arrived.L = &n.mu
	s.room.L = &n.mu
	l.streams = append(l.streams, s)
	return s
}

// splitOneIn is how rarely the packets of one write arrive at two times, so that a reader can get only the first part.
const splitOneIn = 4

// sendData puts a copy of data on its way.
func (s *stream) sendData(now time.Time, data []byte) {
	data = bytes.Clone(data)
	s.link.garbler.Garble(s.random, s.link.shape.Garble, data)
	for s.link.shape.Rate > 0 && len(data) > packetSize { // a slow link delivers a large write packet by packet
		s.send(now, segment{data: data[:packetSize]})
		data = data[packetSize:]
	}
	if boundaries := (len(data) - 1) / packetSize; boundaries > 0 && s.random.IntN(splitOneIn) == 0 {
		first := (1 + s.random.IntN(boundaries)) * packetSize
		s.send(now, segment{data: data[:first]})
		s.last = s.last.Add(time.Microsecond) // the earliest arrival of the rest
		data = data[first:]
	}
	s.send(now, segment{data: data})
}

// send puts a segment on its way.
func (s *stream) send(now time.Time, one segment) {
	if s.abandoned {
		if len(one.data) > 0 {
			if !s.unanswered {
				s.unansweredSince = now
			}
			s.unanswered = true
			s.answer(now)
			s.sender.awaitAcknowledgement(0)
		}
		return
	}
	if s.link.cut {
		if s.held == 0 {
			s.heldSince = now
		}
		s.held++
		s.sender.awaitAcknowledgement(0)
	} else {
		s.transmit(now, &one)
	}
	s.queue = append(s.queue, one)
	s.size += len(one.data)
	if s.expected == nil || one.end != nil {
		s.changed()
	} else if at := s.nextArrival(); !at.IsZero() {
		s.expected(at)
	}
}

// transmit sets the times of a segment that is first sent now. It never arrives before what was sent earlier.
func (s *stream) transmit(now time.Time, one *segment) {
	latency := s.link.latency(now, len(one.data), s.random)
	one.sent = now.Add(s.link.resending(len(one.data), s.random))
	if at := one.sent.Add(latency); at.After(s.last) {
		s.last = at
	}
	one.at = s.last
}

// discardUnsent removes the first segment that the sender would have to send again, and all that follow it. It reports
// whether there was one. What only a hold delays has left the sender.
func (s *stream) discardUnsent(now time.Time) bool {
	firstHeld := len(s.queue) - s.held
	kept := slices.IndexFunc(s.queue[:firstHeld], func(one segment) bool {
		return one.sent.After(now) && one.at.After(now)
	})
	if kept < 0 {
		if s.held == 0 || s.link.causes&byPartition == 0 {
			return false
		}
		kept = firstHeld
	}
	for _, one := range s.queue[kept:] {
		s.size -= len(one.data)
	}
	s.queue = s.queue[:kept]
	s.held = 0
	s.last = now
	if kept > 0 {
		s.last = s.queue[kept-1].at
	}
	s.changed()
	return true
}

// hasten lets everything that is on its way arrive by a time.
func (s *stream) hasten(due time.Time) {
	if !s.last.After(due) {
		return
	}
	s.last = due
	for i := range s.queue {
		if s.queue[i].at.After(due) {
			s.queue[i].at = due
		}
	}
	s.changed()
}

// changed wakes the receiver, and a sender that a reset may concern.
func (s *stream) changed() {
	s.arrived.wake()
	s.reverse.room.wake()
}

// nextArrival returns when the first segment has arrived or will arrive; the zero time: none is on its way.
func (s *stream) nextArrival() time.Time {
	if len(s.queue) == s.held {
		return time.Time{}
	}
	return s.queue[0].at
}

// peek copies the data that has arrived. TCP keeps no boundaries between writes.
func (s *stream) peek(now time.Time, b []byte) (n int) {
	for _, one := range s.queue[:len(s.queue)-s.held] {
		if one.at.After(now) || n == len(b) {
			break
		}
		n += copy(b[n:], one.data)
	}
	return n
}

// consume removes a number of bytes that have arrived.
func (s *stream) consume(n int) {
	s.size -= n
	for n > 0 {
		first := &s.queue[0]
		taken := min(n, len(first.data))
		first.data = first.data[taken:]
		n -= taken
		if len(first.data) == 0 {
			s.queue = s.queue[1:]
		}
	}
	s.room.wake()
}

// abandon discards what the receiver has not read, and everything that is sent to it later.
func (s *stream) abandon() {
	s.queue = nil
	s.held = 0
	s.size = 0
	s.abandoned = true
}

// hold lets the link keep what has not arrived.
func (s *stream) hold(now time.Time) {
	s.heldSince = now
	s.held = 0
	for s.held < len(s.queue) && s.queue[len(s.queue)-1-s.held].at.After(now) {
		s.held++
	}
	s.sender.awaitAcknowledgement(0)
}

// unacknowledged returns since when sent data has waited at a cut link, and whether any does. The sender cannot know if
// the receiver has closed the connection behind the cut.
func (s *stream) unacknowledged() (since time.Time, waits bool) {
	if s.held > 0 {
		return s.heldSince, true
	}
	return s.unansweredSince, s.unanswered && s.link.cut
}

// nextAttempt returns when TCP next sends what the link holds: the times between two attempts double.
func (s *stream) nextAttempt(now time.Time) time.Time {
	next := s.heldSince
	for again := resendTime; !next.After(now); again = min(2*again, maxResend) {
		next = next.Add(again)
	}
	return next
}

// release sends what the link has held, at a time.
func (s *stream) release(next time.Time) {
	for i := len(s.queue) - s.held; i < len(s.queue); i++ {
		s.transmit(next, &s.queue[i])
	}
	s.held = 0
	s.answer(next)
	s.changed()
}

// answer lets the host of a closed connection answer data by a reset.
func (s *stream) answer(now time.Time) {
	if s.unanswered && !s.link.cut && !s.network.off[s.to] {
		s.unanswered = false
		s.reverse.reset(now)
	}
}

// answer lets a host that has power again answer what was sent to it meanwhile.
func (n *Network) answer(host string) {
	for at, l := range n.links {
		for _, s := range l.streams {
			if at.To == host {
				s.answer(time.Now())
			}
		}
	}
}

// finish sends the end of the stream, once.
func (s *stream) finish(now time.Time) {
	if !s.shut {
		s.shut = true
		s.send(now, segment{end: io.EOF})
	}
}

// reset ends the connection for its other side.
func (s *stream) reset(now time.Time) {
	if last := len(s.queue) - 1; last < 0 || s.queue[last].end != errReset {
		s.shut = true
		s.send(now, segment{end: errReset})
	}
}

// breakOff replaces what a cut holds by a reset.
func (s *stream) breakOff(now time.Time) {
	s.discardUnsent(now)
	s.reset(now)
}

// wasReset returns when a reset has arrived or will arrive; the zero time: none is on its way.
func (s *stream) wasReset() time.Time {
	if last := len(s.queue) - 1; last >= 0 && s.held == 0 && s.queue[last].end == errReset {
		return s.queue[last].at
	}
	return time.Time{}
}

// waiter is a condition with a time limit.
type waiter struct {
	sync.Cond
	alarm   *time.Timer
	watcher func() // of a caller that waits elsewhere
}

// wake tells those who wait that something has changed.
func (w *waiter) wake() {
	w.Broadcast()
	if w.watcher != nil {
		w.watcher()
	}
}

// hasPassed reports whether a time is not zero and not after now.
func hasPassed(at, now time.Time) bool { return !at.IsZero() && !at.After(now) }

// until waits for a broadcast, or at most until the first of the times that are not zero.
func (w *waiter) until(now time.Time, times ...time.Time) {
	var first time.Time
	for _, at := range times {
		if !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	switch {
	case first.IsZero():
	case w.alarm != nil:
		w.alarm.Reset(first.Sub(now))
	default:
		w.alarm = time.AfterFunc(first.Sub(now), func() {
			w.L.Lock()
			defer w.L.Unlock()
			w.Broadcast()
		})
	}
	w.Wait()
}
