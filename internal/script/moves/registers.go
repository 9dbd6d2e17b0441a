package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Registers overwrites, deletes and swaps keys, because a write of a new key cannot show that a node merges a snapshot
// into its old state, or applies an entry twice. The keys of these registers are small numbers, which are not looked
// for in the files of the nodes.
type Registers struct {
	core    *core
	nodes   *Nodes
	clients *Clients

	lastNumber int64 // lastNumber is the highest key or value that [Registers.newNumber] has returned in any attempt.

	attempt registerState
}

// registerState has the keys of one attempt that are written more than once.
type registerState struct {
	unchanged []int64  // unchanged has the keys that will be changed only once, so that no later change hides a loss.
	swapped   int64    // swapped is the key that gets all swaps, or 0 if the system has no swaps.
	value     int64    // value is what that key holds if all swaps have taken effect.
	early     *request // early is the last swap that was to be refused.
	offered   int64    // offered is the key that gets the writes of [Registers.OfferUpdates].
	isOffered bool     // isOffered is true if that key has got a write since the last [Registers.Change].
}

// singleUseRegisters is how many of the registers are changed only once. Each move that makes changes uses up at most
// two, and each [Registers.OfferUpdates] at most one. When none is left, the attempt goes on without those changes.
const singleUseRegisters = 10

// change is an update with its key.
type change struct {
	key int64
	op  workloads.Op
}

// Prepare writes the registers that [Registers.Change] overwrites, deletes and swaps, if the system has registers.
func (s *Registers) Prepare(leader string) {
	if !s.core.cluster.Marks.InRegisters() || !s.core.isActive() {
		return
	}
	// The first key gets the swaps, the second one the offered writes, and each of the others a single change.
	keys := make([]int64, 2+singleUseRegisters)
	for i := range keys {
		keys[i] = s.newNumber()
		s.clients.keep(keys[i])
	}
	s.clients.completeAll(write, leader, keys)
	s.attempt = registerState{offered: keys[1], unchanged: keys[2:]}
	if slices.Contains(s.core.cluster.Updates, register.CAS) {
		s.attempt.swapped = keys[0]
		s.attempt.value = keys[0]
	}
	s.core.tell("%s acknowledges %s", leader, describeKeys(keys))
}

// newNumber returns a key or a value that no register has had.
func (s *Registers) newNumber() int64 {
	s.lastNumber++
	return s.lastNumber
}

// Change makes at least count changes of mixed kinds at a leader. It ends early, but without ending the attempt, if one
// of them gets no answer. The result has the writes of new keys that were acknowledged.
func (s *Registers) Change(leader string, count int) Writes {
	s.overwriteOffered(leader)
	w := s.clients.newWrites(leader)
	made := 0
	for made < count && s.core.isActive() {
		requests := s.sendChanges(leader, made, s.clients.concurrency)
		s.core.await(s.core.requestTimeout(), func() bool { return haveEnded(requests) })
		if !s.core.holdsNow(func() bool { return haveAnswers(requests) }) {
			break
		}
		made += len(requests)
		w.requests = append(w.requests, lists.Filter(requests, (*request).hasTrackedKey)...)
	}
	if w.Count() > 0 {
		s.clients.noteAcknowledgement(w.requests[w.Count()-1])
		s.clients.keepLast(w.keys())
		s.core.tell("%s answers %d changes, among them writes of %s", leader, made, describeKeys(w.keys()))
	}
	return w
}

// ChangeUntil is like [Registers.Change], but returns as soon as observe sees its condition, or after count changes. It
// returns the last observation, and its last changes may still be open.
//
// It goes no faster than node stores the changes, so that a slow node needs no snapshot from the leader. It sends them
// in steps of different sizes, as [Registers.stepSize] describes.
func (s *Registers) ChangeUntil(leader, node string, count int, observe func() Observation) (o Observation) {
	const (
		// pollsPerDelay is how often observe is called within a link delay while answers are outstanding. With fewer
		// polls, a state that lasts only until the next message could pass unseen.
		pollsPerDelay = 4
		// answerDelays is how long the node is observed after it has stored a step, in link delays. It is below one, so
		// that the observation ends at about the time when the node's delayed answer reaches the leader.
		answerDelays = 0.75
	)
	s.core.tell("%s gets changes", leader)
	var sent Writes
	for made := 0; made < count && s.core.isActive() && !o.IsSeen(); {
		waitsForNode := !beginsPeriod(made)
		requests := s.sendChanges(leader, made, s.stepSize(made))
		made += len(requests)
		sent.requests = append(sent.requests, lists.Filter(requests, (*request).hasTrackedKey)...)

		// Wait for the answers and for the node, but keep observing meanwhile.
		s.core.watchFor(s.core.requestTimeout(), func() bool {
			hasEnded := s.core.await(s.core.linkDelay()/pollsPerDelay, func() bool { return haveEnded(requests) })
			o = observe()
			if o.IsSeen() {
				return true
			}
			if !hasEnded {
				return false
			}
			return !waitsForNode || !s.lacksLastKey(node, sent)
		})
		if !s.core.holdsNow(func() bool { return haveAnswers(requests) }) {
			break
		}
		if waitsForNode && !o.IsSeen() {
			// The node's answer is still on its way, so keep observing before the next step.
			o = s.core.AwaitSeen(s.core.Delays(answerDelays), observe)
		}
	}
	s.clients.keepLast(sent.keys())
	return o
}

// beginsPeriod reports whether change number n of a move, counting from 0, is the first one of its period.
func beginsPeriod(n int) bool { return n%swapPeriod == 0 }

// stepSize returns how many changes [Registers.ChangeUntil] sends together after it has made the given number. The
// first change of a period goes alone and the rest of it together, so the sizes are 1, 3, 1, 3 and so on. A follower
// then learns of several commits at once, and so takes its snapshots at other entries than the leader. A system that
// answers no concurrent requests gets every change alone.
func (s *Registers) stepSize(made int) int {
	if beginsPeriod(made) || s.clients.concurrency == 1 {
		return 1
	}
	return swapPeriod - 1
}

// lacksLastKey reports whether the files of a node are known to lack the last of the writes. There may be no write, for
// example because the script has used up the keys that are tracked in the files. The result is then false, because
// nothing is known about the zero key.
func (s *Registers) lacksLastKey(node string, w Writes) bool {
	var last follow.Key
	if w.Count() > 0 {
		last = follow.Key(w.requests[w.Count()-1].key)
	}
	return s.core.scanFiles().Holds(node, last, follow.Latest) == follow.No
}

// OfferUpdates is like [Clients.Offer] with updates of registers, if the system has those. They show a request that a
// node forwards again after a lost answer: a swap is then refused although it has taken effect, and a write replaces
// the one of the next [Registers.Change].
func (s *Registers) OfferUpdates(node string) Writes {
	r := &s.attempt
	if r.swapped != 0 && len(r.unchanged) > 0 {
		s.leaveOpen(node, "compare-and-swap", s.changeOnce(register.CAS, histories.Ints(r.unchanged[0], s.newNumber())))
	}
	if r.offered != 0 {
		s.leaveOpen(node, "write", s.overwrite(r.offered))
		r.isOffered = true
	}
	return s.clients.Offer(node)
}

// leaveOpen sends a change to a node without waiting for its answer. what names the operation in the story.
func (s *Registers) leaveOpen(node, what string, c change) {
	s.core.tellAs(evidence.ScriptLeftOpen, "a %s of %s is tried at %s, and left open", what, keyName(c.key), node)
	s.clients.sendOp(c.op, s.nodes.frontOf(node), c.key, s.core.timeOf(openTime))
}

// overwriteOffered reads the register of an open write, which proves that the write has taken effect, and replaces it.
func (s *Registers) overwriteOffered(leader string) {
	r := &s.attempt
	if !r.isOffered {
		return
	}
	r.isOffered = false
	for _, op := range []workloads.Op{s.clients.opOf(read, r.offered), s.overwrite(r.offered).op} {
		sent := s.clients.sendOp(op, s.nodes.frontOf(leader), r.offered, s.core.requestTimeout())
		s.core.await(s.core.requestTimeout(), func() bool { return sent.ended })
		if !s.core.holdsNow(sent.succeeded) {
			return
		}
	}
	s.core.tell("%s answers a read and a write of %s", leader, keyName(r.offered))
}

// overwrite returns a write of a new value to an existing key.
func (s *Registers) overwrite(key int64) change {
	return change{key: key, op: workloads.Op{F: register.Write, Key: keyName(key), Value: histories.Int(s.newNumber())}}
}

// sendChanges sends count changes to the leader. made is the number of changes that the move has sent before.
func (s *Registers) sendChanges(leader string, made, count int) (requests []*request) {
	for n := made; n < made+count; n++ {
		c := s.nthChange(n)
		sent := s.clients.sendOp(c.op, s.nodes.frontOf(leader), c.key, s.core.requestTimeout())
		if c.op.F == register.CAS && n%swapPeriod == earlySwapAt {
			s.attempt.early = sent
		}
		requests = append(requests, sent)
	}
	return requests
}

// The changes of a move have a pair of swaps in each period.
const (
	swapPeriod  = 4 // swapPeriod is the number of changes in a period.
	earlySwapAt = 1 // earlySwapAt is the position of [Registers.earlySwap] in each period.
	swapAt      = 2 // swapAt is the position of the swap that is to succeed.
)

// These are the positions of the only overwrite and the only delete among all changes of a move. They must not
// fall on the position of a swap in its period, because [Registers.nthChange] gives the swaps precedence.
const overwriteAt, deleteAt = 3, 7

// nthChange returns change number n of a move, counting from 0, and updates the expected state of the registers. A
// change that is neither a swap, the overwrite nor the delete writes a new key. On a system with all of these
// operations, the first three periods are:
//
//	new key, early swap, swap, overwrite
//	new key, early swap, swap, delete
//	new key, early swap, swap, new key
func (s *Registers) nthChange(n int) change {
	r := &s.attempt
	switch {
	case n%swapPeriod == earlySwapAt && r.swapped != 0:
		return s.earlySwap()
	case n%swapPeriod == swapAt && r.swapped != 0:
		r.value += swapStep
		return r.swap(r.value-swapStep, r.value)
	case n == overwriteAt && len(r.unchanged) > 0:
		return s.changeOnce(register.Write, histories.Int(s.newNumber()))
	case n == deleteAt && len(r.unchanged) > 0 && slices.Contains(s.core.cluster.Updates, register.Delete):
		return s.changeOnce(register.Delete, histories.Nil)
	}
	key := s.clients.newKey()
	return change{key: key, op: s.clients.opOf(write, key)}
}

// changeOnce returns the operation f on the next unchanged key, and uses that key up. There must be one left.
func (s *Registers) changeOnce(f string, value histories.Value) change {
	r := &s.attempt
	key := r.unchanged[0]
	r.unchanged = r.unchanged[1:]
	return change{key: key, op: workloads.Op{F: f, Key: keyName(key), Value: value}}
}

// swapStep is the difference between two successive values of the swapped register. It is large, so that they stand out
// from the small numbers of the other registers, and an early swap writes the value halfway between two of them.
const swapStep = 1000

// earlySwap returns a swap that expects the value which only the following swap will write. A correct node therefore
// refuses it. A node that applies it a second time, to a later state, accepts it, and then holds a value that no client
// has seen.
//
// For example, if the register holds 1, the early swap is from 1001 to 1501, and the following one from 1 to 1001.
func (s *Registers) earlySwap() change {
	r := &s.attempt
	// The previous early swap has succeeded if the swap after it overtook it, and then the register holds its value.
	if r.early != nil && s.core.holdsNow(r.early.succeeded) {
		r.value += swapStep / 2
	}
	return r.swap(r.value+swapStep, r.value+swapStep+swapStep/2)
}

// swap returns a compare-and-swap of the swapped register.
func (r *registerState) swap(expected, replacement int64) change {
	op := workloads.Op{F: register.CAS, Key: keyName(r.swapped), Value: histories.Ints(expected, replacement)}
	return change{key: r.swapped, op: op}
}
