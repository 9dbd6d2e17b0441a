package linearizability

import (
	"cmp"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/registers"
	"github.com/capsize-raft/capsize/internal/checkers/linearizability/search"
)

// Live checks keys during the run. Revisions, and registers with unique values, are checked at each
// event. A check by the model is later: it needs the results of all operations that were open at the
// time of an event.
//
// Live keeps the operations concurrent with the open ones, and a little of each of the last maxLiveKeys
// keys; of earlier keys it keeps a hash only. A key that is used again after its eviction is no longer
// checked, nor is one with too many possible configurations.
type Live struct {
	checker   *Checker
	keys      knownKeys
	processes liveOperations
	unjudged  map[string]string // key to reason
	alarm     *checkers.Alarm
}

const (
	maxConfigurations = 4096  // of a key
	maxUnjudged       = 20    // keys that Unjudged names
	maxWaiting        = 65536 // events of a key that wait for the completion of an operation
)

var _ checkers.LiveChecker = (*Checker)(nil)

// Live returns a check for a run that is about to start.
func (c *Checker) Live() checkers.Live {
	c = c.completed()
	if c.promisesLess() { // the live check knows linearizability only
		weaker := *c
		weaker.Keys = func(string) bool { return false }
		c = &weaker
	}
	return &Live{
		checker: c, keys: newKnownKeys(), processes: liveOperations{others: make(map[int]*liveOperation)},
		unjudged: make(map[string]string),
	}
}

// judge checks the history of one key during the run.
type judge interface {
	// event takes the next event of an open operation. It returns why the history has no linearization
	// any more, or why the judge gave up; both are empty otherwise.
	event(e *histories.Event, op *liveOperation) (broken, gaveUp string)
}

// Event takes the next event of the history. After an alarm it returns the same alarm again.
func (l *Live) Event(e *histories.Event) *checkers.Alarm {
	if e.Process < 0 || l.alarm != nil || !l.checker.judges(e.Key) {
		return l.alarm
	}
	if e.Refused && l.checker.Object.ignoresRefusal(e.F) {
		e = new(*e)
		e.Refused = false
	}
	var op *liveOperation
	if e.Type == histories.Invoke {
		k := l.key(e.Key)
		k.open++
		op = l.processes.begin(e.Process, k)
		op.floor, op.stale, op.changes = k.revision, e.Stale, makesRevision(e.F, e.Value)
	} else if op = l.processes.find(e.Process); op == nil {
		return nil
	}
	k := op.key
	var broken, gaveUp string
	if k.judge != nil {
		broken, gaveUp = k.judge.event(e, op)
	}
	if e.Type != histories.Invoke {
		if broken == "" && e.Revision > 0 {
			broken = k.revised(e, op)
		}
		k.open--
		l.processes.end(op)
	}
	switch {
	case broken != "":
		l.alarm = &checkers.Alarm{Checker: l.checker.Name(), Key: e.Key, At: e.Time, Why: keyName(e.Key) + ": " + broken}
	case gaveUp != "":
		k.judge = nil
		l.giveUp(k.name, gaveUp)
	}
	return l.alarm
}

// revised records the revision of a result and returns why it is impossible: see [conflictingRevisions].
func (k *liveKey) revised(e *histories.Event, op *liveOperation) (broken string) {
	if e.Type != histories.OK && !e.Refused || op.stale {
		return ""
	}
	if e.Revision < op.floor || e.Revision == op.floor && op.changes && e.Type == histories.OK {
		return fmt.Sprintf("%s by process %d on %s, completed at %s, returned revision %d, but an operation with revision "+
			"%d had ended before it started",
			e.F, e.Process, e.Node, checkers.Clock(e.Time), e.Revision, op.floor)
	}
	k.revision = max(k.revision, e.Revision)
	return ""
}

// Unjudged lists keys that are no longer checked.
func (l *Live) Unjudged() []string {
	var list []string
	for key, reason := range l.unjudged {
		list = append(list, keyName(key)+": "+reason)
	}
	return list
}

func (l *Live) giveUp(key, reason string) {
	if len(l.unjudged) < maxUnjudged {
		l.unjudged[key] = reason
	}
}

// key returns a key. One that is new is checked from now on.
func (l *Live) key(name string) *liveKey {
	if k := l.keys.use(name); k != nil {
		return k
	}
	k, before := l.keys.add(name)
	if before {
		l.giveUp(name, "the key was used again after its history had been discarded")
	} else if k.judge = l.checker.newJudge(); k.judge == nil {
		l.giveUp(name, cmp.Or(l.checker.unusable(), "the model can only partition complete histories"))
	}
	return k
}

// newJudge returns nil if only a complete history can be checked.
func (c *Checker) newJudge() judge {
	if c.Object == Register {
		return &registerJudge{stream: registers.NewStream()}
	}
	if c.unusable() != "" || c.Model.Partition != nil {
		return nil
	}
	return &modelJudge{search: search.NewLive(c.model(), maxConfigurations)}
}

// registerJudge checks a register with unique values at each event. A delete counts as the write of a value that nobody
// reads. After it, an operation that finds nothing does not name its write, so only the final check judges it.
type registerJudge struct {
	stream  *registers.Stream
	deletes int64 // that have been invoked
}

func (r *registerJudge) event(e *histories.Event, op *liveOperation) (broken, gaveUp string) {
	if e.Type != histories.Invoke {
		if e.Refused && e.F == "cas" && e.Value.Equal(histories.Int(op.expected)) {
			return describeBreach(e), ""
		}
		if alarm := r.end(e, op.handle); alarm != nil {
			return describeBreach(e), ""
		}
		return "", ""
	}
	request, ok := registerRequest(e.F, e.Value)
	if !ok {
		return "", fmt.Sprintf("%s of %s is not an operation of a register", e.F, e.Value)
	}
	op.handle = r.begin(e, request)
	op.expected = request.Expected
	if value, twice := r.stream.Ambiguous(); twice {
		return "", fmt.Sprintf("the value %d was written twice", value)
	}
	return "", ""
}

func (r *registerJudge) begin(e *histories.Event, request registers.Op) registers.Handle {
	switch {
	case e.F == "delete":
		r.deletes++
		return r.stream.Write(registers.Nothing + r.deletes)
	case request.Kind == registers.Write:
		return r.stream.Write(request.Value)
	case request.Kind == registers.Swap:
		return r.stream.Swap(request.Expected, request.Value)
	case e.Stale:
		return r.stream.StaleRead()
	}
	return r.stream.Read()
}

func (r *registerJudge) end(e *histories.Event, handle registers.Handle) *registers.Alarm {
	switch {
	case e.Type == histories.Info:
		return r.stream.Crashed(handle)
	case e.Type == histories.Fail && !e.Refused:
		return r.stream.Failed(handle)
	case e.Type == histories.OK && e.F != "read":
		return r.stream.Done(handle)
	}
	found, reported := registerValue(e.Value)
	if e.Type == histories.Fail && !reported {
		return r.stream.Refused(handle)
	}
	if found == registers.Nothing && r.deletes > 0 {
		return r.stream.Failed(handle)
	}
	return r.stream.Found(handle, found)
}

// describeBreach names the completion that makes a history illegal. It gives no reason, because a live check has
// discarded the earlier operations that would show it.
func describeBreach(e *histories.Event) string {
	return fmt.Sprintf("%s by process %d on %s, completed at %s, makes the history non-linearizable",
		e.F, e.Process, e.Node, checkers.Clock(e.Time))
}

// modelJudge checks any object. An event waits in the queue until all operations that started before it
// have completed: only then their results are known.
type modelJudge struct {
	search *search.Live
	queue  []*queuedEvent
}

// pending is an operation from its invoke until its end has left the queue.
type pending struct {
	invoke    histories.Event
	op        histories.Operation // set when completed
	completed bool
	slot      int
}

// queuedEvent is the invoke of an operation or its end.
type queuedEvent struct {
	op      *pending
	returns bool
}

func (m *modelJudge) event(e *histories.Event, op *liveOperation) (broken, gaveUp string) {
	if e.Type == histories.Invoke {
		op.pending = &pending{invoke: *e}
		m.queue = append(m.queue, &queuedEvent{op: op.pending})
	} else if p := op.pending; p != nil {
		p.op, p.completed = histories.OperationOf(p.invoke, *e), true
		if e.Type != histories.Info && inOrder(p.op) {
			m.queue = append(m.queue, &queuedEvent{op: p, returns: true})
		}
	}
	if len(m.queue) > maxWaiting {
		return "", fmt.Sprintf("more than %d events waited for an operation to complete", maxWaiting)
	}
	return m.pass()
}

// pass takes the events out of the queue that need not wait any more.
func (m *modelJudge) pass() (broken, gaveUp string) {
	for len(m.queue) > 0 && m.queue[0].op.completed {
		next := m.queue[0]
		m.queue = m.queue[1:]
		if !next.returns {
			m.begin(next.op)
			continue
		}
		switch m.search.Return(next.op.slot) {
		case search.Illegal:
			op := &next.op.op
			return describeBreach(&histories.Event{F: op.F, Process: op.Process, Node: op.Node, Time: op.Return}), ""
		case search.Unknown:
			return "", fmt.Sprintf("the key has more than %d possible configurations, or more than 64 open operations",
				maxConfigurations)
		}
	}
	return "", ""
}

func (m *modelJudge) begin(p *pending) {
	if inOrder(p.op) {
		p.slot = m.search.Add(forSearch(p.op), p.op.Type != histories.Info)
	}
}
