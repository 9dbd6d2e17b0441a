package moves

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// The observations of this file show how far a long procedure has come. None of them waits, so a script passes them to
// [Player.AwaitSeen].

// AwaitSeen repeats an observation until it is seen, for the time of some elections at most, and returns the last one.
func (s *Player) AwaitSeen(elections float64, observe func() Observation) (o Observation) {
	s.Watch(elections, func() bool {
		o = observe()
		return o.IsSeen()
	})
	return o
}

// Sends observes a log line about the transfer of a snapshot.
func (s *Player) Sends(c CatchUp) Observation {
	lines := lists.Filter(s.linesDuring(c), func(l snapshotLine) bool { return !l.text.Fails() })
	if len(lines) == 0 {
		return Hidden("a log line at the beginning of a transfer would show that a snapshot was on its way")
	}
	return Seen("%s", lines[0].quote())
}

// HasCaughtUp observes that a node has taken over some of the writes that it has missed. A tail of its own does not
// count, and neither do the first parts of a snapshot in a file.
func (s *Player) HasCaughtUp(c CatchUp) Observation {
	count, where := s.countAt(c.node, c.missed)
	has := count > 0
	switch {
	case where == "":
		return s.invisible()
	case has && where == inLog && c.last > c.missed.lastIndex:
		has = s.statusOf(c.node).Last != c.last
	case has && where == inFiles && count < c.missed.Count():
		has = hasReplacedFiles(s.look().Nodes[c.node].Changes, c.changes)
	}
	return Saw(has, "%s has writes in its %s that it had missed", c.node, where)
}

// hasReplacedFiles reports whether a file of some earlier changes has lost keys since.
func hasReplacedFiles(changes []follow.Change, earlier int) bool {
	earlier = min(earlier, len(changes))
	return slices.ContainsFunc(changes[earlier:], func(later follow.Change) bool {
		isOld := func(c follow.Change) bool { return c.File == later.File }
		return later.Kind == follow.Gone && slices.ContainsFunc(changes[:earlier], isOld)
	})
}

// Lags is the opposite of [Player.HasCaughtUp].
func (s *Player) Lags(c CatchUp) Observation {
	caughtUp := s.HasCaughtUp(c)
	if caughtUp.sight == hidden {
		return caughtUp
	}
	return Saw(!caughtUp.IsSeen(), "%s still lacks writes that it has missed", c.node)
}

// GotSnapshot observes that a node has caught up by a snapshot.
func (s *Player) GotSnapshot(c CatchUp) Observation {
	caughtUp := s.HasCaughtUp(c)
	if !caughtUp.IsSeen() {
		return caughtUp
	}
	if text := s.evidenceOfSnapshot(c); text != "" {
		return All(Seen("%s", text), caughtUp)
	}
	return Saw(false, "a log line or a file showed a snapshot")
}

// SnapshotFile is how far a node has come with a new file that has its earlier keys, as a snapshot does.
type SnapshotFile int

// The stages of such a file.
const (
	noFile       SnapshotFile = iota
	FileWritten               // it is not synced
	FileSynced                // no other file has lost keys
	FileReplaces              // another file has lost keys, as the log does when it is compacted
)

var fileTexts = map[SnapshotFile]string{
	FileWritten:  "%s has written its earlier keys to a new file, which is not yet synced",
	FileSynced:   "%s has synced a new file with its earlier keys, and has not yet removed them from another one",
	FileReplaces: "%s has a new file with its earlier keys, and has removed them from another one",
}

// Stores returns the observation that the latest snapshot which a node stores after this call has reached a stage. With
// isOwn it ignores those that bring new keys, because the leader has sent them.
func (s *Player) Stores(node string, stage SnapshotFile, isOwn bool) func() Observation {
	earlier := len(s.look().Copies(node))
	return func() Observation {
		record := s.look()
		if !record.Visible(node) {
			return Hidden("no key is visible in the files of %s, so its snapshots are not either", node)
		}
		copies := record.Copies(node)
		copies = copies[min(earlier, len(copies)):]
		if len(copies) == 0 {
			return Saw(false, fileTexts[stage], node)
		}
		last := copies[len(copies)-1]
		isOther := isOwn && slices.ContainsFunc(copies[max(len(copies)-2, 0):], hasFreshKeys)
		return Saw(!isOther && stageOf(last, record.Nodes[node].Changes) == stage, fileTexts[stage], node)
	}
}

func hasFreshKeys(c follow.Copy) bool { return len(c.Fresh) > 0 }

func stageOf(c follow.Copy, changes []follow.Change) SnapshotFile {
	stage := FileWritten
	for _, change := range changes {
		switch {
		case change.By < c.By:
		case change.Kind == follow.Gone && change.File != c.File && change.After >= c.After:
			return FileReplaces
		case change.Kind == follow.Synced && change.File == c.File:
			stage = FileSynced
		}
	}
	return stage
}

// Appends returns the observation that a node has got an entry after this call, or lists other members. No client may
// write meanwhile, so that it is the entry of a change of the members.
func (s *Player) Appends(node string) func() Observation {
	last := s.statusOf(node).Last
	listed := s.ListsOthers(node)
	return func() Observation {
		if now := s.statusOf(node).Last; last > 0 {
			return Saw(now > last, "%s has appended the entry %d, which no client has written", node, last+1)
		}
		if o := listed(); o.IsSeen() {
			return o
		}
		return s.withoutLastIndex(node, "who has the entry of the change")
	}
}

// ListsOthers returns the observation that each of some nodes lists other members than it did at this call.
func (s *Player) ListsOthers(nodes ...string) func() Observation {
	before := lists.Map(nodes, s.listAt)
	return func() Observation {
		now := ""
		for i, node := range nodes {
			now = s.listAt(node)
			if now == "" || before[i] == "" || now == before[i] {
				return Saw(false, "the members of %s had changed", node)
			}
		}
		return Seen("the members of %s are %s", lists.And(nodes), now)
	}
}

// MembersChange returns a function that says whether a node lists other members than it did at this call. That is
// unknown if the node has not answered both times.
func (s *Player) MembersChange(node string) func() follow.Answer {
	before := s.listAt(node)
	return func() follow.Answer {
		now := s.listAt(node)
		switch {
		case before == "" || now == "":
			return follow.Unknown
		case now == before:
			return follow.No
		}
		return follow.Yes
	}
}

// listAt returns the members that a node lists; "" if it does not answer.
func (s *Player) listAt(node string) string {
	if s.cluster.Members == nil || !s.isActive() {
		return ""
	}
	ctx, cancel := s.cluster.Clock.WithTimeout(s.ctx, s.timeOf(0.25))
	defer cancel()
	return s.cluster.Members(ctx, node)
}

// Commits returns the observation that the commit index of a node has reached its last entry at this call.
func (s *Player) Commits(node string) func() Observation {
	before := s.statusOf(node)
	return func() Observation {
		if before.Last == 0 {
			return s.withoutLastIndex(node, "that the change was committed")
		}
		if before.Commit == 0 {
			return Hidden("a commit index in the status of %s would show that the change was committed", node)
		}
		return Saw(s.statusOf(node).Commit >= before.Last, "%s has committed the entry %d", node, before.Last)
	}
}

// Grows returns the observation that a node has got an entry after this call.
func (s *Player) Grows(node string) func() Observation {
	last := s.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.withoutLastIndex(node, "that "+node+" has got an entry")
		}
		return Saw(s.statusOf(node).Last > last, "%s has appended the entry %d", node, last+1)
	}
}

// KeepsLog returns the observation that a node has got no entry after this call.
func (s *Player) KeepsLog(node string) func() Observation {
	last := s.statusOf(node).Last
	return func() Observation {
		if last == 0 {
			return s.withoutLastIndex(node, "that "+node+" has got no further entry")
		}
		return Saw(s.statusOf(node).Last == last, "the log of %s still ends with the entry %d", node, last)
	}
}

// withoutLastIndex returns the observation of something that needs the last index of a node, which it has not reported.
func (s *Player) withoutLastIndex(node, what string) Observation {
	if s.hasLastIndex {
		return Hidden("%s reported no last index at that moment, which would show %s", node, what)
	}
	return Hidden("`last` in `status` would show %s", what)
}
