package moves

import (
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// SnapshotLog collects the log lines about snapshots that go from one node to another. The zero value is empty. It is
// safe for concurrent use.
type SnapshotLog struct {
	mu    sync.Mutex
	lines []snapshotLine
}

// snapshotLine is a line about a snapshot from the log of a node.
type snapshotLine struct {
	node           string
	text           loglines.SnapshotLine
	isBeforeScript bool // isBeforeScript is true if the line was logged before the script began.
}

// maxSnapshotLines bounds the memory of a [SnapshotLog] if a node logs about snapshots all the time. Further lines are
// ignored, so a lower bound would lose the evidence of late snapshots.
const maxSnapshotLines = 1 << 14

// Add notes a line of a node's log if it is about the transfer of a snapshot. isBeforeScript says whether the line was
// logged before the script began.
func (l *SnapshotLog) Add(node, line string, isBeforeScript bool) {
	if !loglines.SnapshotLine(line).IsAboutTransfer() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) < maxSnapshotLines {
		// Reports quote the line, so it must be short and free of secrets.
		text := loglines.SnapshotLine(answers.Shorten(secrets.Hide(line)))
		l.lines = append(l.lines, snapshotLine{node: node, text: text, isBeforeScript: isBeforeScript})
	}
}

// all returns the lines so far. The caller must not change them.
func (l *SnapshotLog) all() []snapshotLine {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines
}

// kind returns the words of the line, by which repetitions of the same message are recognized.
func (l snapshotLine) kind() string { return strings.Join(loglines.Words(string(l.text)), " ") }

// quote returns the line as evidence for a report.
func (l snapshotLine) quote() string { return l.node + ` logged "` + string(l.text) + `"` }
