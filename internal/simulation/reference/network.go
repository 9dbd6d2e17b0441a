package reference

import (
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// link is one direction between two hosts, by name, or between a host and [clusters.Client].
type link struct{ from, to string }

// wire is the state of a link. Like TCP it keeps the order of messages, unless it is shaped to change it, and
// sends again what a partition has stopped, if that ends in time.
type wire struct {
	cut     bool
	since   int // number of the cut
	held    []func()
	latency time.Duration // on average
	last    time.Duration // arrival of the last message
	shape   faultspec.Shape
	broken  time.Duration // until then messages are lost
}

const (
	// maxHeld is the number of messages that a connection keeps for a peer that does not acknowledge them.
	maxHeld = 32
	// heldFor is the time after which a connection gives up.
	heldFor = 10 * time.Second
)

func (c *cluster) wire(from, to string) *wire {
	l := link{from, to}
	w := c.links[l]
	if w == nil {
		w = &wire{latency: min(c.conditions.latency<<c.random.IntN(c.conditions.uneven+1), maxLatency), last: c.now}
		c.links[l] = w
	}
	return w
}

// transmit calls arrive when a message has reached the other end of a link, or never.
func (c *cluster) transmit(w *wire, arrive func()) {
	if w.cut {
		if len(w.held) < maxHeld {
			w.held = append(w.held, arrive)
		}
		return
	}
	copies := 1
	s := &w.shape
	if *s != (faultspec.Shape{}) {
		if c.share(s.Loss) || c.share(s.Corrupt) {
			return
		}
		if c.share(s.Duplicate) {
			copies = 2
		}
	}
	for range copies {
		at := c.now + c.around(w.latency) + s.Delay
		if s.Jitter > 0 {
			at += time.Duration(c.random.Int64N(int64(s.Jitter)))
		}
		if s.Reorder > 0 && c.share(s.Reorder) {
			at -= s.Delay // it overtakes the others
		} else {
			at = max(at, w.last)
			w.last = at
		}
		c.at(at, arrive)
	}
}

// share reports true for that share of the calls.
func (c *cluster) share(of float64) bool { return of > 0 && c.random.Float64() < of }

// cutLink cuts or mends a link. After a short cut the messages that waited arrive late.
func (c *cluster) cutLink(from, to string, cut bool) {
	w := c.wire(from, to)
	if w.cut == cut {
		return
	}
	w.cut = cut
	w.since++
	if cut {
		since := w.since
		c.after(heldFor, func() {
			if w.cut && w.since == since {
				w.held = nil
			}
		})
		return
	}
	held := w.held
	if w.held = nil; c.conditions.forgets && c.chance(2) {
		return
	}
	for _, arrive := range held {
		c.transmit(w, arrive)
	}
}

// reset loses the messages that these links hold.
func (c *cluster) reset(pairs []faultspec.Pair) {
	for _, pair := range pairs {
		c.wire(pair.From, pair.To).held = nil
	}
}

// maxStall is the longest time for which a message holds up its link, as after a lost segment.
const maxStall = time.Second

// storm is how long links are held up at random, and then are not: no fault explains why a cluster does not recover.
const storm = 3 * time.Second

func (c *cluster) isStormy() bool {
	switch {
	case c.now < 0:
		return c.now < c.calm
	case c.walking:
		return c.now < c.roughUntil
	}
	return c.now < c.roughUntil && c.now/storm%2 == 0
}

// inDuel reports whether leaders reach only the node with the slow disk now.
func (c *cluster) inDuel() bool { return c.conditions.duelingLeaders && c.now < c.calm }

// stall lets the messages on a link wait for a random time.
func (c *cluster) stall(w *wire) {
	if every := c.conditions.stalls; every > 0 && c.isStormy() && c.chance(every) {
		w.last = max(w.last, c.now+time.Duration(c.random.Int64N(int64(maxStall))))
	}
}

// maxBreak is the longest time for which messages are lost after a connection broke.
const maxBreak = 200 * time.Millisecond

// isBroken reports whether a message is lost because its connection breaks, or has broken.
func (c *cluster) isBroken(w *wire) bool {
	if every := c.conditions.breaks; every > 0 && c.isStormy() && c.chance(every) {
		w.broken = c.now + time.Duration(c.random.Int64N(int64(maxBreak)))
	}
	return c.now <= w.broken && w.broken != 0
}

// copies returns how often a message arrives. Raft tolerates any message twice, but a forwarded proposal would be
// appended twice.
func (c *cluster) copies(m *raft.Message) int {
	if every := c.conditions.repeats; every > 0 && m.Type != raft.MsgProp && c.isStormy() && c.chance(every) {
		return 2
	}
	return 1
}

// elected holds up what a new leader sends, in leader churn: only the node with the slowest disk gets its first
// entries, and another node soon leads without them.
func (c *cluster) elected(leader string) {
	if !c.conditions.leaderChurn || !c.isStormy() || c.inDuel() {
		return
	}
	for i, w := range c.host(leader).wires {
		if i != c.conditions.slow {
			w.last = max(w.last, c.now+time.Duration(c.random.Int64N(int64(maxStall))))
		}
	}
}

// send sends a message to a member. Only some simulations encode it: nodes do not change what a message contains.
func (h *host) send(m *raft.Message) {
	c := h.cluster
	to := c.byMember[m.To]
	if to == nil {
		return // removed: its address is no longer known
	}
	replicates := m.Type == raft.MsgApp || m.Type == raft.MsgHeartbeat
	if replicates && c.inDuel() && to.number != c.conditions.slow {
		return // two nodes then lead in turn, and replace each other's entries: figure 8 of the Raft paper
	}
	w := h.wires[to.number]
	c.stall(w)
	if c.isBroken(w) {
		return
	}
	if c.conditions.encodes {
		decoded, err := raft.DecodeMessage(raft.EncodeMessage(nil, *m))
		if err != nil {
			panic(err) // the node's guard reports it
		}
		m = &decoded
	}
	if c.isLate(m.Type) {
		late := c.delivery(h.process, to, m)
		to.sendLate(func() { c.transmit(w, late.arrive) })
		if c.walking && c.chance(2) {
			return // only the late copy arrives, which would slow down the elections of other tests
		}
	}
	for range c.copies(m) {
		c.transmit(w, c.delivery(h.process, to, m).arrive)
	}
}

// delivery is a message on its way to a host. A delivery and its functions are used again, because a simulation sends
// more messages than it does anything else.
type delivery struct {
	from   *process
	to     *host
	m      raft.Message
	arrive func()
	input  func() error
}

func (c *cluster) delivery(from *process, to *host, m *raft.Message) *delivery {
	if last := len(c.delivered) - 1; last >= 0 {
		d := c.delivered[last]
		c.delivered = c.delivered[:last]
		d.from, d.to, d.m = from, to, *m
		return d
	}
	d := &delivery{from: from, to: to, m: *m}
	d.arrive = func() {
		if d.to.process != nil && !d.from.silenced {
			d.to.process.input(d.input)
		}
	}
	d.input = func() error {
		d.to.process.replica.Receive(d.m) // it ignores a message for an earlier member of this host
		if !c.duplicates {
			c.delivered = append(c.delivered, d)
		}
		return nil
	}
	return d
}

// reachable reports whether a connection from one end to the other works both ways.
func (c *cluster) reachable(from, to string) bool {
	return !c.wire(from, to).cut && !c.wire(to, from).cut
}
