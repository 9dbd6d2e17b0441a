package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Flood keeps writing new keys at every node for the time of some elections, and leaves the last writes open. It
// returns the writes that were open at any moment of that time.
func (s *Clients) Flood(elections float64) (w Writes) {
	const (
		interval    = 0.01 // interval is the time between two writes at a node, in elections.
		openPerNode = 2
	)
	w = s.Unanswered(Writes{requests: s.attempt.requests})
	s.core.tellAs(evidence.ScriptLeftOpen, "writes are tried at every node")
	for end := s.core.now() + s.core.timeOf(elections); s.core.isActive() && s.core.now() < end; {
		s.core.Wait(interval)
		open := s.Unanswered(w).requests
		for _, node := range s.core.cluster.Nodes {
			if len(lists.Filter(open, func(r *request) bool { return r.node == node })) < openPerNode {
				w.requests = append(w.requests, s.send(write, node, s.newKey(), s.core.timeOf(openTime)))
			}
		}
	}
	return w
}

// ForbidWrongResults waits for all requests of the attempt, which must be writes, and reads their keys at a node. It
// records a write that has taken effect although it has failed. If isDurable is true, it also records one that is
// missing although it has succeeded.
func (s *Clients) ForbidWrongResults(node string, isDurable bool) {
	writes := s.attempt.requests
	haveReturned := s.core.await(s.core.timeOf(openTime)+s.core.cluster.Patience, func() bool { return haveEnded(writes) })
	s.core.Expect(haveReturned, "a client did not return")
	if !s.core.isActive() {
		return
	}
	writes = lists.Filter(writes, func(w *request) bool { return w.hasFailed() || isDurable && w.succeeded() })
	reads := s.readAll(node, Writes{requests: writes}.keys())
	// If no answer shows a mark by itself, the checkers of the workload judge these reads.
	if !s.core.isActive() || !s.core.cluster.Marks.CanFind() {
		return
	}
	for _, w := range writes {
		isThere := slices.ContainsFunc(reads, func(r *request) bool { return s.shows(r, w.key) })
		switch at := w.result.Node; {
		case isThere && w.hasFailed():
			s.core.forbid(evidence.ScriptForbidden, at, "the write of %s at %s took effect, but the client reported a "+
				"definite failure: %s", keyName(w.key), at, w.result.Error)
			return
		case !isThere && w.succeeded():
			s.core.forbid(evidence.ScriptForbidden, at, "%s acknowledged %s, but its value is lost", at, keyName(w.key))
			return
		}
	}
}

// shows reports whether a read that has ended has returned the value of a key.
func (s *Clients) shows(r *request, key int64) bool {
	if s.core.cluster.Marks.Takes() {
		return r.result.Output.Equal(histories.Int(key))
	}
	return r.key == key && s.core.cluster.Marks.Shows(r.result.Output, key)
}

// SomeFailed observes that some of the writes have failed definitely.
func (s *Clients) SomeFailed(w Writes) Observation {
	failed := 0
	s.core.locked(func() { failed = len(lists.Filter(w.requests, (*request).hasFailed)) })
	if failed == 0 {
		return Hidden("none of the %d writes that were open during the fault failed definitely", w.Count())
	}
	return Seen("%d of the %d writes that were open during the fault failed definitely", failed, w.Count())
}
