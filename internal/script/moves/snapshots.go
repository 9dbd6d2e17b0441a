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

// SnapshotLog collects the log lines about snapshots that go from one node to another. The zero value is empty. It is
// safe for concurrent use.
type SnapshotLog struct {
	mu    sync.Mutex
	lines []snapshotLine
}

type snapshotLine struct {
	node  string
	text  loglines.SnapshotLine
	isOld bool // it was logged before the script began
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

// CatchUp is the time from which a node can get the writes that it has missed.
type CatchUp struct {
	node, leader string
	missed       Writes
	lines        int // of the [SnapshotLog] before it
	// The numbers of copies and of changes in the files of the node before it. See [follow.Record.Copies].
	copies, changes int
	last            uint64 // the node's last index before it; 0 if that is unknown
}

// BeginCatchUp is called before a node returns that has missed some writes of a leader.
func (s *Player) BeginCatchUp(node, leader string, missed Writes) CatchUp {
	lines := len(s.cluster.Snapshots.all())
	c := CatchUp{node: node, leader: s.frontOf(leader), missed: missed, lines: lines}
	if record := s.look(); record != nil {
		c.copies = len(record.Copies(node))
		c.changes = len(record.Nodes[node].Changes)
	}
	if s.hasLastIndex {
		c.last = s.statusOf(node).Last
	}
	return c
}

// From returns the catch-up with another leader.
func (c CatchUp) From(leader string) CatchUp {
	c.leader = leader
	return c
}

// logLag is how long it may take until a line that a node has logged is read.
const logLag = 200 * time.Millisecond

// ConfirmSnapshot is like [Player.Confirm] for the condition that a node has caught up by a snapshot. Without evidence
// the attempt has not reached its situation, but it is not repeated, because the same writes would not need one either.
func (s *Player) ConfirmSnapshot(c CatchUp) {
	var text string
	s.watchFor(logLag, func() bool {
		text = s.evidenceOfSnapshot(c)
		return text != ""
	})
	switch {
	case !s.isActive():
	case text != "":
		s.record(evidence.ScriptSnapshot, text)
	default:
		s.record(evidence.ScriptNoSnapshot, c.node+" has caught up, but neither a log line nor a file shows a snapshot")
	}
}

// evidenceOfSnapshot says what shows that a node has received a snapshot; "" if nothing does.
func (s *Player) evidenceOfSnapshot(c CatchUp) string {
	lines := lists.Filter(s.linesDuring(c), func(l snapshotLine) bool { return !l.text.Fails() })
	if len(lines) > 0 {
		own := slices.IndexFunc(lines, func(l snapshotLine) bool { return l.node == c.node })
		return lines[max(own, 0)].quote()
	}
	if c.missed.Count() > 0 && arrivedInCopy(s.look(), c) {
		return c.node + " got " + keyName(c.missed.keys()[0]) + " in a new file, together with its earlier keys"
	}
	return ""
}

func (l snapshotLine) quote() string { return l.node + ` logged "` + string(l.text) + `"` }

// Interrupted observes that the transfer of a snapshot has failed or was repeated.
func (s *Player) Interrupted(c CatchUp) Observation {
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
func (s *Player) linesDuring(c CatchUp) []snapshotLine {
	all := s.cluster.Snapshots.all()
	atStart := make(map[string][]string) // the nodes, by kind of line
	for _, l := range all {
		if l.isOld {
			atStart[l.kind()] = lists.Union(atStart[l.kind()], []string{l.node})
		}
	}
	return lists.Filter(all[c.lines:], func(l snapshotLine) bool {
		receives := l.node == c.node && l.text.MayReceive()
		sends := l.node == c.leader && l.text.MaySend()
		return (receives || sends) && len(atStart[l.kind()]) < len(s.cluster.Nodes)
	})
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
