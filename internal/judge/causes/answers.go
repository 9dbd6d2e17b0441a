package causes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// HiddenWrite returns a write that definitely failed, and the index of the operation of a violation's core that
// observed its value; -1 for none. A core lacks such a write, since checkers omit what failed.
func HiddenWrite(v checkers.Violation, history []histories.Event) (write histories.Operation, reader int) {
	var operations []histories.Operation
	for i, op := range v.Core {
		value, observes := observed(op)
		writes := func(o histories.Operation) bool {
			n, is := written(o)
			return is && n == value && o.Key == op.Key
		}
		if !observes || slices.ContainsFunc(v.Core, writes) {
			continue
		}
		if operations == nil {
			operations = histories.Operations(history)
		}
		found := slices.IndexFunc(operations, func(o histories.Operation) bool { return writes(o) && o.Call <= op.Return })
		if found >= 0 && !slices.ContainsFunc(operations, func(o histories.Operation) bool {
			return writes(o) && o.Type != histories.Fail
		}) {
			return operations[found], i
		}
	}
	return write, -1
}

func observed(op histories.Operation) (int64, bool) {
	if pair, _ := op.Input.Ints(); op.F == "cas" && op.Type == histories.OK && len(pair) == 2 {
		return pair[0], true
	}
	n, is := op.Output.Int()
	return n, is && (op.F == "read" || op.F == "dequeue" || op.Refused)
}

// written returns the value that an operation writes, if a later one can return it as a whole.
func written(op histories.Operation) (int64, bool) {
	effect := timeline.EffectOf(op)
	return effect.Value, effect.Kind == timeline.Sets && effect.Key == op.Key || op.F == "enqueue"
}

// failedWrite returns a cause if an operation took effect although its answer was a definite failure.
func (r *Run) failedWrite() Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	v := r.Violations[0]
	write, reader := HiddenWrite(v, r.History)
	if len(v.Core) == 1 && v.Core[0].Refused { // by its own value?
		own, _ := written(v.Core[0])
		if found, is := observed(v.Core[0]); is && found == own {
			write, reader = v.Core[0], 0
		}
	}
	if reader < 0 {
		return Cause{}
	}
	value, _ := written(write)
	c := Cause{
		Ground: ProvenByHistory,
		At:     v.At, Mechanism: evidence.DeniedWrite, Node: write.Node,
	}.in(part(FalseRefusals, server))
	denied, returned := statement.Answer(write), statement.Answer(v.Core[reader])
	said := statement.New(denied, fmt.Sprint("the write of ", value), "ended with a definite failure"+checkers.On(write))
	c = c.saying(said.And(returned, ", but an operation"+checkers.On(v.Core[reader])+" found that value"))
	switch redirects := r.redirectsOf(write); {
	case len(redirects) > 0:
		describe := func(a histories.Attempt) string { return fmt.Sprintf("%s (%.80s)", a.Node, a.Error) }
		c = c.saying(statement.New(denied, "Before that failure, the write",
			"was turned away by "+lists.And(lists.Map(redirects, describe))))
		c.Node = ""
		c.suspect = redirects[0].Node
		c.Ground = LikelyRedirected
		c = c.in(part(Redirects, server))
	case !r.isInCluster(write, v.Core[reader]):
		c.Node = ""
		c.suspect = write.Node
		c.Ground = PossiblyWrongState
		if write.Refused {
			return c.in(part(StatesAndRetries, stateMachine, sessions))
		}
	case write.Refused && write.Attempts > 1:
		return c.in(part(Retries, sessions))
	case write.Refused:
		return c.in(part(RefusalsAndRetries, stateMachine, sessions))
	}
	return c
}

// isInCluster reports whether the value of a write, which a reader has seen, cannot be that of one other node with a
// wrong state. That is so if the node of the write, or a majority, has returned it.
func (r *Run) isInCluster(write, reader histories.Operation) bool {
	nodes := checkers.NodesOf(append(r.Timeline.Completed(timeline.EffectOf(write).IsSeenBy), reader))
	return reader.Node == write.Node || slices.Contains(nodes, write.Node) || r.Timeline.IsMajorityAt(nodes, reader.Return)
}

// redirectsOf returns the answers of the nodes that received an operation before the one that completed it.
func (r *Run) redirectsOf(op histories.Operation) []histories.Attempt {
	at := slices.IndexFunc(r.History, func(e histories.Event) bool { return e.Index == op.Returned })
	if at < 0 {
		return nil
	}
	isRedirect := func(a histories.Attempt) bool { return a.Kind == histories.AttemptNotLeader }
	return lists.Filter(r.History[at].EarlierAttempts(), isRedirect)
}

// writtenTwice returns a cause if the checker has proven that a write took effect twice.
func (r *Run) writtenTwice() Cause {
	if len(r.Violations) == 0 || r.Violations[0].Anomaly != checkers.AppliedTwice {
		return Cause{}
	}
	return Cause{
		Ground: ProvenByAnswers, At: r.Violations[0].At, Mechanism: evidence.RepeatedWrite,
	}.saying(reported("a request was executed twice")).in(part(Retries, sessions))
}

// needsQuorum reports whether an operation needs a quorum whatever the state is.
func needsQuorum(op histories.Operation) bool {
	if x, is := op.Exchange(); is && x.Result != histories.Succeeded {
		return false
	}
	return histories.IsUpdate(op.F, op.Input) && op.F != "broadcast"
}

// minorityWrite returns a cause if a node acknowledged a write while a partition kept it from every majority. A client
// may have followed the redirect of a follower, so a follower counts only if it has also given the wrong answer in its
// minority.
func (r *Run) minorityWrite() Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	v := r.Violations[0]
	wrong, _ := v.SubjectOperation()
	alone := r.isolated(wrong)
	inMinority := func(op histories.Operation) bool {
		isRelated := slices.ContainsFunc(v.Core, func(other histories.Operation) bool { return other.Key == op.Key })
		return isRelated && op.Type == histories.OK && op.Return <= v.At && needsQuorum(op) && r.isolated(op)
	}
	inProof := lists.Filter(v.Core, inMinority)
	for i, op := range slices.Concat(inProof, r.Timeline.Completed(inMinority)) {
		role := r.Timeline.ReportsUntil(op.Call)[op.Node].Role
		mayLeadInProof := i < len(inProof) && role != "follower"
		gaveWrongAnswer := alone && op.Node == wrong.Node
		if role == "leader" || mayLeadInProof || gaveWrongAnswer {
			c, said := writeInMinority(op)
			if i >= len(inProof) {
				said = said.And(statement.Answer(op), ", but that write is not part of the proof")
			}
			return c.saying(said)
		}
	}
	return Cause{}
}

// writeInMinority returns the cause of a write that was acknowledged without a majority, and its first statement.
func writeInMinority(op histories.Operation) (Cause, statement.Statement) {
	c := Cause{Ground: LikelyPartitioned, At: op.Return, Mechanism: evidence.CommitWithoutMajority, Node: op.Node}
	said := statement.New(statement.Answer(op), op.Node, "acknowledged a write"+cutOff+",").Dated()
	return c.in(part(MajorityOfWrite, server, replication)), said
}

// staleRead returns the operation of the first violation that observed an overwritten value.
func (r *Run) staleRead() (op histories.Operation, is bool) {
	if len(r.Violations) == 0 {
		return op, false
	}
	v := r.Violations[0]
	op, is = v.SubjectOperation()
	unreported := v.Anomaly == "" && v.Kind == "" && op.Refused // it does not say what it found
	if unreported {
		return op, is && r.isolated(op)
	}
	return op, is && v.Anomaly == checkers.StaleRead
}

// deposedLeader returns a cause if a node answered a read although it was cut off, or although a later term had
// another leader. Raft allows the two leaders, not the answer.
func (r *Run) deposedLeader() Cause {
	if _, stale := r.staleRead(); !stale {
		return Cause{}
	}
	for _, op := range r.Violations[0].Suspects() {
		if c := r.unconfirmedRead(op); c.Text != "" {
			return c
		}
	}
	return Cause{}
}

// unconfirmedRead returns the reason why no majority can have confirmed a read, if there is one.
func (r *Run) unconfirmedRead(op histories.Operation) Cause {
	if op.F != "read" && !op.Refused {
		return Cause{}
	}
	c := Cause{At: op.Return, Mechanism: evidence.UnconfirmedRead, Node: op.Node}
	c = c.in(part(ReadConfirmation, reads))
	if r.Timeline.HasClockFault(op.Node, op.Call) {
		c.Mechanism = evidence.ClockLease
		c.Place.Aspects |= ChangedClock
	}
	answer := statement.Answer(op)
	w, hasWrite := r.Timeline.DecisiveWrite(r.Violations[0])
	if hasWrite && r.Timeline.ReportsUntil(op.Call)[op.Node].Role == "leader" {
		if stop := r.pauseAt(op.Node, w.Shown.Return); stop != nil {
			c.Ground = LikelyPaused
			c.Place.Aspects |= LongPause
			paused, _ := stop.Records()
			wasPaused := statement.New(paused, op.Node, "was paused at the time of the answer of "+checkers.NodeOf(w.Shown))
			return c.saying(missedWrite(w), wasPaused)
		}
	}
	if successor, found := r.successorOf(op); found {
		c.Ground = LikelyByRoles
		said := statement.New(answer, op.Node, "answered a "+op.F).Dated()
		return c.saying(said, r.lastStatus(op.Node, op.Call), successor.AsNewLeader("was").Dated())
	}
	if !r.isolated(op) {
		return Cause{}
	}
	c.Ground = LikelyPartitioned
	return c.saying(statement.New(answer, op.Node, "answered a "+op.F+cutOff))
}

// successorOf returns the poll of a leader of a later term, if the node of a read had last claimed to lead.
func (r *Run) successorOf(read histories.Operation) (timeline.Sighting, bool) {
	own := r.Timeline.ReportsUntil(read.Call)[read.Node]
	for _, e := range slices.Backward(r.Timeline.Elections) {
		isLater := e.Node != read.Node && e.Seen.Term > own.Term && e.Seen.Record.Compare(statement.Answer(read)) <= 0
		if own.Role == "leader" && !own.Restarted && isLater {
			return e.Seen, true
		}
	}
	return timeline.Sighting{}, false
}

// lastStatus states what a node had last told a poll at a time. It says nothing if the node has crashed since.
func (r *Run) lastStatus(node string, at time.Duration) statement.Statement {
	last := r.Timeline.ReportsUntil(at)[node]
	if last.Restarted || last.Seen.Role == "" {
		return statement.Statement{}
	}
	return statement.New(last.Seen.Record, "The last status of "+node, "before "+checkers.Clock(at)+" was "+
		last.Seen.Role+histories.InTerm(" in term %d", last.Seen.Term))
}

// oldValue explains a stale read as a matter of timing, which it is only if the write was not lost.
func (r *Run) oldValue() Cause {
	op, stale := r.staleRead()
	if !stale || r.retried() {
		return Cause{}
	}
	writeWasKept := r.tracesAreCorrect() || r.catchesUp(op) || r.calm()
	if !writeWasKept {
		return Cause{}
	}
	nodes := checkers.NodesOf(r.Violations[0].Suspects())
	c := Cause{Ground: LikelyNotLost, At: op.Return, Mechanism: evidence.EarlyRead}
	p := part(AppliedBeforeRead, reads, server)
	w, found := r.Timeline.DecisiveWrite(r.Violations[0])
	if !found || len(nodes) != 1 {
		who := cmp.Or(strings.Join(nodes, " or "), checkers.NodeOf(op))
		return c.saying(reported(who + " answered without a write that had already taken effect")).in(p)
	}
	c = c.saying(missedWrite(w))
	if e, isNew := r.electionAfter(w); isNew {
		p = part(FirstCommit, reads, server)
		return c.saying(e.Seen.AsNewLeader("was").Dated()).in(p)
	}
	return c.saying(r.lastStatus(w.Missed.Node, w.Missed.Call)).in(p)
}

// missedWrite states which node has missed a write, and which one had shown it.
func missedWrite(w *timeline.Write) statement.Statement {
	verb := " had already returned"
	if w.IsAcknowledged() {
		verb = " had acknowledged"
	}
	said := statement.New(statement.Answer(w.Missed), w.Missed.Node, "answered a "+w.Missed.F).Dated()
	return said.And(statement.Answer(w.Shown), " without "+w.Name()+", which "+checkers.NodeOf(w.Shown)+verb).Dated()
}

// electionAfter returns the election that a node had just won when it missed a write of an earlier leader. It returns
// false if the node had acknowledged a write since then, because that commits all earlier entries too.
func (r *Run) electionAfter(w *timeline.Write) (timeline.Election, bool) {
	elections := r.Timeline.ElectionsIn(-1, w.Missed.Return)
	if len(elections) < 2 { // The first status of a run counts as an election, but no write precedes that leader.
		return timeline.Election{}, false
	}
	e := elections[len(elections)-1]
	leads := e.Node == w.Missed.Node && r.Timeline.StatusAt(e.Node, w.Missed.Return).Role == "leader"
	isOfEarlierTerm := w.Op.Call < e.At && (w.Leader != e.Node || w.Term < e.Term)
	ownWrites := r.Timeline.Completed(func(op histories.Operation) bool {
		return op.Node == e.Node && op.Type == histories.OK && needsQuorum(op) && op.Call >= e.At && op.Return < w.Missed.Call
	})
	return e, leads && isOfEarlierTerm && e.At > w.Missed.Call-time.Second && len(ownWrites) == 0
}

// catchesUp reports whether the node of a stale read has later observed a value that had overwritten the stale one.
func (r *Run) catchesUp(stale histories.Operation) bool {
	old, _ := observed(stale)
	operations := lists.Filter(histories.Operations(r.History), func(op histories.Operation) bool {
		return op.Key == stale.Key && op.Call >= r.Violations[0].Core[0].Call
	})
	newer := make(map[int64]bool) // values that were written before the stale read began
	for _, op := range slices.Concat(r.Violations[0].Core, operations) {
		if value, writes := written(op); writes && value != old && op.Call < stale.Call {
			newer[value] = true
		}
	}
	return slices.ContainsFunc(operations, func(op histories.Operation) bool {
		value, observes := observed(op)
		isOnNode := op.Node == stale.Node || stale.Node == ""
		return isOnNode && observes && newer[value] && op.Call > stale.Return
	})
}

// wrongResult concludes that results that no lag explains are the fault of the state machine, if the replicated log is
// correct.
func (r *Run) wrongResult() Cause {
	if _, stale := r.staleRead(); len(r.Violations) == 0 || stale && !r.retried() {
		return Cause{}
	}
	v := r.Violations[0]
	c := Cause{At: v.At}.saying(reported("the bug may be outside of elections and replication"))
	switch {
	case r.tracesAreCorrect():
		c.Ground = PossiblyByTraces
	case r.calm():
		c.Ground = PossiblyWithoutFault
	default:
		return Cause{}
	}
	if op, _ := v.SubjectOperation(); v.Anomaly == checkers.WrongRevision && r.restarted(op.Node, v.At) {
		return c // The node may have restored a wrong state, or given the answer to another request.
	}
	if r.retried() {
		return c.in(part(RetriesInProof, sessions, stateMachine))
	}
	if v.Anomaly == checkers.LostWrite && !r.calm() {
		return c.in(part(AcknowledgedWrite, server, stateMachine))
	}
	return c.in(part(Execution, stateMachine, sessions))
}

// retried reports whether a write of the first proof was sent more than once.
func (r *Run) retried() bool {
	return slices.ContainsFunc(r.Violations[0].Core, func(op histories.Operation) bool {
		return op.Attempts > 1 && op.F != "read"
	})
}

// calm reports whether the first violation came without the events that let Raft lose an entry: no node had restarted,
// and throughout its proof no fault was active and one leader led.
func (r *Run) calm() bool {
	v := r.Violations[0]
	s := checkers.SituationOf(&checkers.Run{History: r.History}, v.Finding().From, v.At)
	return len(s.Leaders) == 1 && len(s.Faults) == 0 && !r.restarted("", v.At)
}

// restarted reports whether a fault has ended the process of a node, or of any node, before a time.
func (r *Run) restarted(node string, until time.Duration) bool {
	return slices.ContainsFunc(r.Timeline.Crashes(0, until), func(c timeline.Crash) bool {
		return node == "" || c.Node == node
	})
}

func (r *Run) tracesAreCorrect() bool {
	return checkers.MeasurementsOf(r.Results...).CorrectTraces != nil
}
