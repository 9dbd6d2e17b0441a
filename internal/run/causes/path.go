package causes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/timeline"
)

// mechanismPlaces has the part of Raft that prevents each way of losing a write.
var mechanismPlaces = map[evidence.Mechanism]place{
	evidence.CommitWithoutMajority: part(majorityFirst, server, replication),
	evidence.StaleMatchIndex: part("whether a new leader resets matchIndex, and ignores acknowledgements of earlier terms",
		replication),
	evidence.OverwrittenRequest: part("whether a waiting request checks the term of the entry applied at its index",
		server),
	evidence.OldEntryCounted: part("whether a leader commits entries of earlier terms by counting, as in figure 8",
		replication),
	evidence.OldLeaderAccepted: part("whether a follower keeps its term, and rejects the appends of an earlier one",
		consensus, storage),
	evidence.OutdatedLeader: part("how voters compare logs (last term, then length), which votes a candidate counts, "+
		"and whether a voter has truncated the entry", consensus, replication),
	evidence.EntryRemoved: part("whether a follower truncates its log only at a conflict, even for a late message",
		replication, snapshot),
	evidence.Unsynced: part(syncFirst, storage),
	evidence.UnsyncedSnapshot: part("whether a snapshot or a new log file, and its directory, are synced before the old "+
		"log is removed", storage, snapshot),
	evidence.LostAtRestart: part("what a node writes before it acknowledges an entry, and what a start restores", storage),
	evidence.NotApplied: part("whether a follower commits only entries that match the leader's, and which it truncates "+
		"or skips", replication, snapshot),
}

// followedWrite is [Run.lostWrite] if the files of the nodes show where the write was.
func (r *Run) followedWrite() Cause {
	if r.Keys == nil {
		return Cause{}
	}
	return r.lostWrite(true)
}

// unfollowedWrite is [Run.lostWrite] if only the links and the roles are known.
func (r *Run) unfollowedWrite() Cause { return r.lostWrite(false) }

// lostWrite follows a write that a node has missed for good: who stored it, who acknowledged it, and who was elected
// without it.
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
	c.Certainty = "possible: the links and the polled roles suggest it, but the nodes' files were not observed"
	if w.IsFollowed {
		c.Text = describeStores(w) + " " + c.Text
		c.Certainty = "likely: the nodes' files were searched for the key, and their roles were polled"
	} else {
		c.suspect = c.Node
		c.Node = ""
	}
	if c.Origin != nil {
		return c.in(placeAfter(c.Origin, c, symptom{}))
	}
	if c.LookAt != "" {
		return c
	}
	return c.in(mechanismPlaces[c.Mechanism])
}

// describeStores says who stored a write and when. Nodes that did so together share the time of the last one.
func describeStores(w *timeline.Write) string {
	const together = 50 * time.Millisecond
	stores := w.Stores(w.Missed.Call)
	if len(stores) == 0 {
		return "No node was seen to store " + w.Name() + "."
	}
	var parts []string
	for len(stores) > 0 {
		group := lists.Filter(stores, func(s timeline.Copy) bool { return s.At <= stores[0].At+together })
		verb := ""
		if len(parts) == 0 {
			verb = " stored " + w.Name() + histories.InTerm(" in term %d", w.Term)
		}
		parts = append(parts, lists.And(timeline.NodesOf(group))+verb+" at "+checkers.Clock(group[len(group)-1].At))
		stores = stores[len(group):]
	}
	if len(parts) == 1 && len(w.Stores(w.Missed.Call)) == 1 {
		return "Only " + parts[0] + "."
	}
	return strings.Join(parts, ", and ") + "."
}

// describeAnswer says who showed in which term that a write had taken effect. It is the beginning of a sentence.
func (r *Run) describeAnswer(w *timeline.Write) string {
	name := w.Name()
	if w.IsFollowed { // an earlier sentence names it
		name = "it"
	}
	did := " returned " + name + " to a read"
	if w.IsAcknowledged() {
		did = " acknowledged " + name
	}
	term := ""
	status := r.Timeline.StatusAt(w.Shown.Node, w.Shown.Return)
	elections := r.Timeline.ElectionsIn(w.Op.Call, w.Shown.Return)
	mayHaveYielded := slices.ContainsFunc(elections, func(e timeline.Election) bool {
		return e.Term > status.Term && r.Timeline.Reaches(e.Node, w.Shown.Node, e.At, w.Shown.Return)
	})
	if status.Role == "leader" && !mayHaveYielded {
		term = histories.InTerm(" in term %d", status.Term)
	}
	return w.Shown.Node + did + term + " at " + checkers.Clock(w.Shown.Return)
}

func describeElection(e timeline.Election) string {
	return e.Node + " was elected" + histories.InTerm(" in term %d", e.Term)
}

// prematureAnswer returns a cause if the write was not committed when a node acknowledged or returned it.
func (r *Run) prematureAnswer(w *timeline.Write) Cause {
	answer := r.describeAnswer(w)
	hadMajority := w.IsFollowed && r.Timeline.IsMajorityAt(timeline.NodesOf(w.Stores(w.Shown.Return)), w.Shown.Return)
	if r.Timeline.IsIsolated(w.Leader, w.Op.Call, w.Shown.Return) && !hadMajority {
		return r.withoutMajority(w, answer+", although it could reach no majority.")
	}
	rival, hasRival := w.Rival()
	if !hasRival {
		return Cause{}
	}
	took := rival.Node + " took over" + histories.InTerm(" in term %d", rival.Term) + ", while " + w.Leader +
		" was cut off"
	own := lists.Filter(r.Timeline.ElectionsIn(rival.At, w.Shown.Return), func(e timeline.Election) bool {
		return w.IsOn(e.Node, e.At) == follow.Yes || !w.IsFollowed && e.Node == w.Leader
	})
	switch {
	case w.IsFollowed && !hadMajority, !w.IsFollowed && len(own) == 0:
		isInState := !w.IsAcknowledged() || slices.Contains(w.ReturnedLater(), w.Leader) // a read has returned it
		if isInState || w.PrecedesRepair() {
			return Cause{
				Mechanism: evidence.NotApplied, At: w.Shown.Return, Node: w.Shown.Node,
				Text: took + ". " + answer + ", so it seems to have applied its own uncommitted entry.",
			}
		}
		return Cause{
			Mechanism: evidence.OverwrittenRequest, At: w.Shown.Return, Node: w.Shown.Node,
			Text: took + ". " + answer + ", when the new leader could already have replaced the entry.",
		}
	case len(own) == 0 || r.Timeline.HasCommitted(own[len(own)-1]):
		return Cause{}
	}
	text := fmt.Sprintf("%s, although the entry is from an earlier term.", answer)
	if successor, found := w.Successor(); found {
		text += " " + describeElection(successor) + " without it."
	}
	return Cause{Mechanism: evidence.OldEntryCounted, At: w.Shown.Return, Node: w.Shown.Node, Text: text}
}

// withoutMajority is the cause for a leader that has counted too few nodes, or the wrong ones.
func (r *Run) withoutMajority(w *timeline.Write, text string) Cause {
	c := Cause{Mechanism: evidence.CommitWithoutMajority, At: w.Shown.Return, Node: w.Leader, Text: text}
	tail, hasTail := r.Timeline.TailOf(w.Leader, w.Op.Call)
	restarted := slices.ContainsFunc(r.Timeline.Crashes(tail.At, w.Op.Call), func(crash timeline.Crash) bool {
		return crash.Node == w.Leader
	})
	if hasTail && tail.Term < w.Term && !restarted {
		c.Mechanism = evidence.StaleMatchIndex
		c.Text += fmt.Sprintf(" It had also led term %d, in which it sent entries that were not committed.", tail.Term)
	}
	return c
}

// lossAfterCommit explains by the files how a write got lost that a majority could have had.
func (r *Run) lossAfterCommit(w *timeline.Write) Cause {
	answer := r.describeAnswer(w)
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
			c := describeLoss(loss)
			c.Text = answer + ". " + c.Text
			return c
		}
	}
	if hasSuccessor {
		if c := r.forgetfulVoter(w, successor, holders); c.Text != "" {
			return c
		}
		text := answer + ". " + describeElection(successor) + " without it, although a majority had it."
		if voters := r.votersOf(successor, holders); len(voters) == 1 {
			text += fmt.Sprintf(" %s could vote in that election, and had stored the write.", voters[0])
		}
		if tail, hasTail := r.Timeline.TailOf(successor.Node, successor.At); hasTail && tail.Term < w.Term {
			text += fmt.Sprintf(" The log of %s ended with uncommitted writes of term %d.", tail.Node, tail.Term)
		}
		c := Cause{Mechanism: evidence.OutdatedLeader, At: successor.At, suspect: successor.Node, Text: text}
		return r.unlessOvertaken(w, r.withCompactedVoter(c, w, successor))
	}
	if w.IsOn(w.Missed.Node, w.Missed.Call) != follow.Yes {
		c := Cause{Mechanism: evidence.NotApplied, At: w.Missed.Return, Node: w.Missed.Node}
		if len(r.Timeline.Elections) == 0 { // nothing reports roles, and a follower gets its entries from a leader
			c = Cause{Mechanism: evidence.OutdatedLeader, At: w.Missed.Return, suspect: w.Missed.Node}
		}
		c.Text = fmt.Sprintf("%s. %s did not store it, and went on without it.", answer, w.Missed.Node)
		return r.unlessOvertaken(w, c)
	}
	return r.notApplied(w)
}

// forgetfulVoter explains the election of a node without a write by a voter that had stored the write, and whose state
// was replaced since. Its files may still have the key, behind a torn record or before a snapshot.
func (r *Run) forgetfulVoter(w *timeline.Write, successor timeline.Election, holders []string) Cause {
	isUnchanged := func(node string) bool { return r.Timeline.OriginOf(node, w.Shown.Return, successor.At) == nil }
	changed := slices.DeleteFunc(r.votersOf(successor, holders), isUnchanged)
	if len(changed) != 1 {
		return Cause{}
	}
	o := r.Timeline.OriginOf(changed[0], w.Shown.Return, successor.At)
	return Cause{
		Mechanism: evidence.LostAtRestart, At: successor.At, Origin: o, suspect: changed[0],
		Text: fmt.Sprintf("%s. %s without it, although %s, which had stored it, could vote. %s", r.describeAnswer(w),
			describeElection(successor), changed[0], o.Describe()),
	}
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
			text := fmt.Sprintf("%s, although %s had already won term %d.", r.describeAnswer(w), e.Node, e.Term)
			c = Cause{Mechanism: evidence.OldLeaderAccepted, At: w.Shown.Return, Text: text}
			holders := timeline.NodesOf(w.Stores(w.Shown.Return))
			if followers := lists.Filter(holders, func(node string) bool { return node != w.Leader }); len(followers) == 1 {
				c.Node = followers[0]
			}
			return c
		}
	}
	return c
}

// neverStored explains a write that never was in the files of a majority. A follower that crashed may have had it in a
// buffer.
func (r *Run) neverStored(w *timeline.Write, holders []string) Cause {
	answer := r.describeAnswer(w)
	for _, crash := range r.Timeline.Crashes(w.Op.Call, w.Missed.Call) {
		if slices.Contains(holders, crash.Node) || !r.Timeline.Reaches(w.Leader, crash.Node, w.Op.Call, w.Shown.Return) {
			continue
		}
		c := Cause{Mechanism: evidence.LostAtRestart, At: crash.At, suspect: crash.Node}
		if crash.LosesPower {
			c.Mechanism = evidence.Unsynced
		}
		c.Text = fmt.Sprintf("%s. %s could have received it, but was not seen to store it before its %s at %s.", answer,
			crash.Node, crashName(crash), checkers.Clock(crash.At))
		return c
	}
	if r.Timeline.OriginOf(w.Missed.Node, w.Op.Call, w.Missed.Return) != nil && len(w.ReturnedLater()) > 0 {
		return Cause{} // a snapshot may have hidden the key before a look at the files found it
	}
	// A follower may have moved the entry into a snapshot before its files were searched, or in an unreadable form.
	mayHold := lists.Filter(r.Nodes, func(node string) bool {
		return slices.Contains(holders, node) || r.mayHaveCompacted(node, w, w.Missed.Call)
	})
	if !r.Timeline.IsMajorityAt(mayHold, w.Shown.Return) {
		return r.withoutMajority(w, answer+", although no majority had stored it.")
	}
	successor, found := w.Successor()
	if !found || slices.Contains(mayHold, successor.Node) {
		return Cause{}
	}
	text := answer + ". " + describeElection(successor) + " without it."
	c := Cause{Mechanism: evidence.OutdatedLeader, At: successor.At, suspect: successor.Node, Text: text}
	return r.withCompactedVoter(c, w, successor)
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

// withCompactedVoter points to the snapshot if a leader without a write needed the vote of a node that had compacted
// its log since that write.
func (r *Run) withCompactedVoter(c Cause, w *timeline.Write, successor timeline.Election) Cause {
	hasCompacted := func(node string) bool { return node != successor.Node && r.mayHaveCompacted(node, w, successor.At) }
	voters := r.votersOf(successor, r.Nodes)
	compacted := lists.Filter(voters, hasCompacted)
	if len(compacted) == 0 || r.Timeline.IsMajorityAt(slices.DeleteFunc(voters, hasCompacted), successor.At) {
		return c
	}
	c.Text += " That needed the vote of " + strings.Join(compacted, " or ") + ", which had a snapshot by then."
	return c.in(part("how voters compare logs, and whether a compacted log has the last index and term of its snapshot",
		consensus, snapshot))
}

func crashName(crash timeline.Crash) string {
	if crash.LosesPower {
		return "power failure"
	}
	return "crash"
}

// describeLoss returns the cause for a node that had a committed write, and no longer has it.
func describeLoss(loss timeline.Copy) Cause {
	if loss.Crash == nil {
		text := fmt.Sprintf("%s removed it from its files at %s, while it was running.", loss.Node, checkers.Clock(loss.At))
		return Cause{Mechanism: evidence.EntryRemoved, At: loss.At, Node: loss.Node, Text: text}
	}
	c := Cause{Mechanism: evidence.LostAtRestart, At: loss.Crash.At, Node: loss.Node}
	c.Text = fmt.Sprintf("%s lost it in the %s at %s", loss.Node, crashName(*loss.Crash), checkers.Clock(c.At))
	switch {
	case !loss.Crash.LosesPower:
	case loss.WasSynced:
		c.Mechanism = evidence.UnsyncedSnapshot
		c.Text += ", although it had synced it once"
	default:
		c.Mechanism = evidence.Unsynced
		c.Text += ", which discards what was not synced"
	}
	c.Text += "."
	return c
}

// notApplied returns a cause if the node that missed a write has it in its files. It may have skipped the entry, or
// have replaced it in a log that is only appended to.
func (r *Run) notApplied(w *timeline.Write) Cause {
	node := w.Missed.Node
	c := Cause{Mechanism: evidence.NotApplied, At: w.Missed.Return, Node: w.Missed.Node}
	c.Text = fmt.Sprintf("%s. %s has it in its files, but answered without it.", r.describeAnswer(w), node)
	var stored time.Duration
	for _, store := range w.Stores(w.Missed.Call) {
		if store.Node == node {
			stored = store.At
		}
	}
	for _, crash := range r.Timeline.Crashes(stored, w.Missed.Call) {
		if crash.Node == node {
			c.Mechanism = evidence.LostAtRestart
			c.Text += fmt.Sprintf(" It had restarted after its %s at %s.", crashName(crash), checkers.Clock(crash.At))
			return c
		}
	}
	tail, hasTail := r.Timeline.TailOf(node, stored)
	if !hasTail && stored <= w.Shown.Return { // its log matched the leader's, so there was nothing else to apply
		c.Mechanism = evidence.EntryRemoved
		c.Text += " It had no conflicting entries, so a later record in its files may have removed this one."
	}
	if !hasTail {
		return c
	}
	c.Text += " It may have applied its uncommitted writes" + histories.InTerm(" of term %d", tail.Term) + " instead"
	for _, e := range r.Timeline.ElectionsIn(tail.At, stored) {
		if e.Node == node {
			c.Mechanism = evidence.OldEntryCounted
			c.Text += ", when it led again" + histories.InTerm(" in term %d", e.Term)
			break
		}
	}
	c.Text += "."
	return c
}
