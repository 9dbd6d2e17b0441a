package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// A write of a new key cannot show that a node merges a snapshot into its old state, or applies an entry twice. So the
// moves of this file also overwrite, delete and swap registers, whose keys are small numbers that nothing follows.

// registers are the keys of an attempt that are written more than once.
type registers struct {
	unchanged []int64  // each is changed only once, so that no later change can cover a loss
	swapped   int64    // the key that gets all swaps; 0: none
	value     int64    // which it has if they have all taken effect
	early     *request // the last swap that was to be refused
	offered   int64    // the key that gets the writes of [Player.OfferUpdates]
	isOffered bool     // it has got one since the last [Player.Change]
}

// spareRegisters is how many of the registers are changed only once.
const spareRegisters = 10

// change is an update with its key.
type change struct {
	key int64
	op  workloads.Op
}

// Prepare writes the registers that [Player.Change] overwrites, deletes and swaps, if the system has registers.
func (s *Player) Prepare(leader string) {
	if !s.cluster.Marks.InRegisters() || !s.isActive() {
		return
	}
	keys := make([]int64, 2+spareRegisters)
	for i := range keys {
		keys[i] = s.newNumber()
		s.keep(keys[i])
	}
	s.completeAll(write, leader, keys)
	s.attempt.registers = registers{offered: keys[1], unchanged: keys[2:]}
	if slices.Contains(s.cluster.Updates, register.CAS) {
		s.attempt.registers.swapped = keys[0]
		s.attempt.registers.value = keys[0]
	}
	s.tell("%s acknowledges %s", leader, describeKeys(keys))
}

// newNumber returns a key or a value that no register has had.
func (s *Player) newNumber() int64 {
	s.numbered++
	return s.numbered
}

// Change makes a number of changes of every kind at a leader. It ends early, but without ending the attempt, if one of
// them gets no answer. The result has the writes of new keys that were acknowledged.
func (s *Player) Change(leader string, count int) Writes {
	s.overwriteOffered(leader)
	w := s.newWrites(leader)
	made := 0
	for made < count && s.isActive() {
		requests := s.sendChanges(leader, made, s.window)
		s.await(s.requestTimeout(), func() bool { return haveEnded(requests) })
		if !s.await(0, func() bool { return haveAnswers(requests) }) {
			break
		}
		made += len(requests)
		w.requests = append(w.requests, lists.Filter(requests, (*request).isFollowed)...)
	}
	if w.Count() > 0 {
		s.noteAcknowledgement(w.requests[w.Count()-1])
		s.keepLast(w.keys())
		s.tell("%s answers %d changes, among them writes of %s", leader, made, describeKeys(w.keys()))
	}
	return w
}

// ChangeUntil is like [Player.Change], but returns as soon as something is seen, while its last changes may be open. It
// goes no faster than a node stores the changes, so that a slow node needs no snapshot from the leader. Single changes
// alternate with several, so that such a node learns of two commits at once, and takes its snapshots at other entries.
func (s *Player) ChangeUntil(leader, node string, count int, observe func() Observation) (o Observation) {
	s.tell("%s gets changes", leader)
	var sent Writes
	for made := 0; made < count && s.isActive() && !o.IsSeen(); {
		isSingle := made%window == 0
		requests := s.sendChanges(leader, made, 1)
		if !isSingle && s.window > 1 {
			requests = append(requests, s.sendChanges(leader, made+1, window-2)...)
		}
		made += len(requests)
		sent.requests = append(sent.requests, lists.Filter(requests, (*request).isFollowed)...)
		var last follow.Key // none is followed once the keys of a script are used up
		if sent.Count() > 0 {
			last = follow.Key(sent.requests[sent.Count()-1].key)
		}
		s.watchFor(s.requestTimeout(), func() bool {
			hasEnded := s.await(s.linkDelay()/4, func() bool { return haveEnded(requests) })
			o = observe()
			return o.IsSeen() || hasEnded && (isSingle || s.look().Holds(node, last, follow.Latest) != follow.No)
		})
		if !s.await(0, func() bool { return haveAnswers(requests) }) {
			break
		}
		if !isSingle && !o.IsSeen() { // the node's answer is on its way
			o = s.AwaitSeen(s.Delays(0.75), observe)
		}
	}
	s.keepLast(sent.keys())
	return o
}

// OfferUpdates is like [Player.Offer] with updates of registers, if the system has those. They show a request that a
// node forwards again after a lost answer: a swap is then refused although it has taken effect, and a write replaces
// the one of the next [Player.Change].
func (s *Player) OfferUpdates(node string) Writes {
	r := &s.attempt.registers
	if r.swapped != 0 && len(r.unchanged) > 0 {
		s.leaveOpen(node, "compare-and-swap", s.changeOnce(register.CAS, histories.Ints(r.unchanged[0], s.newNumber())))
	}
	if r.offered != 0 {
		s.leaveOpen(node, "write", s.overwrite(r.offered))
		r.isOffered = true
	}
	return s.Offer(node)
}

// NeedForwarding ends a script if followers refuse writes.
func (s *Player) NeedForwarding() {
	s.require(!s.cluster.OnlyLeaderWrites, "followers that forward writes to the leader")
}

func (s *Player) leaveOpen(node, what string, c change) {
	s.tellAs(evidence.ScriptLeftOpen, "%s gets a %s of %s, which is left open", node, what, keyName(c.key))
	s.sendOp(c.op, s.frontOf(node), c.key, s.timeOf(openTime))
}

// overwriteOffered reads the register of an open write, which proves that the write has taken effect, and replaces it.
func (s *Player) overwriteOffered(leader string) {
	r := &s.attempt.registers
	if !r.isOffered {
		return
	}
	r.isOffered = false
	for _, op := range []workloads.Op{s.opOf(read, r.offered), s.overwrite(r.offered).op} {
		sent := s.sendOp(op, s.frontOf(leader), r.offered, s.requestTimeout())
		s.await(s.requestTimeout(), func() bool { return sent.ended })
		if !s.await(0, sent.succeeded) {
			return
		}
	}
	s.tell("%s answers a read and a write of %s", leader, keyName(r.offered))
}

func (s *Player) overwrite(key int64) change {
	return change{key, workloads.Op{F: register.Write, Key: keyName(key), Value: histories.Int(s.newNumber())}}
}

// keepLast keeps the last of some keys for the later reads.
func (s *Player) keepLast(keys []int64) {
	for _, key := range keys[max(len(keys)-sampleEnds, 0):] {
		s.keep(key)
	}
}

func (r *request) isFollowed() bool { return follow.Key(r.key).IsValid() }

func haveEnded(requests []*request) bool { return !slices.ContainsFunc(requests, (*request).isOpen) }

func haveAnswers(requests []*request) bool {
	return !slices.ContainsFunc(requests, func(r *request) bool { return !r.succeeded() && !r.result.Refused })
}

// sendChanges sends the next changes of a move that has made a number of them.
func (s *Player) sendChanges(leader string, made, count int) (requests []*request) {
	for n := made; n < made+count; n++ {
		c := s.nthChange(n)
		r := s.sendOp(c.op, s.frontOf(leader), c.key, s.requestTimeout())
		if c.op.F == register.CAS && n%window == earlySwapAt {
			s.attempt.registers.early = r
		}
		requests = append(requests, r)
	}
	return requests
}

// The positions of the two swaps among each [window] changes of a move, and of its only overwrite and delete.
const earlySwapAt, swapAt, overwriteAt, deleteAt = 1, 2, 3, 7

// nthChange returns a change of a move. Those that have no other part write a new key.
func (s *Player) nthChange(n int) change {
	r := &s.attempt.registers
	switch {
	case n%window == earlySwapAt && r.swapped != 0:
		return s.earlySwap()
	case n%window == swapAt && r.swapped != 0:
		r.value += swapStep
		return r.swap(r.value-swapStep, r.value)
	case n == overwriteAt && len(r.unchanged) > 0:
		return s.changeOnce(register.Write, histories.Int(s.newNumber()))
	case n == deleteAt && len(r.unchanged) > 0 && slices.Contains(s.cluster.Updates, register.Delete):
		return s.changeOnce(register.Delete, histories.Nil)
	}
	key := s.newKey()
	return change{key, s.opOf(write, key)}
}

func (s *Player) changeOnce(f string, value histories.Value) change {
	r := &s.attempt.registers
	key := r.unchanged[0]
	r.unchanged = r.unchanged[1:]
	return change{key, workloads.Op{F: f, Key: keyName(key), Value: value}}
}

// swapStep is the difference between two values of the swapped register. It keeps them apart from all other numbers.
const swapStep = 1000

// earlySwap returns a swap that expects the value which only the next one will write. So it is refused, unless a node
// applies it again to a later state, and then that node keeps a value which no client has seen. It also succeeds if the
// next one overtakes it.
func (s *Player) earlySwap() change {
	r := &s.attempt.registers
	if r.early != nil && s.await(0, r.early.succeeded) {
		r.value += swapStep / 2
	}
	return r.swap(r.value+swapStep, r.value+swapStep+swapStep/2)
}

func (r *registers) swap(expected, replacement int64) change {
	op := workloads.Op{F: register.CAS, Key: keyName(r.swapped), Value: histories.Ints(expected, replacement)}
	return change{r.swapped, op}
}

// thoroughEvery is the distance between the new keys that [Player.ReadThoroughly] reads.
const thoroughEvery = 3

// ReadThoroughly is like [Player.Read] with a denser sample, which shows a lost part of a snapshot.
func (s *Player) ReadThoroughly(node string) {
	s.Read(node)
	if s.cluster.Marks.SharesKey() {
		return
	}
	var keys []int64
	for n := s.written; n > s.attempt.written; n -= thoroughEvery {
		keys = append(keys, int64(follow.NthKey(n)))
	}
	s.completeAll(read, node, keys)
}
