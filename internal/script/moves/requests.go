package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/workloads"
)

// Except for [registers], each key is written once, with its own number as the value, so that no later write can cover
// a loss. Writes and reads are those of [marks.Marks], so a key may also be a set, a bank, or an element of a shared
// queue.

const (
	read, write = "read", "write"
	// window is how many requests of [Player.Write] and [Player.Read] are open at a time, if the system
	// answers them.
	window = 4
	// openTime is the timeout of a request that is left open, in elections.
	openTime = 10
	// Of many writes in a row, the first and last few are read again, and a sample of those in between.
	sampleEnds, sampleEvery = 3, 16
)

// request is an operation that runs beside the script.
type request struct {
	node   string
	key    int64
	cancel context.CancelFunc

	sent, ended     bool
	sentAt, endedAt time.Duration
	result          histories.Operation
	term            uint64 // in which it was acknowledged, if a move has asked for that
}

func (r *request) isOpen() bool     { return !r.ended }
func (r *request) isUnsent() bool   { return !r.sent && !r.ended }
func (r *request) succeeded() bool  { return r.ended && r.result.Type == histories.OK }
func (r *request) wasRefused() bool { return r.ended && r.result.Type == histories.Fail }

func cancelAll(requests []*request) {
	for _, r := range requests {
		r.cancel()
	}
}

func keyName(key int64) string { return fmt.Sprint("k", key) }

func describeKeys(keys []int64) string {
	if len(keys) == 1 {
		return keyName(keys[0])
	}
	return keyName(keys[0]) + " to " + keyName(keys[len(keys)-1])
}

// Write writes new keys at a node, and returns at the last acknowledgement.
func (s *Player) Write(node string, count int) Writes {
	w := s.newWrites(node)
	keys := s.newKeys(count)
	w.requests = s.completeAll(write, node, keys)
	if s.isActive() {
		s.noteAcknowledgement(w.requests[count-1])
	}
	s.tell("%s acknowledges %s", node, describeKeys(keys))
	return w
}

// writeFirst is [Player.Write] at a healthy leader. If that answers some concurrent writes but lets others time out,
// the script continues with one request at a time, because the same would end every attempt.
func (s *Player) writeFirst(leader string) {
	term := s.Term(leader)
	timeout := s.requestTimeout()
	keys := s.newKeys(s.window)
	requests := lists.Map(keys, func(key int64) *request { return s.send(write, leader, key, timeout) })
	if !s.await(timeout+s.cluster.Patience, func() bool { return haveEnded(requests) }) {
		s.Expect(false, "a client of %s did not return", leader)
		return
	}
	failed := lists.Filter(requests, func(r *request) bool { return !r.succeeded() })
	wasAnswered := func(r *request) bool { return r.endedAt-r.sentAt < timeout/2 }
	switch {
	case len(failed) == 0:
		s.noteAcknowledgement(requests[len(requests)-1])
		s.tell("%s acknowledges %s", leader, describeKeys(keys))
	case s.window > 1 && !slices.ContainsFunc(failed, wasAnswered) && s.Term(leader) == term:
		s.Write(leader, 1)
		if s.isActive() {
			s.window = 1
		}
		s.tellAs(evidence.ScriptSerial, "a healthy leader left concurrent writes unanswered, but answered a single one, "+
			"so the script continues with one request at a time")
	default:
		s.Expect(false, "a write at %s did not succeed: %s", leader, failed[0].result.Error)
	}
}

// requestTimeout returns the timeout of a request that is to succeed.
func (s *Player) requestTimeout() time.Duration { return max(s.cluster.OpTimeout, s.timeOf(3)) }

// Read reads the keys of the attempt at a node, whether or not their writes were acknowledged.
func (s *Player) Read(node string) {
	s.tell("the keys are read at %s", node)
	if s.cluster.Marks.SharesKey() {
		s.drain(node)
		return
	}
	s.completeAll(read, node, s.keys[s.attempt.firstKey:])
}

// drain dequeues from the shared queue until it is empty. Only a broken one returns more elements than were written.
func (s *Player) drain(node string) {
	for range s.written/window + 1 {
		requests := s.completeAll(read, node, make([]int64, window))
		isEmpty := func(r *request) bool { return !r.succeeded() || r.result.Output.IsNil() }
		if !s.isActive() || slices.ContainsFunc(requests, isEmpty) {
			return
		}
	}
}

// Glance sends the reads of [Player.Read] all at once, and waits for about one delayed round trip.
func (s *Player) Glance(node string) {
	s.tell("the keys are read at %s", node)
	requests := s.sendAll(read, node, s.keys[s.attempt.firstKey:])
	s.await(3*s.linkDelay(), func() bool { return haveEnded(requests) })
}

// OpenClients opens the clients for a long [Player.Tail] at a leader that still has its quorum. Client programs could
// otherwise take so long to start that the leader has stepped down.
func (s *Player) OpenClients(leader string, count int) {
	if count <= window || s.window == 1 {
		return
	}
	requests := s.sendAll(write, leader, s.newKeys(count))
	s.await(s.timeOf(3), func() bool { return haveEnded(requests) })
}

// Tail leaves uncommitted entries in the log of a leader that has lost its quorum. Their requests stay open.
func (s *Player) Tail(leader string, count int) Writes {
	w := s.offer(leader, count)
	w.cameLate = s.hasRoles && s.Status(leader).Role == "follower"
	s.Wait(0.1)
	taken := s.await(0, func() bool { return 2*len(lists.Filter(w.requests, (*request).wasRefused)) <= count })
	if s.attempt.partition != nil {
		s.attempt.tail.requests = append(s.attempt.tail.requests, w.requests...)
	}
	s.Expect(taken, "%s refused the writes that were to stay uncommitted", leader)
	return w
}

// Offer sends a few writes to each of some nodes, which may refuse them or leave them open.
func (s *Player) Offer(nodes ...string) (all Writes) {
	for _, node := range nodes {
		all.requests = append(all.requests, s.offer(node, 2).requests...)
	}
	return all
}

// TryWrite sends one write to a node, and waits for its answer for the time of some elections at most.
func (s *Player) TryWrite(node string, elections float64) Writes {
	w := s.offer(node, 1)
	s.await(s.timeOf(elections), func() bool { return haveEnded(w.requests) })
	return w
}

func (s *Player) offer(node string, count int) Writes {
	w := s.newWrites(node)
	keys := s.newKeys(count)
	s.tellAs(evidence.ScriptLeftOpen, "%s gets writes of %s, which are left open", node, describeKeys(keys))
	w.requests = s.sendAll(write, node, keys)
	return w
}

// Ask sends a read of the last acknowledged key to a node, which may refuse it or leave it open.
func (s *Player) Ask(node string) {
	s.AskSoon(node)
	s.Wait(0.05) // for the request to arrive
}

// AskSoon is like [Player.Ask], but returns before the request has arrived.
func (s *Player) AskSoon(node string) {
	s.tell("%s gets a read of %s", node, keyName(s.attempt.latest.key))
	s.sendAll(read, node, []int64{s.attempt.latest.key})
}

// AskUntilAnswered keeps reading the last acknowledged key at some nodes, so that it gets the very first answer.
func (s *Player) AskUntilAnswered(nodes ...string) {
	s.tell("%s is read at %s until there is an answer", keyName(s.attempt.latest.key), lists.And(nodes))
	s.insist(read, nodes, func() int64 { return s.attempt.latest.key })
}

// AskFollower is [Player.AskUntilAnswered] for a follower, unless followers refuse requests.
func (s *Player) AskFollower(node string) {
	if !s.cluster.OnlyLeaderWrites {
		s.AskUntilAnswered(node)
	}
}

// readEverywhere reads a key at each node of a healed cluster. The checker of liveness measures the time until every
// node has answered, so that must not depend on what the script does next.
func (s *Player) readEverywhere() {
	if !s.isActive() {
		return
	}
	ctx, cancel := s.cluster.Clock.WithTimeout(s.ctx, s.cluster.Patience)
	defer cancel()
	op := s.opOf(read, s.attempt.latest.key)
	err := s.cluster.Callers.ReadEverywhere(ctx, op, op) // twice, so that the checker of sessions has a pair to compare
	if ctx.Err() != nil {
		s.giveUp(stuck)
	}
	s.locked(func() { s.err = cmp.Or(s.err, err) })
}

// FinalReads returns the reads of the keys of all attempts. It is safe for concurrent use.
func (s *Player) FinalReads() []workloads.Op {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := s.keys
	if len(keys) == 0 || s.cluster.Marks.SharesKey() { // the reads also show whether the nodes have recovered
		keys = []int64{int64(follow.NthKey(1))}
	}
	return lists.Map(keys, func(key int64) workloads.Op {
		op := s.opOf(read, key)
		op.Final = true
		op.Drains = s.cluster.Marks.Takes()
		return op
	})
}

// opOf returns the read or the write of a key as an operation of the workload.
func (s *Player) opOf(f string, key int64) workloads.Op {
	name := s.cluster.Marks.Key(keyName(key))
	if f == write {
		return s.cluster.Marks.WriteOp(name, key)
	}
	return s.cluster.Marks.ReadOp(name)
}

func (s *Player) newKey() int64 {
	s.written++
	return int64(follow.NthKey(s.written))
}

// newKeys returns unused keys, and keeps a sample of them for the later reads.
func (s *Player) newKeys(count int) []int64 {
	keys := make([]int64, count)
	if !s.isActive() {
		return keys
	}
	for i := range keys {
		keys[i] = s.newKey()
		if i < sampleEnds || i >= count-sampleEnds || i%sampleEvery == 0 {
			s.keep(keys[i])
		}
	}
	return keys
}

func (s *Player) keep(key int64) { s.locked(func() { s.keys = append(s.keys, key) }) }

// completeAll performs an operation on each key, and expects that all succeed.
func (s *Player) completeAll(f, node string, keys []int64) (completed []*request) {
	front := s.frontOf(node)
	timeout := s.requestTimeout()
	for part := range slices.Chunk(keys, s.window) {
		for _, r := range lists.Map(part, func(key int64) *request { return s.send(f, front, key, timeout) }) {
			ended := s.await(timeout+s.cluster.Patience, func() bool { return r.ended })
			if !ended {
				s.Expect(false, "a client of %s did not return", node)
				return completed
			}
			s.Expect(r.succeeded(), "a %s at %s did not succeed: %s", f, node, r.result.Error)
			completed = append(completed, r)
		}
	}
	return completed
}

// sendAll returns when an operation on each key is on its way.
func (s *Player) sendAll(f, node string, keys []int64) []*request {
	front := s.frontOf(node)
	requests := lists.Map(keys, func(key int64) *request { return s.send(f, front, key, s.timeOf(openTime)) })
	sent := s.await(s.cluster.Patience, func() bool { return !slices.ContainsFunc(requests, (*request).isUnsent) })
	s.Expect(sent, "a client of %s did not start", node)
	return requests
}

// insist is [Player.repeat] for a quorum that must serve. It continues for a while after the quorum should have served,
// so that the checkers have the evidence if it does not.
func (s *Player) insist(f string, nodes []string, nextKey func() int64) *request {
	s.expectCandidate(nodes...)
	if first := s.tryUnderDelays(f, nodes, nextKey); first != nil {
		return first
	}
	began := s.now()
	first := s.repeat(f, nodes, nextKey, s.cluster.Patience+3*max(s.cluster.OpTimeout, s.cluster.Election))
	if first == nil && s.isActive() {
		s.attempt.silence = s.now() - began
		text := fmt.Sprintf("no %s succeeded at %s for %s", f, lists.And(s.membersOf(nodes...)),
			words.Duration(s.attempt.silence))
		s.record(evidence.ScriptStalled, text)
		s.Expect(false, "%s", text)
		s.giveUp(stuck)
	}
	return first
}

// repeat repeats an operation at some nodes, and returns the first request that succeeds within a limit, or nil. A node
// may have forwarded a request to a leader that is gone, so it gets another one before that has timed out.
func (s *Player) repeat(f string, nodes []string, nextKey func() int64, limit time.Duration) *request {
	nodes = s.membersOf(nodes...)
	began := s.now()
	longest := max(s.cluster.OpTimeout, s.cluster.Election)
	var requests []*request
	defer func() { cancelAll(requests) }()
	latest := make(map[string]*request)
	leader := ""
	for waited := time.Duration(0); s.isActive() && waited <= limit; waited = s.now() - began {
		timeout := min(max(s.cluster.Election, waited/2), longest)
		former := leader
		leader = s.leaderAmong(nodes)
		for _, node := range nodes {
			last := latest[node]
			hasWon := node == leader && node != former
			isDue := func() bool { // a client program that still starts would only be slowed down by another one
				return !last.isUnsent() && (hasWon || s.now()-last.sentAt > timeout/3 || !last.isOpen())
			}
			if last == nil || s.await(0, isDue) {
				latest[node] = s.send(f, node, nextKey(), timeout)
				requests = append(requests, latest[node])
			}
		}
		first := -1
		s.await(max(s.cluster.Election, waited/2)/12, func() bool {
			first = slices.IndexFunc(requests, (*request).succeeded)
			return first >= 0
		})
		if first >= 0 {
			return requests[first]
		}
	}
	return nil
}

// send begins the read or the write of a key.
func (s *Player) send(f, node string, key int64, timeout time.Duration) *request {
	return s.sendOp(s.opOf(f, key), node, key, timeout)
}

// sendOp begins an operation on a key.
func (s *Player) sendOp(op workloads.Op, node string, key int64, timeout time.Duration) *request {
	ctx, cancel := s.cluster.Clock.WithCancel(s.ctx)
	r := &request{node: node, key: key, cancel: cancel}
	s.attempt.requests = append(s.attempt.requests, r)
	if !s.isActive() {
		return r
	}
	op.Node = node
	s.work.Go(func(context.Context) error {
		result, err := s.cluster.Callers.Call(ctx, op, timeout, func() {
			s.locked(func() {
				r.sent = true
				r.sentAt = s.now()
			})
		})
		s.locked(func() {
			r.ended = true
			r.endedAt = s.now()
			r.result = result
			if !errors.Is(err, clientloop.ErrStop) { // the history has the loss of that node
				s.err = cmp.Or(s.err, err)
			}
		})
		return nil
	})
	return r
}
