package moves

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
)

// Updates makes changes whose second execution a client can see, and repeats them. A write of a register is overwritten
// once it has taken effect, so that its value would return. A compare-and-swap would be refused although it has taken
// effect. In other workloads, an update is a write of a new key, which would then have two elements or a wrong sum.
type Updates struct {
	core      *core
	nodes     *Nodes
	clients   *Clients
	registers *Registers
	logs      *Logs

	attempt updateState
}

// updateState has the updates of one attempt.
type updateState struct {
	prepared    [][]change    // prepared has the batches of updates that have not been sent.
	offered     []offer       // offered has the updates of [Updates.Offer].
	repetitions []*repetition // repetitions has the updates that may be sent several times.
}

// offer is an update with its open request.
type offer struct {
	change
	request *request
}

// Prepare makes batches of updates for the later moves, each of which uses one up. A batch has a write and, if the
// system has that, a compare-and-swap. The leader writes the first values of their registers.
func (s *Updates) Prepare(leader string, batches int) {
	s.core.require(s.core.cluster.Marks.CanFind() && s.core.cluster.Marks.Workload() != declared.Pairs,
		"registers or another workload in which a second execution of a write shows")
	s.prepare(leader, batches, s.newBatch)
}

// HasSwaps reports whether the workload has registers with a compare-and-swap.
func (s *Updates) HasSwaps() bool { return slices.Contains(s.core.cluster.Updates, register.CAS) }

// PrepareCrossedSwaps is like [Updates.Prepare] for pairs of batches, each with one compare-and-swap of the same
// register. The first one expects the value that the second one writes, so it is refused, but a later copy of it would
// take effect. That shows a duplicate even if every client gets the result of its first copy.
func (s *Updates) PrepareCrossedSwaps(leader string, pairs int) {
	var second []change
	s.prepare(leader, 2*pairs, func() (batch []change) {
		if second != nil {
			batch, second = second, nil
			return batch
		}
		key := s.registers.newNumber()
		s.clients.keep(key)
		written := s.registers.newNumber()
		second = []change{swapOf(key, key, written)}
		return []change{swapOf(key, written, s.registers.newNumber())}
	})
}

// swapOf returns a compare-and-swap of a register.
func swapOf(key, from, to int64) change {
	return change{key: key, op: workloads.Op{F: register.CAS, Key: keyName(key), Value: histories.Ints(from, to)}}
}

// prepare adds the results of newBatch to the prepared batches, and writes the first values of their registers.
func (s *Updates) prepare(leader string, batches int, newBatch func() []change) {
	var registers []int64
	for range batches {
		batch := newBatch()
		s.attempt.prepared = append(s.attempt.prepared, batch)
		if s.core.cluster.Marks.InRegisters() {
			registers = append(registers, lists.Map(batch, func(c change) int64 { return c.key })...)
		}
	}
	if registers = slices.Compact(registers); len(registers) > 0 {
		s.clients.completeAll(write, leader, registers)
		s.core.tell("%s acknowledges %s", leader, describeKeys(registers))
	}
}

// newBatch returns updates of unused keys, and keeps these for the later reads.
func (s *Updates) newBatch() []change {
	if !s.core.cluster.Marks.InRegisters() {
		key := s.clients.newKeys(1)[0]
		return []change{{key: key, op: s.clients.opOf(write, key)}}
	}
	written := s.registers.newNumber()
	s.clients.keep(written)
	batch := []change{s.registers.overwrite(written)}
	if s.HasSwaps() {
		swapped := s.registers.newNumber()
		s.clients.keep(swapped)
		batch = append(batch, swapOf(swapped, swapped, s.registers.newNumber()))
	}
	return batch
}

// next uses up a prepared batch. There must be one.
func (s *Updates) next() []change {
	batch := s.attempt.prepared[0]
	s.attempt.prepared = s.attempt.prepared[1:]
	return batch
}

func describeChanges(changes []change) string {
	return lists.And(lists.Map(changes, func(c change) string { return keyName(c.key) }))
}

// Offer sends a prepared batch to a node, and leaves its requests open.
func (s *Updates) Offer(node string) {
	// A node may submit an update again only after an election and a long timeout, and its client must still wait then.
	const minLifetime = 15 * time.Second
	lifetime := max(s.core.timeOf(3*openTime), minLifetime)
	changes := s.next()
	s.core.tellAs(evidence.ScriptLeftOpen, "updates of %s are tried at %s, and left open", describeChanges(changes), node)
	for _, c := range changes {
		sent := s.clients.sendOp(c.op, s.nodes.frontOf(node), c.key, lifetime)
		s.attempt.offered = append(s.attempt.offered, offer{change: c, request: sent})
	}
}

// offeredRequests returns the requests of [Updates.Offer].
func (s *Updates) offeredRequests() []*request {
	return lists.Map(s.attempt.offered, func(o offer) *request { return o.request })
}

// AwaitSent waits until the offered updates are on their way, which takes long if a client program has to start.
func (s *Updates) AwaitSent() {
	sent := s.core.await(s.core.cluster.Patience, func() bool {
		return !slices.ContainsFunc(s.offeredRequests(), (*request).isUnsent)
	})
	s.core.Expect(sent, "a client did not start")
}

// AwaitAnswers waits until the offered updates have their answers, for the time of some elections at most.
func (s *Updates) AwaitAnswers(elections float64) {
	s.AwaitTimeouts(elections, 0)
}

// AwaitTimeouts is like [Updates.AwaitAnswers], but has a lower bound for its limit, because a server's timeouts need
// not depend on its elections.
func (s *Updates) AwaitTimeouts(elections float64, least time.Duration) {
	s.core.await(max(s.core.timeOf(elections), least), func() bool { return haveEnded(s.offeredRequests()) })
}

// Overwrite reads the offered updates that have not succeeded at a leader, and overwrites the registers of those that
// have taken effect. It observes that there is such an update, of whose effect its own node cannot know.
func (s *Updates) Overwrite(leader string) Observation {
	var unsettled []offer
	s.core.locked(func() {
		unsettled = lists.Filter(s.attempt.offered, func(o offer) bool { return !o.request.succeeded() })
	})
	if len(unsettled) == 0 {
		return Hidden("every update was acknowledged in spite of the cut; if followers forward to the leader's client " +
			"port, that port needs `peer: true`")
	}
	applied := s.overwriteApplied(leader, lists.Map(unsettled, func(o offer) change { return o.change }))
	if applied == 0 {
		return Saw(false, "an update took effect without an acknowledgement")
	}
	node := unsettled[0].request.node
	return Seen("%s showed %s that %s had not acknowledged", leader, words.Plural(applied, "update"), node)
}

// overwriteApplied reads the keys of updates at a leader, and overwrites each register whose write has taken effect. It
// returns the number of updates that the reads have shown.
func (s *Updates) overwriteApplied(leader string, changes []change) (applied int) {
	reads := s.clients.completeAll(read, leader, lists.Map(changes, func(c change) int64 { return c.key }))
	if !s.core.isActive() {
		return 0
	}
	var overwrites []*request
	for i, c := range changes {
		if !s.shows(reads[i].result.Output, c) {
			continue
		}
		applied++
		if s.core.cluster.Marks.InRegisters() && c.op.F == register.Write {
			op := s.registers.overwrite(c.key).op
			overwrites = append(overwrites, s.clients.sendOp(op, s.nodes.frontOf(leader), c.key, s.core.requestTimeout()))
		}
	}
	s.core.await(s.core.requestTimeout(), func() bool { return haveEnded(overwrites) })
	s.core.tell("%s shows %s, and gets writes that replace %d of them", leader, words.Plural(applied, "update"),
		len(overwrites))
	return applied
}

// shows reports whether the answer to a read of its key shows that an update has taken effect.
func (s *Updates) shows(answer histories.Value, c change) bool {
	marks := s.core.cluster.Marks
	switch {
	case marks.InRegisters():
		// The first value of a register is its key.
		return !answer.IsNil() && !marks.Shows(answer, c.key)
	case marks.Takes():
		return !answer.IsNil()
	}
	return marks.Shows(answer, c.key)
}
