package moves

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

// Snapshots observes how far a node has come in taking a snapshot, or in catching up by one. Most of its observations
// do not wait, so a script passes them to [Player.AwaitSeen].
type Snapshots struct {
	core  *core
	nodes *Nodes
	logs  *Logs
}

// CatchUp is the moment from which a node can get the writes that it has missed.
type CatchUp struct {
	node, leader string
	missed       Writes
	// earlierLines is the length of the [SnapshotLog] at that moment.
	earlierLines int
	// earlierCopies and earlierChanges count the node's [follow.Record.Copies] and the changes in its files until then.
	earlierCopies, earlierChanges int
	// lastIndex is the node's last index at that moment, or 0 if that is unknown.
	lastIndex uint64
}

// From returns a copy of c in which the node catches up from another leader.
func (c CatchUp) From(leader string) CatchUp {
	c.leader = leader
	return c
}

// BeginCatchUp notes the state of a node that has missed some writes of a leader. A script calls it before the node
// returns.
func (s *Snapshots) BeginCatchUp(node, leader string, missed Writes) CatchUp {
	lines := len(s.core.cluster.Snapshots.all())
	c := CatchUp{node: node, leader: s.nodes.frontOf(leader), missed: missed, earlierLines: lines}
	if record := s.core.scanFiles(); record != nil {
		c.earlierCopies = len(record.Copies(node))
		c.earlierChanges = len(record.Nodes[node].Changes)
	}
	if s.nodes.hasLastIndex {
		c.lastIndex = s.nodes.statusOf(node).Last
	}
	return c
}

// logLag is how long it may take until a line that a node has logged is read. With a shorter time,
// [Snapshots.ConfirmSnapshot] could miss the only evidence of a snapshot.
const logLag = 200 * time.Millisecond

// ConfirmSnapshot is like [Player.Confirm] for the condition that a node has caught up by a snapshot. Without evidence
// of a snapshot, the attempt has not reached its situation. It is not repeated then, because the same number of writes
// would not cause a snapshot the next time either.
func (s *Snapshots) ConfirmSnapshot(c CatchUp) {
	if s.core.isVaried() {
		return
	}
	var text string
	s.core.watchFor(logLag, func() bool {
		text = s.evidenceOfSnapshot(c)
		return text != ""
	})
	switch {
	case !s.core.isActive():
		// The attempt has ended, so its outcome is already decided.
	case text != "":
		s.core.record(evidence.ScriptSnapshot, text)
	default:
		s.core.record(evidence.ScriptNoSnapshot, c.node+" has caught up, but neither a log line nor a file shows a snapshot")
	}
}

// evidenceOfSnapshot says what shows that a node has received a snapshot. It returns "" if nothing does.
func (s *Snapshots) evidenceOfSnapshot(c CatchUp) string {
	lines := s.linesOfProgress(c)
	if len(lines) > 0 {
		// Prefer a line of the receiver to one of the sender.
		if own := slices.IndexFunc(lines, func(l snapshotLine) bool { return l.node == c.node }); own >= 0 {
			return lines[own].quote()
		}
		return lines[0].quote()
	}
	if c.missed.Count() > 0 && arrivedInCopy(s.core.scanFiles(), c) {
		return c.node + " got " + keyName(c.missed.keys()[0]) + " in a file that had no keys, together with its earlier keys"
	}
	return ""
}

// arrivedInCopy reports whether the first write that a node had missed has reached it only in a new file with its
// earlier keys. A log that is written anew to remove a tail looks the same, so the leader must have such a file too.
func arrivedInCopy(record *follow.Record, c CatchUp) bool {
	first := follow.Key(c.missed.keys()[0])
	copies := record.Copies(c.node)
	copies = copies[min(c.earlierCopies, len(copies)):]
	i := slices.IndexFunc(copies, func(one follow.Copy) bool { return one.Fresh.Has(first) })
	if i < 0 || len(record.Copies(c.leader)) == 0 {
		return false
	}
	// If another file had the key by then, it has arrived as an entry, and the copy is the node's own snapshot.
	files := lists.Filter(record.Nodes[c.node].Changes, func(change follow.Change) bool {
		return change.Kind == follow.Stored && change.By <= copies[i].By && change.Keys.Has(first)
	})
	return len(files) == 1
}

// Sends observes a log line about the transfer of a snapshot.
func (s *Snapshots) Sends(c CatchUp) Observation {
	lines := s.linesOfProgress(c)
	if len(lines) == 0 {
		return Hidden("a log line at the beginning of a transfer would show that a snapshot was on its way")
	}
	return Seen("%s", lines[0].quote())
}

// Interrupted observes that the transfer of a snapshot has failed or was repeated.
func (s *Snapshots) Interrupted(c CatchUp) Observation {
	lines := s.linesDuring(c)
	for i, l := range lines {
		if l.text.Fails() {
			return Seen("%s", l.quote())
		}
		// A sender that logs the same message twice is taken to have begun the transfer again.
		isOfSender := l.node != c.node
		isAlike := func(earlier snapshotLine) bool { return earlier.node == l.node && earlier.kind() == l.kind() }
		if isOfSender && slices.ContainsFunc(lines[:i], isAlike) {
			return Seen("%s for the second time", l.quote())
		}
	}
	return Hidden("a log line about a snapshot that fails, or is sent again, would show that a transfer was broken")
}

// linesOfProgress is like [Snapshots.linesDuring], but leaves out the lines that report a failure.
func (s *Snapshots) linesOfProgress(c CatchUp) []snapshotLine {
	return lists.Filter(s.linesDuring(c), func(l snapshotLine) bool { return !l.text.Fails() })
}

// linesDuring returns the lines in which the node that catches up receives a snapshot, or its leader sends one. A kind
// of line that every node has logged at its start says nothing, because they cannot all have received a snapshot.
func (s *Snapshots) linesDuring(c CatchUp) []snapshotLine {
	all := s.core.cluster.Snapshots.all()
	// atStart maps each kind of line to the nodes that have logged it before the script began.
	atStart := make(map[string][]string)
	for _, l := range all {
		if l.isBeforeScript {
			atStart[l.kind()] = lists.Union(atStart[l.kind()], []string{l.node})
		}
	}
	return lists.Filter(all[c.earlierLines:], func(l snapshotLine) bool {
		receives := l.node == c.node && l.text.MayReceive()
		sends := l.node == c.leader && l.text.MaySend()
		isLoggedByEveryStart := len(atStart[l.kind()]) >= len(s.core.cluster.Nodes)
		return (receives || sends) && !isLoggedByEveryStart
	})
}

// HasCaughtUp observes that a node has taken over some of the writes that it has missed. A tail of its own does not
// count, and neither do the first parts of a snapshot in a file.
func (s *Snapshots) HasCaughtUp(c CatchUp) Observation {
	count, where := s.logs.countAt(c.node, c.missed)
	caughtUp := count > 0
	switch {
	case where == nowhere:
		return s.logs.hiddenWrites()
	case caughtUp && where == inLog && c.lastIndex > c.missed.lastIndex:
		// The node's own tail already covered indexes of the missed writes, so the length of its log proves nothing.
		// Only a change of its last index shows that the leader has replaced the tail.
		caughtUp = s.nodes.statusOf(c.node).Last != c.lastIndex
	case caughtUp && where == inFiles && count < c.missed.Count():
		// The keys may be in an incomplete snapshot, which counts only when it has replaced an older file.
		caughtUp = hasReplacedFiles(s.core.scanFiles().Nodes[c.node].Changes, c.earlierChanges)
	}
	return Saw(caughtUp, "%s has writes in its %s that it had missed", c.node, where)
}

// hasReplacedFiles reports whether a file that appears in changes[:earlier] has lost keys in one of the later changes.
func hasReplacedFiles(changes []follow.Change, earlier int) bool {
	earlier = min(earlier, len(changes))
	return slices.ContainsFunc(changes[earlier:], func(later follow.Change) bool {
		isSameFile := func(c follow.Change) bool { return c.File == later.File }
		return later.Kind == follow.Gone && slices.ContainsFunc(changes[:earlier], isSameFile)
	})
}

// Lags is the opposite of [Snapshots.HasCaughtUp].
func (s *Snapshots) Lags(c CatchUp) Observation {
	caughtUp := s.HasCaughtUp(c)
	if caughtUp.sight == hidden {
		return caughtUp
	}
	return Saw(!caughtUp.IsSeen(), "%s still lacks writes that it has missed", c.node)
}

// GotSnapshot observes that a node has caught up by a snapshot.
func (s *Snapshots) GotSnapshot(c CatchUp) Observation {
	caughtUp := s.HasCaughtUp(c)
	if !caughtUp.IsSeen() {
		return caughtUp
	}
	if text := s.evidenceOfSnapshot(c); text != "" {
		return All(Seen("%s", text), caughtUp)
	}
	return Saw(false, "a log line or a file showed a snapshot")
}

// NeedIdleCatchUp demands that a follower of a connected cluster catches up while nobody writes, and observes that
// it does. If it does not, the script gives up. If the attempt has already ended, the result is the zero observation.
func (s *Snapshots) NeedIdleCatchUp(follower string) Observation {
	return s.needCatchUp(follower, s.core.cluster.Demands.IdleCatchUp, "nobody writes", "nobody wrote")
}

// NeedRejoin is like [Snapshots.NeedIdleCatchUp], but the cluster gets writes meanwhile.
func (s *Snapshots) NeedRejoin(follower string) Observation {
	return s.needCatchUp(follower, s.core.cluster.Demands.Rejoin, "no fault is active", "no fault was active")
}

// needCatchUp makes a demand of a follower. The last arguments describe its circumstances in two tenses.
func (s *Snapshots) needCatchUp(
	follower string, demand func(context.Context, string) follow.Answer, present, past string,
) Observation {
	if !s.core.isActive() || demand == nil {
		return Observation{}
	}
	s.core.tell("%s has to catch up while %s", follower, present)
	answer := demand(s.core.ctx, follower)
	if answer == follow.Unknown {
		return Hidden("`state`, or `commit` in `status`, would show whether %s catches up while %s", follower, present)
	}
	if answer == follow.No {
		s.core.Expect(false, "%s was not seen to catch up while %s", follower, past)
		s.core.giveUp(refused) // Further attempts would only wait as long.
	}
	return Seen("%s caught up while %s", follower, past)
}
