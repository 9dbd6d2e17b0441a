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
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
)

const (
	read, write = "read", "write"
	// window is how many requests of [Clients.Write] and [Clients.Read] are open at a time, if the system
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
	term            uint64 // term is the term of the acknowledgement, if a move has asked for it.
}

func (r *request) isOpen() bool     { return !r.ended }
func (r *request) isUnsent() bool   { return !r.sent && !r.ended }
func (r *request) succeeded() bool  { return r.ended && r.result.Type == histories.OK }
func (r *request) wasRefused() bool { return r.ended && r.result.Type == histories.Fail }

func (r *request) isFollowed() bool { return follow.Key(r.key).IsValid() }

func haveEnded(requests []*request) bool { return !slices.ContainsFunc(requests, (*request).isOpen) }

func haveAnswers(requests []*request) bool {
	return !slices.ContainsFunc(requests, func(r *request) bool { return !r.succeeded() && !r.result.Refused })
}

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

// newWrites returns the writes that a node is about to get.
func (s *Clients) newWrites(node string) Writes {
	if !s.nodes.hasLastIndex {
		return Writes{}
	}
	status := s.nodes.statusOf(s.nodes.frontOf(node))
	return Writes{term: status.Term, lastIndex: status.Last}
}

// opOf returns the read or the write of a key as an operation of the workload.
func (s *Clients) opOf(f string, key int64) workloads.Op {
	name := s.core.cluster.Marks.Key(keyName(key))
	if f == write {
		return s.core.cluster.Marks.WriteOp(name, key)
	}
	return s.core.cluster.Marks.ReadOp(name)
}

func (s *Clients) newKey() int64 {
	s.written++
	return int64(follow.NthKey(s.written))
}

// newKeys returns unused keys, and keeps a sample of them for the later reads.
func (s *Clients) newKeys(count int) []int64 {
	keys := make([]int64, count)
	if !s.core.isActive() {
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

func (s *Clients) keep(key int64) { s.core.locked(func() { s.keys = append(s.keys, key) }) }

// keepLast keeps the last of some keys for the later reads.
func (s *Clients) keepLast(keys []int64) {
	for _, key := range keys[max(len(keys)-sampleEnds, 0):] {
		s.keep(key)
	}
}

// noteAcknowledgement notes the last acknowledged write, and the nodes that can have it.
func (s *Clients) noteAcknowledgement(r *request) {
	s.attempt.latest = *r
	s.attempt.absent = lists.Filter(s.core.cluster.Nodes, func(node string) bool {
		isDown := func(f *Fault) bool { return f.end != nil && f.endsProcess() && slices.Contains(f.nodes, node) }
		isCut := slices.Contains(s.links.attempt.cuts, faultspec.Pair{From: r.node, To: node})
		return isCut || slices.ContainsFunc(s.faults.attempt.faults, isDown)
	})
}

// expectCandidate ends the attempt if only witnesses among some nodes can win an election.
func (s *Clients) expectCandidate(nodes ...string) {
	complete := schedule.Without(s.nodes.membersOf(nodes...), s.attempt.absent)
	witnesses := lists.Filter(complete, s.nodes.isWitness)
	if len(witnesses) == 0 || len(witnesses) < len(complete) || !s.core.isActive() {
		return
	}
	s.core.tellAs(evidence.ScriptWitness, "only %s could win an election", lists.And(witnesses))
	s.core.Expect(false, "only %s could win an election, but `never-lead` rules that out", lists.And(witnesses))
	if s.core.misses > 0 { // The witnesses have had both parts.
		s.core.giveUp(refused)
	}
}

// completeAll performs an operation on each key, and expects that all succeed.
func (s *Clients) completeAll(f, node string, keys []int64) (completed []*request) {
	front := s.nodes.frontOf(node)
	timeout := s.core.requestTimeout()
	for part := range slices.Chunk(keys, s.window) {
		for _, r := range lists.Map(part, func(key int64) *request { return s.send(f, front, key, timeout) }) {
			ended := s.core.await(timeout+s.core.cluster.Patience, func() bool { return r.ended })
			if !ended {
				s.core.Expect(false, "a client of %s did not return", node)
				return completed
			}
			s.core.Expect(r.succeeded(), "a %s at %s did not succeed: %s", f, node, r.result.Error)
			completed = append(completed, r)
		}
	}
	return completed
}

// sendAll returns when an operation on each key is on its way.
func (s *Clients) sendAll(f, node string, keys []int64) []*request {
	front := s.nodes.frontOf(node)
	requests := lists.Map(keys, func(key int64) *request { return s.send(f, front, key, s.core.timeOf(openTime)) })
	sent := s.core.await(s.core.cluster.Patience, func() bool {
		return !slices.ContainsFunc(requests, (*request).isUnsent)
	})
	s.core.Expect(sent, "a client of %s did not start", node)
	return requests
}

// insist is [Clients.repeat] for a quorum that must serve. It continues for a while after the quorum should have
// served, so that the checkers have the evidence if it does not.
func (s *Clients) insist(f string, nodes []string, nextKey func() int64) *request {
	s.expectCandidate(nodes...)
	if first := s.tryUnderDelays(f, nodes, nextKey); first != nil {
		return first
	}
	began := s.core.now()
	first := s.repeat(f, nodes, nextKey, s.core.cluster.Patience+3*max(s.core.cluster.OpTimeout, s.core.cluster.Election))
	if first == nil && s.core.isActive() {
		s.attempt.silence = s.core.now() - began
		text := fmt.Sprintf("no %s succeeded at %s for %s", f, lists.And(s.nodes.membersOf(nodes...)),
			words.Duration(s.attempt.silence))
		s.core.record(evidence.ScriptStalled, text)
		s.core.Expect(false, "%s", text)
		s.core.giveUp(stuck)
	}
	return first
}

// patienceUnderDelays is how long a quorum gets before the delays are taken for the cause of its silence, in elections.
const patienceUnderDelays = 10

// tryUnderDelays is [Clients.repeat] while goroutines are delayed. It ends the delays if no request succeeds, so that
// the caller can insist.
func (s *Clients) tryUnderDelays(f string, nodes []string, nextKey func() int64) *request {
	if s.faults.attempt.delays == nil {
		return nil
	}
	first := s.repeat(f, nodes, nextKey, s.core.timeOf(patienceUnderDelays))
	if first == nil {
		s.faults.endDelays()
	}
	return first
}

// repeat repeats an operation at some nodes, and returns the first request that succeeds within a limit, or nil. A node
// may have forwarded a request to a leader that is gone, so it gets another one before that has timed out.
func (s *Clients) repeat(f string, nodes []string, nextKey func() int64, limit time.Duration) *request {
	nodes = s.nodes.membersOf(nodes...)
	began := s.core.now()
	longest := max(s.core.cluster.OpTimeout, s.core.cluster.Election)
	var requests []*request
	defer func() { cancelAll(requests) }()
	latest := make(map[string]*request)
	leader := ""
	for waited := time.Duration(0); s.core.isActive() && waited <= limit; waited = s.core.now() - began {
		timeout := min(max(s.core.cluster.Election, waited/2), longest)
		former := leader
		leader = s.nodes.leaderAmong(nodes)
		for _, node := range nodes {
			last := latest[node]
			hasWon := node == leader && node != former
			isDue := func() bool { // A client program that still starts would only be slowed down by another one.
				return !last.isUnsent() && (hasWon || s.core.now()-last.sentAt > timeout/3 || !last.isOpen())
			}
			if last == nil || s.core.await(0, isDue) {
				latest[node] = s.send(f, node, nextKey(), timeout)
				requests = append(requests, latest[node])
			}
		}
		first := -1
		s.core.await(max(s.core.cluster.Election, waited/2)/12, func() bool {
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
func (s *Clients) send(f, node string, key int64, timeout time.Duration) *request {
	return s.sendOp(s.opOf(f, key), node, key, timeout)
}

// sendOp begins an operation on a key.
func (s *Clients) sendOp(op workloads.Op, node string, key int64, timeout time.Duration) *request {
	ctx, cancel := s.core.cluster.Clock.WithCancel(s.core.ctx)
	r := &request{node: node, key: key, cancel: cancel}
	s.attempt.requests = append(s.attempt.requests, r)
	if !s.core.isActive() {
		return r
	}
	op.Node = node
	s.core.work.Go(func(context.Context) error {
		result, err := s.core.cluster.Callers.Call(ctx, op, timeout, func() {
			s.core.locked(func() {
				r.sent = true
				r.sentAt = s.core.now()
			})
		})
		s.core.locked(func() {
			r.ended = true
			r.endedAt = s.core.now()
			r.result = result
			if !errors.Is(err, clientloop.ErrStop) { // The history has the loss of that node.
				s.core.err = cmp.Or(s.core.err, err)
			}
		})
		return nil
	})
	return r
}
