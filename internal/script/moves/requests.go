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
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/workloads"
)

// These are the operations on a key, as the story names them.
const read, write = "read", "write"

const (
	// batchSize is how many requests a move sends together to a system that answers concurrent requests.
	batchSize = 4
	// openTime is the timeout of a request that is left open, in elections. It must outlast the moves that the script
	// makes meanwhile, or the client would give up before the situation has occurred.
	openTime = 10
)

// Of many writes in a row, only a sample is read again.
const (
	sampleEnds  = 3  // sampleEnds is how many keys at each end belong to the sample.
	sampleEvery = 16 // sampleEvery is the distance between the sampled keys in between.
)

// request is an operation that runs beside the script.
type request struct {
	node   string
	key    int64
	cancel context.CancelFunc
	term   uint64 // term is the term of the acknowledgement, if a move has asked for it.

	// The lock of the core guards the following fields until the request has ended.
	sent, ended     bool
	sentAt, endedAt time.Duration
	result          histories.Operation
}

func (r *request) isOpen() bool    { return !r.ended }
func (r *request) isUnsent() bool  { return !r.sent && !r.ended }
func (r *request) succeeded() bool { return r.ended && r.result.Type == histories.OK }
func (r *request) hasFailed() bool { return r.ended && r.result.Type == histories.Fail }

// hasTrackedKey reports whether the key of the request is one that is looked for in the files of the nodes.
func (r *request) hasTrackedKey() bool { return follow.Key(r.key).IsValid() }

func haveEnded(requests []*request) bool { return !slices.ContainsFunc(requests, (*request).isOpen) }

// haveAnswers reports whether each request has succeeded or was refused by the system. Other failures do not count.
func haveAnswers(requests []*request) bool {
	return !slices.ContainsFunc(requests, func(r *request) bool { return !r.succeeded() && !r.result.Refused })
}

func cancelAll(requests []*request) {
	for _, r := range requests {
		r.cancel()
	}
}

// keyName returns the name of a key in the story and in the operations on registers.
func keyName(key int64) string { return fmt.Sprint("k", key) }

// describeKeys names a range of keys, which must not be empty, by its first and last key.
func describeKeys(keys []int64) string {
	if len(keys) == 1 {
		return keyName(keys[0])
	}
	return keyName(keys[0]) + " to " + keyName(keys[len(keys)-1])
}

// newWrites returns an empty [Writes] with the term and the last index that the node has before it gets them.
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

// newKey returns an unused key. Unlike [Clients.newKeys], it does not keep the key for the later reads.
func (s *Clients) newKey() int64 {
	s.usedKeys++
	return int64(follow.NthKey(s.usedKeys))
}

// newKeys returns unused keys, and keeps a sample of them for the later reads. If the attempt has ended, it uses up no
// keys and returns count zeros, which are never sent.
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

// keep adds a key to those that are read again later.
func (s *Clients) keep(key int64) { s.core.locked(func() { s.keys = append(s.keys, key) }) }

// keepLast keeps the last sampleEnds of the keys for the later reads.
func (s *Clients) keepLast(keys []int64) {
	for _, key := range keys[max(len(keys)-sampleEnds, 0):] {
		s.keep(key)
	}
}

// noteAcknowledgement notes r as the last acknowledged write, and which nodes cannot have it because they were down or
// cut off.
func (s *Clients) noteAcknowledgement(r *request) {
	s.attempt.latest = *r
	s.attempt.absent = lists.Filter(s.core.cluster.Nodes, func(node string) bool {
		isDown := func(f *Fault) bool { return f.end != nil && f.endsProcess() && slices.Contains(f.nodes, node) }
		isCut := slices.Contains(s.links.attempt.cuts, faultspec.Pair{From: r.node, To: node})
		return isCut || slices.ContainsFunc(s.faults.attempt.faults, isDown)
	})
}

// expectCandidate ends the attempt if, among the given nodes, only witnesses can have the last write. No node that may
// lead could then win an election.
func (s *Clients) expectCandidate(nodes ...string) {
	upToDate := schedule.Without(s.nodes.membersOf(nodes...), s.attempt.absent)
	witnesses := lists.Filter(upToDate, s.nodes.isWitness)
	onlyWitnesses := len(witnesses) > 0 && len(witnesses) == len(upToDate)
	if !onlyWitnesses || !s.core.isActive() {
		return
	}
	s.core.tellAs(evidence.ScriptWitness, "only %s could win an election", lists.And(witnesses))
	s.core.Expect(false, "only %s could win an election, but `never-lead` rules that out", lists.And(witnesses))
	if s.core.misses > 0 {
		// After a miss, placeWitnesses has already tried the witnesses in the other position.
		s.core.giveUp(refused)
	}
}

// completeAll performs the operation f on each key, and ends the attempt unless all succeed. The result has a request
// for each key only if the attempt is still active.
func (s *Clients) completeAll(f, node string, keys []int64) (completed []*request) {
	front := s.nodes.frontOf(node)
	timeout := s.core.requestTimeout()
	for part := range slices.Chunk(keys, s.concurrency) {
		requests := lists.Map(part, func(key int64) *request { return s.send(f, front, key, timeout) })
		for _, r := range requests {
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

// insist is [Clients.repeat] for a quorum that must serve, and returns the first request that succeeds. If none does,
// it records the stall, ends the script, and returns nil.
func (s *Clients) insist(f string, nodes []string, nextKey func() int64) *request {
	s.expectCandidate(nodes...)
	if first := s.tryWhileDisturbed(f, nodes, nextKey); first != nil {
		return first
	}
	began := s.core.now()
	// The requests go on for several timeouts after the quorum should have served. With fewer, the checkers might find
	// no request that began and failed after that time, which is their evidence of the stall.
	const overtimeInTimeouts = 3
	overtime := overtimeInTimeouts * s.maxRepeatTimeout()
	first := s.repeat(f, nodes, nextKey, s.core.cluster.Patience+overtime)
	if first == nil && s.core.isActive() {
		s.attempt.silence = s.core.now() - began
		text := fmt.Sprintf("no %s succeeded at %s for %s", f, lists.And(s.nodes.membersOf(nodes...)),
			words.Duration(s.attempt.silence))
		if !s.core.isVaried() {
			s.core.record(evidence.ScriptStalled, text)
		}
		s.core.Expect(false, "%s", text)
		s.core.giveUp(stuck)
	}
	return first
}

// These say how long a quorum gets before a disturbance is taken for the cause of its silence, in elections.
const (
	patienceUnderDelays    = 10
	patienceUnderVariation = 5
)

// tryWhileDisturbed is [Clients.repeat] while delayed goroutines or the change of a varied script may keep a quorum
// from serving. It ends each disturbance under which no request succeeds, so that the caller can insist.
func (s *Clients) tryWhileDisturbed(f string, nodes []string, nextKey func() int64) *request {
	if s.faults.attempt.delays != nil {
		if first := s.repeat(f, nodes, nextKey, s.core.timeOf(patienceUnderDelays)); first != nil {
			return first
		}
		s.faults.endDelays()
	}
	if s.core.isVaried() {
		if first := s.repeat(f, nodes, nextKey, s.core.timeOf(patienceUnderVariation)); first != nil {
			return first
		}
		s.core.announce(move{kind: stalls})
	}
	return nil
}

// repeat repeats the operation f at each of the nodes, with keys from nextKey, and returns the first request that
// succeeds. It returns nil after limit. The other requests are cancelled.
func (s *Clients) repeat(f string, nodes []string, nextKey func() int64, limit time.Duration) *request {
	nodes = s.nodes.membersOf(nodes...)
	began := s.core.now()
	maxTimeout := s.maxRepeatTimeout()
	var requests []*request
	defer func() { cancelAll(requests) }()
	lastAt := make(map[string]*request)
	leader := ""
	for waited := time.Duration(0); s.core.isActive() && waited <= limit; waited = s.core.now() - began {
		// The timeouts and the pauses stay the same for steadyElections, within which a quorum usually has a leader.
		// They then grow with the time that has passed, so that a long stall does not flood the history with requests.
		const steadyElections = 2
		pace := max(s.core.cluster.Election, waited/steadyElections)
		timeout := min(pace, maxTimeout)
		formerLeader := leader
		leader = s.nodes.leaderAmong(nodes)
		for _, node := range nodes {
			hasJustWon := node == leader && node != formerLeader
			if s.needsAnotherRequest(lastAt[node], hasJustWon, timeout) {
				lastAt[node] = s.send(f, node, nextKey(), timeout)
				requests = append(requests, lastAt[node])
			}
		}
		if first := s.awaitSuccess(requests, pace/pollsPerPace); first != nil {
			return first
		}
	}
	return nil
}

// maxRepeatTimeout returns the longest timeout that [Clients.repeat] gives a request.
func (s *Clients) maxRepeatTimeout() time.Duration {
	return max(s.core.cluster.OpTimeout, s.core.cluster.Election)
}

// pollsPerPace is how often [Clients.repeat] looks for a leader and for due requests within an election. It looks less
// often as it slows down.
const pollsPerPace = 12

// needsAnotherRequest reports whether [Clients.repeat] is to send a request to a node now. last is the previous request
// to that node, or nil. hasJustWon says that the node was newly seen to lead.
func (s *Clients) needsAnotherRequest(last *request, hasJustWon bool, timeout time.Duration) bool {
	if last == nil {
		return true
	}
	return s.core.holdsNow(func() bool {
		if last.isUnsent() {
			// A client program that is still starting would only be slowed down by another one.
			return false
		}
		// The last request may have been forwarded to a leader that is gone, so do not await its timeout. More requests
		// per timeout would find a new leader sooner, but leave more operations without a result for the checkers.
		const requestsPerTimeout = 3
		isOverdue := s.core.now()-last.sentAt > timeout/requestsPerTimeout
		return hasJustWon || isOverdue || !last.isOpen()
	})
}

// awaitSuccess waits up to limit until one of the requests has succeeded, and returns it. Otherwise it returns nil.
func (s *Clients) awaitSuccess(requests []*request, limit time.Duration) (first *request) {
	s.core.await(limit, func() bool {
		if i := slices.IndexFunc(requests, (*request).succeeded); i >= 0 {
			first = requests[i]
		}
		return first != nil
	})
	return first
}

// send begins the read or the write of a key.
func (s *Clients) send(f, node string, key int64, timeout time.Duration) *request {
	return s.sendOp(s.opOf(f, key), node, key, timeout)
}

// sendOp begins an operation on a key at a single node, and returns at once. The request is updated under the lock of
// the core as it proceeds. If the attempt has ended, the request is never sent.
func (s *Clients) sendOp(op workloads.Op, node string, key int64, timeout time.Duration) *request {
	ctx, cancel := context.WithCancel(s.core.ctx)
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
			if !errors.Is(err, clientloop.ErrStop) {
				// ErrStop is no failure of the harness, because the history already records the loss of the node.
				s.core.err = cmp.Or(s.core.err, err)
			}
		})
		return nil
	})
	return r
}
