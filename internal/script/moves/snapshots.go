package moves

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// Snapshots observes how far a node has come in taking a snapshot, or in catching up by one. Most of its observations
// do not wait, so a script passes them to [Player.AwaitSeen].
type Snapshots struct {
	core  *core
	nodes *Nodes
	logs  *Logs
}

// SnapshotLog collects the log lines about snapshots that go from one node to another. The zero value is empty. It is
// safe for concurrent use.
type SnapshotLog struct {
	mu    sync.Mutex
	lines []snapshotLine
}

type snapshotLine struct {
	node  string
	text  loglines.SnapshotLine
	isOld bool // isOld is true if the line was logged before the script began.
}

// maxSnapshotLines bounds a [SnapshotLog], which ignores further lines.
const maxSnapshotLines = 1 << 14

// Add notes a line of a node's log. An old line was logged before the script began.
func (l *SnapshotLog) Add(node, line string, isOld bool) {
	if !loglines.SnapshotLine(line).IsAboutTransfer() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) < maxSnapshotLines {
		l.lines = append(l.lines, snapshotLine{node, loglines.SnapshotLine(answers.Shorten(secrets.Hide(line))), isOld})
	}
}

func (l *SnapshotLog) all() []snapshotLine {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines
}

func (l snapshotLine) kind() string { return strings.Join(loglines.Words(string(l.text)), " ") }

func (l snapshotLine) quote() string { return l.node + ` logged "` + string(l.text) + `"` }

// CatchUp is the moment from which a node can get the writes that it has missed.
type CatchUp struct {
	node, leader string
	missed       Writes
	lines        int // lines is the length of the [SnapshotLog] at that moment.
	// copies and changes count what had happened in the files of the node until then. See [follow.Record.Copies].
	copies, changes int
	last            uint64 // last is the node's last index at that moment, or 0 if that is unknown.
}

// From returns the catch-up with another leader.
func (c CatchUp) From(leader string) CatchUp {
	c.leader = leader
	return c
}

// BeginCatchUp notes the state of a node that has missed some writes of a leader. A script calls it before the node
// returns.
func (s *Snapshots) BeginCatchUp(node, leader string, missed Writes) CatchUp {
	lines := len(s.core.cluster.Snapshots.all())
	c := CatchUp{node: node, leader: s.nodes.frontOf(leader), missed: missed, lines: lines}
	if record := s.core.scanFiles(); record != nil {
		c.copies = len(record.Copies(node))
		c.changes = len(record.Nodes[node].Changes)
	}
	if s.nodes.hasLastIndex {
		c.last = s.nodes.statusOf(node).Last
	}
	return c
}

// logLag is how long it may take until a line that a node has logged is read.
const logLag = 200 * time.Millisecond

// ConfirmSnapshot is like [Player.Confirm] for the condition that a node has caught up by a snapshot. Without evidence
// of a snapshot, the attempt has not reached its situation. It is not repeated then, because the same number of writes
// would not cause a snapshot the next time either.
func (s *Snapshots) ConfirmSnapshot(c CatchUp) {
	var text string
	s.core.watchFor(logLag, func() bool {
		text = s.evidenceOfSnapshot(c)
		return text != ""
	})
	switch {
	case !s.core.isActive():
	case text != "":
		s.core.record(evidence.ScriptSnapshot, text)
	default:
		s.core.record(evidence.ScriptNoSnapshot, c.node+" has caught up, but neither a log line nor a file shows a snapshot")
	}
}

// evidenceOfSnapshot says what shows that a node has received a snapshot. It returns "" if nothing does.
func (s *Snapshots) evidenceOfSnapshot(c CatchUp) string {
	lines := lists.Filter(s.linesDuring(c), func(l snapshotLine) bool { return !l.text.Fails() })
	if len(lines) > 0 {
		// Prefer a line of the receiver to one of the sender.
		own := slices.IndexFunc(lines, func(l snapshotLine) bool { return l.node == c.node })
		return lines[max(own, 0)].quote()
	}
	if c.missed.Count() > 0 && arrivedInCopy(s.core.scanFiles(), c) {
		return c.node + " got " + keyName(c.missed.keys()[0]) + " in a new file, together with its earlier keys"
	}
	return ""
}

// arrivedInCopy reports whether the first write that a node had missed has reached it only in a new file with its
// earlier keys. A log that is written anew to remove a tail looks the same, so the leader must have such a file too.
func arrivedInCopy(record *follow.Record, c CatchUp) bool {
	first := follow.Key(c.missed.keys()[0])
	copies := record.Copies(c.node)
	copies = copies[min(c.copies, len(copies)):]
	i := slices.IndexFunc(copies, func(one follow.Copy) bool { return one.Fresh.Has(first) })
	if i < 0 || len(record.Copies(c.leader)) == 0 {
		return false
	}
	files := lists.Filter(record.Nodes[c.node].Changes, func(change follow.Change) bool {
		return change.Kind == follow.Stored && change.By <= copies[i].By && change.Keys.Has(first)
	})
	return len(files) == 1
}

// Sends observes a log line about the transfer of a snapshot.
func (s *Snapshots) Sends(c CatchUp) Observation {
	lines := lists.Filter(s.linesDuring(c), func(l snapshotLine) bool { return !l.text.Fails() })
	if len(lines) == 0 {
		return Hidden("a log line at the beginning of a transfer would show that a snapshot was on its way")
	}
	return Seen("%s", lines[0].quote())
}

// Interrupted observes that the transfer of a snapshot has failed or was repeated.
func (s *Snapshots) Interrupted(c CatchUp) Observation {
	lines := s.linesDuring(c)
	for i, l := range lines {
		repeats := func(earlier snapshotLine) bool { return earlier.node == l.node && earlier.kind() == l.kind() }
		if l.text.Fails() {
			return Seen("%s", l.quote())
		}
		if l.node != c.node && slices.ContainsFunc(lines[:i], repeats) {
			return Seen("%s for the second time", l.quote())
		}
	}
	return Hidden("a log line about a snapshot that fails, or is sent again, would show that a transfer was broken")
}

// linesDuring returns the lines in which the node that catches up receives a snapshot, or its leader sends one. A kind
// of line that every node has logged at its start says nothing, because they cannot all have received a snapshot.
func (s *Snapshots) linesDuring(c CatchUp) []snapshotLine {
	all := s.core.cluster.Snapshots.all()
	// atStart maps each kind of line to the nodes that have logged it before the script began.
	atStart := make(map[string][]string)
	for _, l := range all {
		if l.isOld {
			atStart[l.kind()] = lists.Union(atStart[l.kind()], []string{l.node})
		}
	}
	return lists.Filter(all[c.lines:], func(l snapshotLine) bool {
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
	has := count > 0
	switch {
	case where == "":
		return s.logs.invisible()
	case has && where == inLog && c.last > c.missed.lastIndex:
		// The node's own tail already reached those indexes, so its last index must have changed.
		has = s.nodes.statusOf(c.node).Last != c.last
	case has && where == inFiles && count < c.missed.Count():
		// The keys may be in an incomplete snapshot, which counts only when it has replaced an older file.
		has = hasReplacedFiles(s.core.scanFiles().Nodes[c.node].Changes, c.changes)
	}
	return Saw(has, "%s has writes in its %s that it had missed", c.node, where)
}

// hasReplacedFiles reports whether a file that appears in the first earlier changes has lost keys in a later one.
func hasReplacedFiles(changes []follow.Change, earlier int) bool {
	earlier = min(earlier, len(changes))
	return slices.ContainsFunc(changes[earlier:], func(later follow.Change) bool {
		isOld := func(c follow.Change) bool { return c.File == later.File }
		return later.Kind == follow.Gone && slices.ContainsFunc(changes[:earlier], isOld)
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

// SnapshotFile is how far a node has come with a new file that has its earlier keys, as a snapshot does.
type SnapshotFile int

// Such a file passes through these stages.
const (
	noFile       SnapshotFile = iota
	FileWritten               // The file is not synced.
	FileSynced                // No other file has lost keys.
	FileReplaces              // Another file has lost keys, as the log does when it is compacted.
)

var fileTexts = map[SnapshotFile]string{
	FileWritten:  "%s has written its earlier keys to a new file, which is not yet synced",
	FileSynced:   "%s has synced a new file with its earlier keys, and has not yet removed them from another one",
	FileReplaces: "%s has a new file with its earlier keys, and has removed them from another one",
}

// Stores returns a function that observes whether the latest snapshot that the node has stored since this call is at
// the given stage. The node may have taken the snapshot itself or received it.
func (s *Snapshots) Stores(node string, stage SnapshotFile) func() Observation {
	return s.watchFiles(node, stage, false)
}

// StoresOwn is like [Snapshots.Stores], but only for a snapshot that the node has taken itself.
func (s *Snapshots) StoresOwn(node string, stage SnapshotFile) func() Observation {
	return s.watchFiles(node, stage, true)
}

// watchFiles implements [Snapshots.Stores], and with isOwn [Snapshots.StoresOwn].
func (s *Snapshots) watchFiles(node string, stage SnapshotFile, isOwn bool) func() Observation {
	earlier := len(s.core.scanFiles().Copies(node))
	return func() Observation {
		record := s.core.scanFiles()
		if !record.Visible(node) {
			return Hidden("no key is visible in the files of %s, so its snapshots are not either", node)
		}
		copies := record.Copies(node)
		copies = copies[min(earlier, len(copies)):]
		if len(copies) == 0 {
			return Saw(false, fileTexts[stage], node)
		}
		last := copies[len(copies)-1]
		// A file that brings keys which the node did not have before must have come from the leader.
		isFromLeader := isOwn && slices.ContainsFunc(copies[max(len(copies)-2, 0):], hasFreshKeys)
		return Saw(!isFromLeader && stageOf(last, record.Nodes[node].Changes) == stage, fileTexts[stage], node)
	}
}

func hasFreshKeys(c follow.Copy) bool { return len(c.Fresh) > 0 }

// stageOf returns how far the snapshot file c has come, given all changes in the files of its node.
func stageOf(c follow.Copy, changes []follow.Change) SnapshotFile {
	stage := FileWritten
	for _, change := range changes {
		switch {
		case change.By < c.By:
			// The change happened before the file appeared.
		case change.Kind == follow.Gone && change.File != c.File && change.After >= c.After:
			return FileReplaces
		case change.Kind == follow.Synced && change.File == c.File:
			stage = FileSynced
		}
	}
	return stage
}

// NeedIdleCatchUp lets the probes demand that a follower of a connected cluster catches up while nobody writes.
func (s *Snapshots) NeedIdleCatchUp(follower string) Observation {
	if !s.core.isActive() {
		return Observation{}
	}
	s.core.tell("%s has to catch up while nobody writes", follower)
	answer := s.core.cluster.Demands.IdleCatchUp(s.core.ctx, follower)
	if answer == follow.Unknown {
		return Hidden("`state`, or `commit` in `status`, would show whether %s catches up while nobody writes", follower)
	}
	if answer == follow.No {
		s.core.Expect(false, "%s was not seen to catch up while nobody wrote", follower)
		s.core.giveUp(refused) // Further attempts would only wait as long.
	}
	return Seen("%s caught up while nobody wrote", follower)
}
