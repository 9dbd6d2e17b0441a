package ranges

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// progress follows a history, and finds the watchers that stay behind an acknowledged write until its end. Silence
// counts only while no fault is active and the node serves, so that an outage is not blamed on the watches.
type progress struct {
	effects histories.FaultEffects
	active  map[int]bool                   // faults
	lost    bool                           // the harness has lost a host
	serves  map[string]bool                // nodes that have answered a read or a write since the last fault
	written map[string]histories.Operation // by space: the acknowledged write with the highest revision
	streams map[streamID]*stream
	order   []*stream
}

// streamID identifies a watcher: by its process, or a final one by its space, since it has a new process after errors.
type streamID struct {
	node    string
	process int
	space   string
}

// stream is what is known of a watcher.
type stream struct {
	last     histories.Operation
	advanced time.Duration // when it came to its present revision
	// mayBeCut is set if a fault since then may have broken its connection without a sign, as a power failure does.
	mayBeCut bool
	silent   *histories.Operation // the first of the empty watches that count; nil: there is none
	awaited  histories.Operation  // the write that this one should have returned
	reached  bool                 // it has had the last write at some time
}

func followProgress(run *checkers.Run) *progress {
	p := &progress{
		effects: run.Faults, active: make(map[int]bool), serves: make(map[string]bool),
		written: make(map[string]histories.Operation), streams: make(map[streamID]*stream),
	}
	var pairing histories.Pairing
	counts := make(map[int]bool) // by process: its silence would count
	for i := range run.History {
		e := &run.History[i]
		invoke := pairing.Add(e)
		switch {
		case e.Process < 0:
			p.noteDisturbance(e)
		case e.Type == histories.Invoke:
			after, _ := e.Value.Int()
			counts[e.Process] = p.serves[e.Node] && after < p.written[e.Key].Revision
		case invoke != nil:
			p.noteOperation(invoke.Node, histories.OperationOf(*invoke, *e), counts[e.Process])
		}
	}
	return p
}

// noteDisturbance begins every silence again at a fault, an exit or the loss of a host.
func (p *progress) noteDisturbance(e *histories.Event) {
	keepsConnections := false
	switch {
	case e.Fault != nil:
		effect := p.effects.Of(e.Fault.Name)
		keepsConnections = effect.Links || effect.Process == histories.ProcessPaused
		p.active[e.Fault.ID] = true
		if e.Fault.Phase == histories.Healed || e.Fault.Phase == histories.Missed {
			delete(p.active, e.Fault.ID)
		}
	case e.F == histories.Lost:
		p.lost = true
	case e.F != histories.Exited:
		return
	}
	clear(p.serves)
	for id, s := range p.streams {
		s.silent = nil
		s.mayBeCut = s.mayBeCut || !keepsConnections
		if s.last.Type == histories.Info && !s.last.Final { // its process has ended
			delete(p.streams, id)
		}
	}
}

// noteOperation notes an operation that was sent to a node. counts: the node served and had a change for it then.
func (p *progress) noteOperation(node string, op histories.Operation, counts bool) {
	if op.F == Watch {
		p.noteWatch(node, op, counts && p.serves[node])
		return
	}
	if op.Type == histories.OK && len(p.active) == 0 && !p.lost {
		p.serves[node] = true
	}
	if confirmsChange(&op) && op.Revision > p.written[op.Key].Revision {
		p.written[op.Key] = op
	}
}

func (p *progress) noteWatch(node string, op histories.Operation, counts bool) {
	id := streamID{process: op.Process}
	if op.Final {
		id = streamID{node: node, space: op.Key}
	}
	s := p.streams[id]
	if s == nil {
		s = new(stream)
		p.streams[id] = s
		p.order = append(p.order, s)
	}
	if op.Key != s.last.Key || op.Node != s.last.Node { // it has begun another stream
		s.silent = nil
		s.advanced = op.Call
	}
	after, _ := op.Input.Int()
	position := op.WatchedUpTo()
	s.last = op
	s.reached = s.reached || position >= p.written[op.Key].Revision
	switch {
	case position > after:
		s.silent = nil
		s.mayBeCut = false
		s.advanced = op.Return
	case op.Type != histories.OK || !counts:
		s.silent = nil
	case s.silent == nil:
		s.silent = &op
		s.awaited = p.written[op.Key]
	}
}

// isStalled reports whether a watcher was silent for too long when the history ended.
func (s *stream) isStalled(within time.Duration) bool {
	if s.silent == nil {
		return false
	}
	silence := s.last.Return - s.silent.Call
	if s.last.Final { // it shares the limit with the final reads before it
		return silence >= within/2
	}
	// TCP doubles its timeout, so a connection may need as long again as it has been disturbed.
	return !s.mayBeCut && silence >= within+s.silent.Call-s.advanced
}

// judge adds the stalled watchers to findings that have no violation yet, and returns their result.
func (p *progress) judge(found *checkers.Findings, within time.Duration) checkers.Result {
	if result := found.Result(); result.Verdict != checkers.Valid {
		return result // without any change, the client may be the one that cannot watch
	}
	var unfinished *histories.Operation
	for _, s := range p.order {
		switch w := &s.last; {
		case s.isStalled(within):
			found.Add("stalled watch", []histories.Operation{s.awaited, *w},
				"the watch of process %d%s returned no change of %s after revision %s for %.1f s, although a write was "+
					"acknowledged with revision %d, no fault was active and the node served",
				w.Process, checkers.On(*w), w.Key, w.Input, (w.Return - s.silent.Call).Seconds(), s.awaited.Revision)
		case w.Final && !s.reached:
			unfinished = w
		}
	}
	result := found.Result()
	result.Timed = result.Verdict == checkers.Invalid
	if w := unfinished; w != nil && result.Verdict == checkers.Valid {
		result.Verdict = checkers.Unknown
		result.Summary = fmt.Sprintf("the final watch of %s%s ended at revision %d, before the last acknowledged write at %d",
			w.Key, checkers.On(*w), w.WatchedUpTo(), p.written[w.Key].Revision)
		if w.Error != "" {
			result.Summary += ": " + w.Error
		}
	}
	return result
}
