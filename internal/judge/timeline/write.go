package timeline

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// Write is a write or a deletion that had taken effect, and that a later read has missed.
type Write struct {
	Op     histories.Operation
	Effect Effect
	Shown  histories.Operation // whose answer showed that it had taken effect: the write itself, or a read
	Missed histories.Operation
	Leader string // that accepted it; the node of Op if no other is known to have led
	Term   uint64 // of Leader at that time; 0: unknown
	// IsFollowed is true if the files of all nodes were searched for its key.
	IsFollowed bool

	t   *Timeline
	key follow.Key
}

// DecisiveWrite returns the write that the last answer of a violation has missed, if it is of that kind.
func (t *Timeline) DecisiveWrite(v checkers.Violation) (*Write, bool) {
	v.Subject = nil // that of a lost write is the write
	missed, known := v.SubjectOperation()
	if !known || isWrite(missed) && missed.F != "cas" || missed.Node == "" {
		return nil, false
	}
	w := &Write{t: t, Missed: missed}
	found := false
	for _, op := range v.Core {
		if !isWrite(op) || op.IsInitial() || op.Invoked == missed.Invoked || op.Node == "" {
			continue
		}
		candidate := Write{t: t, Op: op, Missed: missed, Effect: EffectOf(op)}
		shown := slices.IndexFunc(v.Core, func(other histories.Operation) bool {
			isOwn := other.Invoked == op.Invoked && op.Type == histories.OK
			return other.Return <= missed.Call && (isOwn || candidate.Effect.IsSeenBy(other))
		})
		if shown >= 0 && keyOf(op) == keyOf(missed) && !candidate.Effect.IsSeenBy(missed) && (!found || op.Call > w.Op.Call) {
			candidate.Shown = v.Core[shown]
			*w = candidate
			found = true
		}
	}
	if !found || !missesWrite(v, w.Op) {
		return nil, false
	}
	w.Leader = t.leaderOf(w.Op.Node, w.Op.Call, min(w.Op.Return, w.Op.Call+PollDelay))
	w.key, w.IsFollowed = t.followed(w.Op)
	w.IsFollowed = w.IsFollowed && w.Effect.Kind != Removes // the files show only that the key was written
	w.Term = t.termOfLeader(w.Leader, w.Op)
	return w, true
}

// missesWrite reports whether a violation is that an answer lacks a write. A script writes each key once, so each of
// its wrong answers that lacks the value is of that kind.
func missesWrite(v checkers.Violation, write histories.Operation) bool {
	_, isOfScript := follow.KeyOf(write)
	return isOfScript || evidence.IsLoss(v) || slices.Contains([]checkers.Anomaly{
		checkers.StaleRead, checkers.DivergedReplica, checkers.MissingElement,
	}, v.Anomaly)
}

// followed returns the key of an operation, and whether the files of every node show if they have it.
func (t *Timeline) followed(op histories.Operation) (follow.Key, bool) {
	key, isOfScript := follow.KeyOf(op)
	isUnknown := func(node string) bool {
		return t.keys.Holds(node, key, follow.Latest) == follow.Unknown || t.isSeenInPart(node)
	}
	return key, isOfScript && len(t.Nodes) > 0 && !slices.ContainsFunc(t.Nodes, isUnknown)
}

// isSeenInPart reports whether a key can have been in the files of a node before it was found there. That holds for a
// write to mapped memory, for example.
func (t *Timeline) isSeenInPart(node string) bool {
	return t.keys != nil && (t.keys.Nodes[node].Partial || t.keys.Nodes[node].Late)
}

// leaderOf returns the leader to which a node has passed a request between two times; itself if none is known.
func (t *Timeline) leaderOf(node string, from, to time.Duration) string {
	leader := node
	var term uint64
	for _, other := range t.Nodes {
		status := t.StatusAt(other, to)
		if other == node && (leads(status) || leads(t.StatusAt(node, from))) {
			return node
		}
		if leads(status) && status.Term >= term && t.Reaches(node, other, from, to) {
			leader, term = other, status.Term
		}
	}
	return leader
}

// termOfLeader returns the term in which a leader has accepted a write. A request may have waited for the election.
func (t *Timeline) termOfLeader(leader string, write histories.Operation) uint64 {
	for _, at := range []time.Duration{write.Call, min(write.Return, write.Call+PollDelay)} {
		if status := t.StatusAt(leader, at); leads(status) {
			return status.Term
		}
	}
	return 0
}

// Name returns the write as a sentence names it.
func (w *Write) Name() string {
	if w.Effect.Kind == Removes {
		return "the deletion of the key"
	}
	if key, isOfScript := follow.KeyOf(w.Op); isOfScript {
		return "the write of " + key.String()
	}
	return "the write of " + histories.Int(w.Effect.Value).String()
}

// IsAcknowledged reports whether the write's own answer showed that it had taken effect.
func (w *Write) IsAcknowledged() bool { return w.Shown.Invoked == w.Op.Invoked }

// ReturnedLater returns the nodes that have answered with the value of the write after it was missed.
func (w *Write) ReturnedLater() []string {
	isLater := func(op histories.Operation) bool { return op.Return > w.Missed.Return && w.Effect.IsSeenBy(op) }
	return checkers.NodesOf(w.t.Completed(isLater))
}

// IsSkipped reports whether the node that missed the write had, as the leader, already acknowledged a later one. Its
// state was therefore not merely behind.
func (w *Write) IsSkipped() bool {
	return len(w.t.Completed(func(op histories.Operation) bool {
		isBetween := op.Call > w.Shown.Return && op.Return < w.Missed.Call
		return isBetween && isAcknowledged(op) && op.Node == w.Missed.Node && leads(w.t.StatusAt(op.Node, op.Return))
	})) > 0
}

// isSeenInSameRound reports whether a final read has missed the write, while the last answer of another node in the
// same round of final reads has it. Which of the two nodes was asked first says nothing about a loss.
func (w *Write) isSeenInSameRound() bool {
	const roundLength = 500 * time.Millisecond
	hasWrite := make(map[string]bool)
	for _, op := range w.t.Completed(func(op histories.Operation) bool {
		return op.Final && op.Type == histories.OK && keyOf(op) == keyOf(w.Op) && op.Return >= w.Missed.Call-roundLength
	}) {
		hasWrite[op.Node] = w.Effect.IsSeenBy(op)
	}
	return w.Missed.Final && slices.Contains(slices.Collect(maps.Values(hasWrite)), true)
}

// IsLost reports whether the evidence shows that the write was lost, and not only missed. Nothing has overwritten it,
// the node that missed it never returned it again, and two of these hold: no other node did either, a final read missed
// it too, and the node had skipped it.
func (w *Write) IsLost() bool {
	later := w.ReturnedLater()
	if slices.Contains(later, w.Missed.Node) || w.Effect.Kind == Removes || w.isOverwritten() {
		return false
	}
	isMissedAtEnd := len(w.t.Completed(func(op histories.Operation) bool {
		return op.Final && op.Type == histories.OK && keyOf(op) == keyOf(w.Op) && !w.Effect.IsSeenBy(op)
	})) > 0
	if len(later) == 0 && !w.isSeenInSameRound() {
		return isMissedAtEnd || w.IsSkipped()
	}
	return isMissedAtEnd && w.IsSkipped()
}

// IsKept reports whether the evidence shows that the write was only missed, and not lost. That is so if the node which
// missed it returned it later, if that node was cut off from the majority or had been deposed, or if no node was
// elected or crashed in between. In the last two cases another node must have returned it, unless it was overwritten.
func (w *Write) IsKept() bool {
	t, node := w.t, w.Missed.Node
	later := w.ReturnedLater()
	if slices.Contains(later, node) {
		return true
	}
	if len(later) == 0 && !w.isOverwritten() {
		return false
	}
	own := t.StatusAt(node, w.Missed.Call)
	isDeposed := leads(own) && own.Term < w.Term
	isCalm := leads(t.StatusAt(w.Leader, w.Missed.Return)) && !leads(own) &&
		len(t.ElectionsIn(w.Op.Call, w.Missed.Return+PollDelay))+len(t.Crashes(w.Op.Call, w.Missed.Return)) == 0
	isWriteCutOff := t.IsIsolated(w.Leader, w.Op.Call, w.Op.Call)
	return !isWriteCutOff && (isDeposed || isCalm || t.IsIsolated(node, w.Shown.Return, w.Missed.Call))
}

// isOverwritten reports whether another write of the key may have taken effect afterwards.
func (w *Write) isOverwritten() bool {
	return len(w.t.Completed(func(op histories.Operation) bool {
		return mayChange(op, w.Effect.Key) && op.Invoked != w.Op.Invoked && op.Return > w.Op.Call
	})) > 0
}

// Copy is the first time at which a node was seen to have the write in its files, or to have lost it.
type Copy struct {
	Node string
	At   time.Duration
	// Crash is that at which the node lost the write; nil if it was running.
	Crash *Crash
	// WasSynced is true if the node had synced the write before it lost it.
	WasSynced bool
	Record    statement.Record
}

// Stores returns the nodes that may have stored the write until a time, in that order. It returns none unless
// the write is followed.
func (w *Write) Stores(until time.Duration) (stores []Copy) {
	if !w.IsFollowed {
		return nil
	}
	for _, step := range w.t.keys.Path(w.key) {
		if step.Kind != follow.Stored || !w.mayPrecede(step, until) || slices.Contains(NodesOf(stores), step.Node) {
			continue
		}
		at := min(step.By, until)
		if w.mayPrecede(step, w.Shown.Return) { // a poll may have seen it only after the answer
			at = min(at, w.Shown.Return)
		}
		stores = append(stores, Copy{Node: step.Node, At: at, Record: statement.Files(step.By).Since(step.After)})
	}
	slices.SortStableFunc(stores, func(a, b Copy) int { return cmp.Compare(a.At, b.At) })
	return stores
}

// MayBeOfRead reports whether a read of the key had begun when a node got it. Many systems put reads into their logs.
func (w *Write) MayBeOfRead(c Copy) bool {
	_, by := c.Record.Span()
	isEarlierRead := func(op histories.Operation) bool { return !isWrite(op) && keyOf(op) == keyOf(w.Op) && op.Call < by }
	return len(w.t.Completed(isEarlierRead)) > 0
}

// mayPrecede reports whether a node may have stored the write before a time. Where the polls of its files leave that
// open, it did so only if a leader could send it the write.
func (w *Write) mayPrecede(store follow.Step, at time.Duration) bool {
	if store.By <= at || store.After >= at {
		return store.By <= at
	}
	isSender := func(e Election) bool { return e.Node != store.Node && w.t.Reaches(e.Node, store.Node, e.At, at) }
	return w.t.Reaches(w.Leader, store.Node, w.Op.Call, at) ||
		slices.ContainsFunc(w.t.ElectionsIn(w.Op.Call, at), isSender)
}

// NodesOf returns the sorted nodes of some copies.
func NodesOf(copies []Copy) []string {
	return slices.Sorted(slices.Values(lists.Map(copies, func(c Copy) string { return c.Node })))
}

// Losses returns when the write disappeared from the files of each node, until the answer that missed it.
func (w *Write) Losses() (losses []Copy) {
	synced := make(map[string]bool)
	for _, step := range w.t.keys.Path(w.key) {
		synced[step.Node] = synced[step.Node] || step.Kind == follow.Synced
		if step.Kind != follow.Gone || step.After > w.Missed.Return || slices.Contains(NodesOf(losses), step.Node) {
			continue
		}
		loss := Copy{Node: step.Node, At: min(step.By, w.Missed.Call), WasSynced: synced[step.Node]}
		loss.Record = statement.Files(step.By).Since(step.After)
		for _, crash := range w.t.Crashes(w.Op.Call, w.Missed.Return) {
			// A restart can also wait for a quorum, so an entry that a leader has replaced meanwhile is not meant.
			isReplaced := slices.ContainsFunc(w.t.ElectionsIn(crash.At, step.After), func(e Election) bool {
				return e.Node != step.Node && w.t.Reaches(e.Node, step.Node, e.At, step.By)
			})
			if crash.Node == step.Node && crash.began <= step.By && step.After <= crash.restarted && !isReplaced {
				loss.Crash = &crash
			}
		}
		losses = append(losses, loss)
	}
	return losses
}

// IsOn returns whether the files of a node had the write at a time.
func (w *Write) IsOn(node string, at time.Duration) follow.Answer {
	if !w.IsFollowed {
		return follow.Unknown
	}
	return w.t.keys.Holds(node, w.key, at)
}

// IsUnsynced reports whether a node was seen not to have synced the write at a time.
func (w *Write) IsUnsynced(node string, at time.Duration) bool {
	return w.t.keys.SeesSyncs(node) && w.t.keys.IsSynced(node, w.key, at) == follow.No
}

// Successor returns the first leader that was elected without the write after it had taken effect.
func (w *Write) Successor() (Election, bool) {
	for _, e := range w.t.ElectionsIn(w.Shown.Return, w.Missed.Return) {
		if w.IsOn(e.Node, e.At) == follow.No {
			return e, true
		}
	}
	return Election{}, false
}

// AsNewLeader is like [Sighting.AsNewLeader], and adds that the leader lacked the write if its files show that.
func (w *Write) AsNewLeader(e Election, verb string) statement.Statement {
	s := e.Seen.AsNewLeader(verb)
	if _, at := e.Seen.Record.Span(); at >= w.Op.Call && w.IsOn(e.Node, at) == follow.No {
		return s.And(statement.Files(at), " without the write in its files")
	}
	return s
}

// Rival returns another leader that took over while the write waited at a leader that was cut off. If no poll shows
// one, it is a node that acknowledged writes meanwhile.
func (w *Write) Rival() (Election, bool) {
	t := w.t
	isCutOff := func(at time.Duration) bool { return t.IsIsolated(w.Leader, at, at) }
	for _, e := range t.ElectionsIn(w.Op.Call, w.Shown.Return) {
		if e.Node != w.Leader && (e.Term > w.Term || e.Term == 0) && isCutOff(e.At) {
			return e, true
		}
	}
	others := t.Completed(func(op histories.Operation) bool {
		return isAcknowledged(op) && op.Call > w.Op.Call && op.Return < w.Shown.Return &&
			!t.Reaches(op.Node, w.Leader, op.Call, op.Return) && t.IsIsolated(w.Leader, op.Call, op.Return)
	})
	if len(others) == 0 {
		return Election{}, false
	}
	return Election{Node: others[0].Node, At: others[0].Return}, true
}

// PrecedesRepair reports whether the files show that the write was acknowledged before its leader had any of the writes
// that others had committed meanwhile. Its entry had then not been replaced yet.
func (w *Write) PrecedesRepair() bool {
	others := w.t.Completed(func(op histories.Operation) bool {
		return isAcknowledged(op) && op.Node != w.Leader && op.Call > w.Op.Call && op.Return < w.Shown.Return
	})
	return w.IsFollowed && len(others) > 0 && !slices.ContainsFunc(others, func(op histories.Operation) bool {
		key, _ := follow.KeyOf(op)
		return w.t.keys.Holds(w.Leader, key, w.Shown.Return) != follow.No
	})
}

// HasCommitted reports whether a leader acknowledged a write that it had received after its election, before the next
// one. That commits all earlier entries too (Raft paper, section 5.4.2).
func (t *Timeline) HasCommitted(e Election) bool {
	until := histories.Forever
	if next := t.ElectionsIn(e.At, until); len(next) > 0 {
		until = next[0].At
	}
	return len(t.Completed(func(op histories.Operation) bool {
		return isAcknowledged(op) && op.Node == e.Node && op.Call >= e.At && op.Return <= until
	})) > 0
}

// Tail is the writes that a leader got while it was cut off from the majority, and never acknowledged.
type Tail struct {
	Node   string
	Term   uint64
	At     time.Duration
	Record statement.Record // of the first write
}

// TailOf returns the first tail that a node got in the recent past of a time.
func (t *Timeline) TailOf(node string, before time.Duration) (Tail, bool) {
	since, _ := t.Beginning(before)
	writes := t.Completed(func(op histories.Operation) bool {
		// A write also fails when its entry is replaced, but a node that refuses one does so at once.
		hasWaited := isWrite(op) && op.Type != histories.OK && op.Return-op.Call > PollDelay/2
		isRecent := op.Node == node && op.Attempts <= 1 && since <= op.Call && op.Call < before
		return hasWaited && isRecent && leads(t.StatusAt(node, op.Call)) && t.IsIsolatedFrom(node, op, op.Call)
	})
	if len(writes) == 0 {
		return Tail{}, false
	}
	first := slices.MinFunc(writes, func(a, b histories.Operation) int { return cmp.Compare(a.Call, b.Call) })
	term := t.StatusAt(node, first.Call).Term
	return Tail{Node: node, Term: term, At: first.Call, Record: statement.Request(first)}, true
}

// Unreplicated returns those of some nodes that stored none of the writes which another of them stored in a period. It
// returns none unless the files show that.
func (t *Timeline) Unreplicated(nodes []string, from, to time.Duration) []string {
	holders := make(map[string]bool)
	for _, op := range t.Completed(func(op histories.Operation) bool {
		return isWrite(op) && op.Type != histories.Fail && from <= op.Call && op.Call <= to && slices.Contains(nodes, op.Node)
	}) {
		key, isFollowed := t.followed(op)
		if !isFollowed {
			return nil
		}
		for _, step := range t.keys.Path(key) {
			holders[step.Node] = holders[step.Node] || step.After < to
		}
	}
	lacking := lists.Filter(nodes, func(node string) bool { return !holders[node] })
	if len(lacking) == len(nodes) {
		return nil
	}
	return lacking
}
