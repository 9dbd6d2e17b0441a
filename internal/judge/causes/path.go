package causes

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// mechanismPlaces has the part of Raft that prevents each way of losing a write.
var mechanismPlaces = map[evidence.Mechanism]Place{
	evidence.CommitWithoutMajority: part(MajorityOfWrite, server, replication),
	evidence.StaleMatchIndex:       part(MatchIndex, replication),
	evidence.OverwrittenRequest:    part(WaitingRequest, server),
	evidence.OldEntryCounted:       part(EarlierTerms, replication),
	evidence.OldLeaderAccepted:     part(OldAppends, consensus, storage),
	evidence.OutdatedLeader:        part(LogComparison, consensus, replication),
	evidence.EntryRemoved:          part(Truncation, replication, snapshot),
	evidence.Unsynced:              part(SyncOfLog, storage),
	evidence.UnsyncedSnapshot:      part(SyncOfNewFiles, storage, snapshot),
	evidence.LostAtRestart:         part(WritesBeforeAcknowledgement, storage),
	evidence.NotApplied:            part(FollowerCommit, replication, snapshot),
}

// lostWrite follows a write that a node has missed for good: who stored it, who acknowledged it, and who was elected
// without it. isFollowed says whether the files must show where the write was, or only links and roles are known.
func (r *Run) lostWrite(isFollowed bool) Cause {
	if len(r.Violations) == 0 {
		return Cause{}
	}
	v := r.Violations[0]
	w, found := r.Timeline.DecisiveWrite(v)
	if !found || w.Effect.Kind == timeline.Removes || w.IsFollowed != isFollowed {
		return Cause{}
	}
	if !r.Timeline.KeepsVoters(w.Op.Call, w.Missed.Return) || slices.Contains(w.ReturnedLater(), w.Missed.Node) {
		return Cause{}
	}
	mayOnlyLag := v.Anomaly == checkers.StaleRead && !w.IsSkipped() && !w.IsLost()
	if mayOnlyLag || !w.IsFollowed && w.Op.Attempts > 1 {
		return Cause{}
	}
	c := r.prematureAnswer(w)
	if c.Text == "" && w.IsFollowed {
		c = r.lossAfterCommit(w)
	}
	if c.Text == "" {
		return Cause{}
	}
	c.Ground = PossiblyByHistory
	if w.IsFollowed {
		c = c.saying(storesOf(w))
		c.Ground = LikelyByFiles
	} else {
		c.suspect = c.Node
		c.Node = ""
	}
	if c.Origin != nil {
		return c.in(placeAfter(c.Origin, c, symptom{}))
	}
	if c.Place.IsKnown() {
		return c
	}
	return c.in(mechanismPlaces[c.Mechanism])
}

// storesOf states who stored the key of a write, and when. A read that goes through the log has that key too.
func storesOf(w *timeline.Write) statement.Statement {
	stores := w.Stores(w.Missed.Call)
	if len(stores) == 0 {
		return statement.New(statement.Files(w.Missed.Call), "No node", "was seen to store the key of the write")
	}
	said := statement.New(stores[0].Record, stores[0].Node, "stored the key of the write").Dated()
	for _, store := range slices.DeleteFunc(stores[1:], w.MayBeOfRead) {
		said = said.And(store.Record, ", and "+store.Node).Dated()
	}
	return said
}

// answerOf states who showed that a write had taken effect. It has no term, because no poll shows that of an answer.
func answerOf(w *timeline.Write) statement.Statement {
	did := "returned " + w.Name() + " to a read"
	if w.IsAcknowledged() {
		did = "acknowledged " + w.Name()
	}
	return statement.New(statement.Answer(w.Shown), w.Shown.Node, did).Dated()
}

// qualified is like [answerOf] with a further clause.
func qualified(w *timeline.Write, clause string) statement.Statement {
	return answerOf(w).And(statement.Answer(w.Shown), clause)
}

// cutOff is the clause for a node that [timeline.Timeline.IsIsolated]. Its messages may still pass in one direction.
const cutOff = " while it was cut off from a majority"

func tailOf(t timeline.Tail) statement.Statement {
	return statement.New(t.Record, t.Node, "got a write").Dated().And(t.Record, cutOff+", and never acknowledged it")
}

// prematureAnswer returns a cause if the write was not committed when a node acknowledged or returned it.
func (r *Run) prematureAnswer(w *timeline.Write) Cause {
	hadMajority := w.IsFollowed && r.Timeline.IsMajorityAt(timeline.NodesOf(w.Stores(w.Shown.Return)), w.Shown.Return)
	if r.Timeline.IsIsolatedFrom(w.Leader, w.Op, w.Shown.Return) && !hadMajority {
		return r.withoutMajority(w, qualified(w, ", although "+w.Leader+" was cut off from a majority"))
	}
	rival, hasRival := w.Rival()
	if !hasRival {
		return Cause{}
	}
	c := Cause{At: w.Shown.Return, Node: w.Shown.Node}.saying(rival.Seen.AsNewLeader("was").Dated())
	own := lists.Filter(r.Timeline.ElectionsIn(rival.At, w.Shown.Return), func(e timeline.Election) bool {
		return w.IsOn(e.Node, e.At) == follow.Yes || !w.IsFollowed && e.Node == w.Leader
	})
	switch {
	case w.IsFollowed && !hadMajority, !w.IsFollowed && len(own) == 0:
		isInState := !w.IsAcknowledged() || slices.Contains(w.ReturnedLater(), w.Leader) // a read has returned it
		if isInState || w.PrecedesRepair() {
			c.Mechanism = evidence.NotApplied
			return c.saying(qualified(w, ", so it may have applied its own uncommitted entry"))
		}
		c.Mechanism = evidence.OverwrittenRequest
		return c.saying(qualified(w, ", when another leader may already have replaced the entry"))
	case len(own) == 0 || r.Timeline.HasCommitted(own[len(own)-1]):
		return Cause{}
	}
	c.Mechanism = evidence.OldEntryCounted
	successor, _ := w.Successor()
	return c.saying(qualified(w, ", although the entry seems to be from an earlier term"), w.AsNewLeader(successor, "was"))
}

// withoutMajority is the cause for a leader that has counted too few nodes, or the wrong ones.
func (r *Run) withoutMajority(w *timeline.Write, said statement.Statement) Cause {
	c := Cause{Mechanism: evidence.CommitWithoutMajority, At: w.Shown.Return, Node: w.Leader}.saying(said)
	tail, hasTail := r.Timeline.TailOf(w.Leader, w.Op.Call)
	restarted := slices.ContainsFunc(r.Timeline.Crashes(tail.At, w.Op.Call), func(crash timeline.Crash) bool {
		return crash.Node == w.Leader
	})
	if hasTail && tail.Term < w.Term && !restarted {
		c.Mechanism = evidence.StaleMatchIndex
		return c.saying(tailOf(tail))
	}
	return c
}

// lossAfterCommit explains by the files how a write got lost that a majority could have had.
func (r *Run) lossAfterCommit(w *timeline.Write) Cause {
	successor, hasSuccessor := w.Successor()
	until := w.Missed.Call
	if hasSuccessor {
		until = successor.At
	}
	holders := timeline.NodesOf(w.Stores(until))
	if !r.Timeline.IsMajorityAt(holders, until) {
		return r.neverStored(w, holders)
	}
	for _, loss := range w.Losses() {
		// A running node drops the entry rightly if the new leader lacks it, and a poll may show that leader late.
		isOwnLoss := loss.Crash != nil && loss.Crash.At <= until || loss.At <= until && loss.Node == w.Missed.Node
		holders = lists.Filter(holders, func(node string) bool { return !isOwnLoss || node != loss.Node })
		if isOwnLoss && (!r.Timeline.IsMajorityAt(holders, until) || loss.Node == w.Missed.Node) {
			return lossOf(w, loss)
		}
	}
	if hasSuccessor {
		return r.outdatedLeader(w, successor, holders)
	}
	if w.IsOn(w.Missed.Node, w.Missed.Call) != follow.Yes {
		c := Cause{Mechanism: evidence.NotApplied, At: w.Missed.Return, Node: w.Missed.Node}
		if len(r.Timeline.Elections) == 0 { // nothing reports roles, and a follower gets its entries from a leader
			c = Cause{Mechanism: evidence.OutdatedLeader, At: w.Missed.Return, suspect: w.Missed.Node}
		}
		missed := statement.New(statement.Answer(w.Missed), w.Missed.Node, "answered without the write").Dated()
		missed = missed.And(statement.Files(w.Missed.Call), ", and was not seen to have its key then")
		return r.unlessOvertaken(w, c.saying(answerOf(w), missed))
	}
	return r.notApplied(w)
}

// outdatedLeader explains the election of a node without a write. It suspects a voter that had stored the write, and
// whose state was replaced since. Its files may still have the key, behind a torn record or before a snapshot.
func (r *Run) outdatedLeader(w *timeline.Write, successor timeline.Election, holders []string) Cause {
	c := Cause{Mechanism: evidence.OutdatedLeader, At: successor.At, suspect: successor.Node}
	c = c.saying(answerOf(w), w.AsNewLeader(successor, "was").Dated())
	isUnchanged := func(node string) bool { return r.Timeline.OriginOf(node, w.Shown.Return, successor.At) == nil }
	if changed := slices.DeleteFunc(r.votersOf(successor, holders), isUnchanged); len(changed) == 1 {
		c.Mechanism = evidence.LostAtRestart
		c.suspect = changed[0]
		c.Origin = r.Timeline.OriginOf(changed[0], w.Shown.Return, successor.At)
		return c.saying(c.Origin.Statement())
	}
	if tail, hasTail := r.Timeline.TailOf(successor.Node, successor.At); hasTail && tail.Term < w.Term {
		c = c.saying(tailOf(tail))
	}
	hasCompacted := func(node string) bool { return node != successor.Node && r.mayHaveCompacted(node, w, successor.At) }
	voters := r.votersOf(successor, r.Nodes)
	if others := slices.DeleteFunc(slices.Clone(voters), hasCompacted); len(others) < len(voters) &&
		!r.Timeline.IsMajorityAt(others, successor.At) {
		c = c.in(part(CompactedLogComparison, consensus, snapshot))
	}
	return r.unlessOvertaken(w, c)
}

// votersOf returns those of some nodes that could reach a node when it was elected.
func (r *Run) votersOf(e timeline.Election, nodes []string) []string {
	return lists.Filter(nodes, func(node string) bool { return r.Timeline.Reaches(node, e.Node, e.At, e.At) })
}

// unlessOvertaken returns a cause, unless another node had won a later term before a majority stored the write. Some
// voter of that node has then accepted an append of the earlier term.
func (r *Run) unlessOvertaken(w *timeline.Write, c Cause) Cause {
	for _, e := range r.Timeline.ElectionsIn(0, w.Op.Call) {
		if w.Term > 0 && e.Term > w.Term && e.Node != w.Leader {
			c = Cause{Mechanism: evidence.OldLeaderAccepted, At: w.Shown.Return}
			c = c.saying(answerOf(w), r.lastStatus(w.Leader, w.Op.Call), e.Seen.AsNewLeader("was").Dated())
			holders := timeline.NodesOf(w.Stores(w.Shown.Return))
			c.Node = onlyOne(lists.Filter(holders, func(node string) bool { return node != w.Leader }))
			return c
		}
	}
	return c
}

// neverStored explains a write that never was in the files of a majority. A follower that crashed may have had it in a
// buffer.
func (r *Run) neverStored(w *timeline.Write, holders []string) Cause {
	for _, crash := range r.Timeline.Crashes(w.Op.Call, w.Missed.Call) {
		hasStored := slices.Contains(append(timeline.NodesOf(w.Stores(crash.At)), holders...), crash.Node)
		if hasStored || !r.Timeline.Reaches(w.Leader, crash.Node, w.Op.Call, w.Shown.Return) {
			continue
		}
		c := Cause{Mechanism: evidence.LostAtRestart, At: crash.At, suspect: crash.Node}
		if crash.LosesPower {
			c.Mechanism = evidence.Unsynced
		}
		unseen := statement.New(statement.Files(crash.At), crash.Node, "was not seen to store it in time")
		return c.saying(answerOf(w), unseen, crash.Statement())
	}
	if r.Timeline.OriginOf(w.Missed.Node, w.Op.Call, w.Missed.Return) != nil && len(w.ReturnedLater()) > 0 {
		return Cause{} // a snapshot may have hidden the key before a look at the files found it
	}
	// A follower may have moved the entry into a snapshot before its files were searched, or in an unreadable form.
	mayHold := lists.Filter(r.Nodes, func(node string) bool {
		return slices.Contains(holders, node) || r.mayHaveCompacted(node, w, w.Missed.Call)
	})
	if !r.Timeline.IsMajorityAt(mayHold, w.Shown.Return) {
		return r.withoutMajority(w, qualified(w, ", although no majority was seen to have stored it by then"))
	}
	successor, found := w.Successor()
	if !found || slices.Contains(mayHold, successor.Node) {
		return Cause{}
	}
	return r.outdatedLeader(w, successor, nil)
}

// mayHaveCompacted reports whether a node could receive a write before it took effect, and has then taken or installed
// a snapshot until a time.
func (r *Run) mayHaveCompacted(node string, w *timeline.Write, until time.Duration) bool {
	compacts := func(c timeline.Change) bool {
		return c.At >= w.Op.Call && (c.Kind == timeline.OwnSnapshot || c.Kind == timeline.Installation)
	}
	return r.Timeline.Reaches(w.Leader, node, w.Op.Call, w.Shown.Return) &&
		slices.ContainsFunc(r.Timeline.ChangesOf(node, until), compacts)
}

// lossOf returns the cause for a node that had a committed write, and no longer has it.
func lossOf(w *timeline.Write, loss timeline.Copy) Cause {
	c := Cause{Mechanism: evidence.EntryRemoved, At: loss.At, Node: loss.Node}
	gone := statement.New(loss.Record, "It", "disappeared from the files of "+loss.Node).Dated()
	switch {
	case loss.Crash == nil:
		return c.saying(answerOf(w), gone)
	case !loss.Crash.LosesPower:
		c.Mechanism = evidence.LostAtRestart
	case loss.WasSynced:
		c.Mechanism = evidence.UnsyncedSnapshot
		gone = gone.And(loss.Record, ", which had synced it once")
	default:
		c.Mechanism = evidence.Unsynced
	}
	c.At = loss.Crash.At
	return c.saying(answerOf(w), gone, loss.Crash.Statement())
}

// notApplied returns a cause if the node that missed a write has it in its files. It may have skipped the entry, or
// have replaced it in a log that is only appended to.
func (r *Run) notApplied(w *timeline.Write) Cause {
	node := w.Missed.Node
	c := Cause{Mechanism: evidence.NotApplied, At: w.Missed.Return, Node: node}
	held := statement.New(statement.Files(w.Missed.Call), node, "had the key in its files")
	c = c.saying(answerOf(w), held.And(statement.Answer(w.Missed), ", but answered without the write").Dated())
	var stored time.Duration
	for _, store := range w.Stores(w.Missed.Call) {
		if store.Node == node {
			stored = store.At
		}
	}
	for _, crash := range r.Timeline.Crashes(stored, w.Missed.Call) {
		if crash.Node == node {
			c.Mechanism = evidence.LostAtRestart
			return c.saying(crash.Statement())
		}
	}
	tail, hasTail := r.Timeline.TailOf(node, stored)
	if !hasTail {
		if stored <= w.Shown.Return { // its log matched the leader's, so there was nothing else to apply
			c.Mechanism = evidence.EntryRemoved
		}
		return c
	}
	c = c.saying(tailOf(tail), statement.New(tail.Record, "It", "may have applied that write instead"))
	for _, e := range r.Timeline.ElectionsIn(tail.At, stored) {
		if e.Node == node {
			c.Mechanism = evidence.OldEntryCounted
			return c.saying(e.Seen.AsNewLeader("was").Dated())
		}
	}
	return c
}
