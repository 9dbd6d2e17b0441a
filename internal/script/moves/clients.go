package moves

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/workloads"
)

// Clients writes and reads keys. It writes each key once, with the key's own number as the value, so that no later
// write can cover a loss. The operations come from [Cluster].Marks, so a key may also be a set, a bank, or an element
// of a shared queue.
type Clients struct {
	core   *core
	nodes  *Nodes
	faults *Faults
	links  *Links

	usedKeys int64 // usedKeys counts the new keys of all attempts.
	// concurrency is how many requests of [Clients.Write] and [Clients.Read] are open at a time. It is batchSize, or 1
	// once [Clients.writeFirst] has found that the system does not answer concurrent requests.
	concurrency int
	keys        []int64 // keys has the sample of the keys that is read again. The lock of the core guards it.

	attempt clientState
}

// clientState has the requests of one attempt.
type clientState struct {
	firstKey    int   // firstKey is the position of the attempt's first key in [Clients].keys.
	earlierKeys int64 // earlierKeys counts the new keys of the earlier attempts.
	requests    []*request
	latest      request       // latest is the last acknowledged write.
	absent      []string      // absent has the nodes that were cut off or down at that acknowledgement.
	silence     time.Duration // silence is how long [Clients.insist] waited when it last got no answer.
}

// Writes are the writes of one move, which a script can look for on the nodes.
type Writes struct {
	requests []*request
	// term and lastIndex come from the status of the node before it got the writes. They are 0 unless that status has
	// the last index.
	term, lastIndex uint64
	cameLate        bool // cameLate is true if the node no longer led when the writes had been sent.
}

// Count returns the number of the writes.
func (w Writes) Count() int { return len(w.requests) }

func (w Writes) keys() []int64 { return lists.Map(w.requests, func(r *request) int64 { return r.key }) }

// Write writes count new keys at a node, and returns at the last acknowledgement. count must be at least 1. The attempt
// ends if a write does not succeed.
func (s *Clients) Write(node string, count int) Writes {
	if s.core.announce(move{kind: writes}).isReplaced {
		return s.omit(node, count)
	}
	w := s.newWrites(node)
	keys := s.newKeys(count)
	w.requests = s.completeAll(write, node, keys)
	if s.core.isActive() {
		s.noteAcknowledgement(w.requests[count-1])
	}
	s.core.tell("%s acknowledges %s", s.nodes.frontOf(node), describeKeys(keys))
	return w
}

// WriteSome is like [Clients.Write] on links that lose packets, where a correct leader may time out or step down. It
// stops at the first write that does not succeed, which ends the attempt only if no write has succeeded.
func (s *Clients) WriteSome(node string, count int) {
	if s.core.announce(move{kind: writes}).isReplaced {
		s.omit(node, count)
		return
	}
	front, timeout := s.nodes.frontOf(node), s.core.requestTimeout()
	var acknowledged Writes
	for part := range slices.Chunk(s.newKeys(count), s.concurrency) {
		requests := lists.Map(part, func(key int64) *request { return s.send(write, front, key, timeout) })
		if !s.core.await(timeout+s.core.cluster.Patience, func() bool { return haveEnded(requests) }) {
			s.core.Expect(false, "a client of %s did not return", node)
			return
		}
		succeeded := lists.Filter(requests, (*request).succeeded)
		acknowledged.requests = append(acknowledged.requests, succeeded...)
		if len(succeeded) < len(requests) {
			break
		}
	}
	s.core.Expect(acknowledged.Count() > 0, "no write at %s succeeded", node)
	if s.core.isActive() {
		s.noteAcknowledgement(acknowledged.requests[acknowledged.Count()-1])
		s.core.tell("%s acknowledges %s", front, words.Plural(acknowledged.Count(), "write"))
	}
}

// omit returns writes that are never sent, so that the script can go on as if it had made them.
func (s *Clients) omit(node string, count int) (w Writes) {
	for range count {
		w.requests = append(w.requests, &request{node: node, key: s.newKey()})
	}
	s.core.tell("the writes of %s at %s are left out", describeKeys(w.keys()), node)
	return w
}

// writeFirst makes the first writes of an attempt, which also test whether the system handles concurrent requests. If
// the healthy leader lets some of them time out but answers a single write, the script sends one request at a time from
// then on, because every attempt would otherwise end in the same way.
func (s *Clients) writeFirst(leader string) {
	term := s.nodes.Term(leader)
	timeout := s.core.requestTimeout()
	keys := s.newKeys(s.concurrency)
	requests := lists.Map(keys, func(key int64) *request { return s.send(write, leader, key, timeout) })
	if !s.core.await(timeout+s.core.cluster.Patience, func() bool { return haveEnded(requests) }) {
		s.core.Expect(false, "a client of %s did not return", leader)
		return
	}
	failed := lists.Filter(requests, func(r *request) bool { return !r.succeeded() })
	// A request that has failed long before its timeout must have got an answer.
	wasAnswered := func(r *request) bool { return r.endedAt-r.sentAt < timeout/2 }
	onlyTimedOut := !slices.ContainsFunc(failed, wasAnswered)
	switch {
	case len(failed) == 0:
		s.noteAcknowledgement(requests[len(requests)-1])
		s.core.tell("%s acknowledges %s", leader, describeKeys(keys))
	case s.concurrency > 1 && onlyTimedOut && s.nodes.Term(leader) == term:
		// The term is unchanged, so no election explains the timeouts.
		s.Write(leader, 1)
		if s.core.isActive() {
			s.concurrency = 1
		}
		s.core.tellAs(evidence.ScriptSerial, "a healthy leader left concurrent writes unanswered, "+
			"but answered a single one, so the script continues with one request at a time")
	default:
		s.core.Expect(false, "a write at %s did not succeed: %s", leader, failed[0].result.Error)
	}
}

// Read reads the keys of the attempt at a node, whether or not their writes were acknowledged.
func (s *Clients) Read(node string) {
	s.core.announce(move{kind: reads})
	s.readAll(node, s.keys[s.attempt.firstKey:])
}

// readAll reads some keys at a node, and returns the requests.
func (s *Clients) readAll(node string, keys []int64) []*request {
	s.core.tell("the keys are read at %s", s.nodes.frontOf(node))
	if s.core.cluster.Marks.SharesKey() {
		return s.drain(node)
	}
	return s.completeAll(read, node, keys)
}

// thoroughEvery is the distance between the new keys that [Clients.ReadThoroughly] reads. A larger one
// could skip a short range of lost keys, and a smaller one costs more reads.
const thoroughEvery = 3

// ReadThoroughly is like [Clients.Read] with a denser sample, which shows a lost part of a snapshot.
func (s *Clients) ReadThoroughly(node string) {
	s.Read(node)
	if s.core.cluster.Marks.SharesKey() {
		return
	}
	var keys []int64
	for n := s.usedKeys; n > s.attempt.earlierKeys; n -= thoroughEvery {
		keys = append(keys, int64(follow.NthKey(n)))
	}
	s.completeAll(read, node, keys)
}

// drain dequeues from the shared queue until it is empty. The number of requests is bounded by the number of writes,
// because a broken queue might never become empty.
func (s *Clients) drain(node string) (all []*request) {
	// The queue has one element for each used key at most, and those of the probes that wait until a node serves.
	const maxProbes = 1000
	maxBatches := (s.usedKeys + maxProbes) / batchSize
	for range maxBatches {
		// All keys share the queue, so it does not matter which ones the reads name.
		requests := s.completeAll(read, node, make([]int64, batchSize))
		all = append(all, requests...)
		gotNothing := func(r *request) bool { return !r.succeeded() || r.result.Output.IsNil() }
		if !s.core.isActive() || slices.ContainsFunc(requests, gotNothing) {
			break
		}
	}
	return all
}

// Glance sends the reads of [Clients.Read] all at once, and waits only briefly for their answers.
func (s *Clients) Glance(node string) {
	// A delayed round trip between the nodes takes two link delays, and the third one is a margin.
	const limitInDelays = 3
	s.core.tell("the keys are read at %s", s.nodes.frontOf(node))
	requests := s.sendAll(read, node, s.keys[s.attempt.firstKey:])
	s.core.await(limitInDelays*s.core.linkDelay(), func() bool { return haveEnded(requests) })
}

// PrepareTail opens the clients for a long [Clients.Tail] at a leader that still has its quorum. Client programs could
// otherwise take so long to start that the leader has stepped down. It opens them by sending count writes at once. A
// short tail needs none of that, because the first writes of the attempt have opened enough clients.
func (s *Clients) PrepareTail(leader string, count int) {
	if count <= batchSize || s.concurrency == 1 {
		return
	}
	// answerLimit is how long the writes may take, in elections. A client whose write is still open after that is not
	// free for the tail.
	const answerLimit = 3
	requests := s.sendAll(write, leader, s.newKeys(count))
	s.core.await(s.core.timeOf(answerLimit), func() bool { return haveEnded(requests) })
}

// Tail sends count writes to a leader that has lost its quorum, so that they stay uncommitted in its log. Their
// requests stay open. The attempt ends if the leader refuses more than half of them. If a partition is active,
// [Links.checkTail] later reports any of these writes that was acknowledged.
func (s *Clients) Tail(leader string, count int) Writes {
	// storeTime is how long the leader gets to store or refuse the writes, in elections. A shorter time would overlook
	// refusals, and a longer one uses up the time until the leader steps down.
	const storeTime = 0.1
	// retryTime is the pause before the writes are sent again, in elections.
	const retryTime = 0.15
	var w Writes
	var mostWereTaken bool
	// A new leader may refuse requests for a while, for example until the lease of its predecessor has ended.
	for end := s.core.now() + s.core.timeOf(winLimit); ; s.core.Wait(retryTime) {
		w = s.offer(leader, count)
		w.cameLate = s.nodes.hasRoles && s.nodes.Status(leader).Role == "follower"
		s.core.Wait(storeTime)
		mostWereTaken = s.core.holdsNow(func() bool {
			refusals := lists.Filter(w.requests, (*request).hasFailed)
			return 2*len(refusals) <= count
		})
		if mostWereTaken || s.core.now() >= end || !s.nodes.hasRoles || !s.nodes.Leads(leader) {
			break
		}
	}
	if s.links.attempt.partition != nil {
		s.links.attempt.tail.requests = append(s.links.attempt.tail.requests, w.requests...)
	}
	s.core.Expect(mostWereTaken, "%s refused the writes that were to stay uncommitted", leader)
	return w
}

// Offer sends two writes to each of the nodes, and does not wait for the answers. A node may refuse them or leave them
// open. A node that is named several times gets two writes each time.
func (s *Clients) Offer(nodes ...string) (all Writes) {
	const writesPerNode = 2
	for _, node := range nodes {
		all.requests = append(all.requests, s.offer(node, writesPerNode).requests...)
	}
	return all
}

// TryWrite sends one write to a node, and waits for its answer for the time of some elections at most.
func (s *Clients) TryWrite(node string, elections float64) Writes {
	w := s.offer(node, 1)
	s.core.await(s.core.timeOf(elections), func() bool { return haveEnded(w.requests) })
	return w
}

// offer sends count writes of new keys to a node, and returns when they are on their way.
func (s *Clients) offer(node string, count int) Writes {
	if s.core.announce(move{kind: writes}).isReplaced {
		return s.omit(node, count)
	}
	w := s.newWrites(node)
	keys := s.newKeys(count)
	front := s.nodes.frontOf(node)
	s.core.tellAs(evidence.ScriptLeftOpen, "writes of %s are tried at %s, and left open", describeKeys(keys), front)
	w.requests = s.sendAll(write, node, keys)
	return w
}

// Ask sends a read of the last acknowledged key to a node, which may refuse it or leave it open.
func (s *Clients) Ask(node string) {
	// arrivalTime is how long the read gets to reach the node, in elections. No event shows its arrival, and with a
	// shorter time the next move could overtake it.
	const arrivalTime = 0.05
	s.AskSoon(node)
	s.core.Wait(arrivalTime)
}

// AskSoon is like [Clients.Ask], but returns before the request has arrived.
func (s *Clients) AskSoon(node string) {
	s.core.announce(move{kind: reads})
	s.core.tell("a read of %s is tried at %s", keyName(s.attempt.latest.key), s.nodes.frontOf(node))
	s.sendAll(read, node, []int64{s.attempt.latest.key})
}

// AskUntilAnswered keeps reading the last acknowledged key at some nodes, so that it gets the very first answer.
func (s *Clients) AskUntilAnswered(nodes ...string) {
	s.core.announce(move{kind: reads})
	s.core.tell("%s is read at %s until there is an answer", keyName(s.attempt.latest.key), lists.And(nodes))
	s.insist(read, nodes, func() int64 { return s.attempt.latest.key })
}

// AskFollower is [Clients.AskUntilAnswered] for a follower, unless followers refuse requests.
func (s *Clients) AskFollower(node string) {
	if !s.core.cluster.OnlyLeaderWrites {
		s.AskUntilAnswered(node)
	}
}

// FollowersRefuse reports whether followers refuse writes instead of forwarding them.
func (s *Clients) FollowersRefuse() bool { return s.core.cluster.OnlyLeaderWrites }

// NeedForwarding ends a script if followers refuse writes.
func (s *Clients) NeedForwarding() {
	s.core.require(!s.core.cluster.OnlyLeaderWrites, "followers that forward writes to the leader")
}

// Unanswered returns those of the given writes that have not ended yet.
func (s *Clients) Unanswered(all ...Writes) (open Writes) {
	s.core.locked(func() {
		for _, w := range all {
			open.requests = append(open.requests, lists.Filter(w.requests, (*request).isOpen)...)
		}
	})
	return open
}

// Acknowledged observes the last write that was acknowledged.
func (s *Clients) Acknowledged() Observation {
	latest := s.attempt.latest
	return Seen("%s acknowledged %s%s", latest.node, keyName(latest.key), histories.InTerm(" in term %d", latest.term))
}

// ClientsWait observes that the clients of the writes have not timed out, so that a wrong answer would still reach
// them.
func (s *Clients) ClientsWait(w Writes) Observation {
	timedOut := func(r *request) bool { return r.ended && r.endedAt-r.sentAt >= s.core.timeOf(openTime) }
	if s.core.holdsNow(func() bool { return slices.ContainsFunc(w.requests, timedOut) }) {
		return Saw(false, "the clients of the tail still waited when it was replaced")
	}
	return Seen("%d of its clients wait, and the others have their answers", s.Unanswered(w).Count())
}

// CutInTime observes that the active partition began so soon after the last acknowledgement that the followers cannot
// have heard of the commit. It needs [Links.Delay], and the last move on the links must have cut some of them.
func (s *Clients) CutInTime() Observation {
	return s.Followed(s.links.attempt.partition, s.links.attempt.delay)
}

// Followed observes that the fault took effect less than within after the last acknowledgement.
func (s *Clients) Followed(f *Fault, within time.Duration) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	latest := s.attempt.latest
	after := s.faults.stateOf(f).since - latest.endedAt
	if after >= within {
		return Saw(false, "the %s came within %s of the acknowledgement", f.kind.fault, words.Duration(within))
	}
	return Seen("the %s came %s after %s acknowledged %s", f.kind.fault, words.Duration(after), latest.node,
		keyName(latest.key))
}

// readEverywhere reads the last acknowledged key at each node of a healed cluster. The checker of liveness measures the
// time until every node has answered, so that must not depend on what the script does next.
func (s *Clients) readEverywhere() {
	if !s.core.isActive() {
		return
	}
	ctx, cancel := context.WithTimeout(s.core.ctx, s.core.cluster.Patience)
	defer cancel()
	op := s.opOf(read, s.attempt.latest.key)
	// It reads twice, so that the checker of sessions has a pair to compare.
	err := s.core.cluster.Callers.ReadEverywhere(ctx, op, op)
	if ctx.Err() != nil {
		s.core.giveUp(stuck)
	}
	s.core.locked(func() { s.core.err = cmp.Or(s.core.err, err) })
}

// FinalReads returns the reads of the keys of all attempts. It is safe for concurrent use.
func (s *Clients) FinalReads() []workloads.Op {
	s.core.mu.Lock()
	defer s.core.mu.Unlock()
	keys := s.keys
	if len(keys) == 0 || s.core.cluster.Marks.SharesKey() {
		// A shared key needs only one read. Even without any key there is one, which shows whether the nodes serve.
		keys = []int64{int64(follow.NthKey(1))}
	}
	return lists.Map(keys, func(key int64) workloads.Op {
		op := s.opOf(read, key)
		op.Final = true
		op.Drains = s.core.cluster.Marks.Takes()
		return op
	})
}
