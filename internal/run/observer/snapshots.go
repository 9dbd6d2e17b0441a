package observer

import (
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Snapshots records an [evidence.SnapshotEvent] whenever a log or a status shows that a node has taken, installed or
// loaded a snapshot. It is safe for concurrent use.
type Snapshots struct {
	history History

	mu sync.Mutex
	// polls holds the last answered poll of each node.
	polls    map[string]snapshotPoll
	recorded map[snapshotKind]time.Duration
	actions  loglines.Actions
}

// snapshotPoll is what a status says about the snapshot of a node.
type snapshotPoll struct {
	at         time.Duration
	index      uint64
	generation uint64
	// isBehind is true if the node's log ended before a snapshot that another node had already reported.
	isBehind bool
}

type snapshotKind struct {
	node     string
	action   loglines.Action
	isLogged bool
}

// snapshotPause is the least time between two events of one kind, because a node may take a snapshot after each entry.
const snapshotPause = 50 * time.Millisecond

// maxSnapshotLine is how many characters of a log line an event keeps.
const maxSnapshotLine = 200

func newSnapshots(history History) *Snapshots {
	return &Snapshots{
		history: history, polls: make(map[string]snapshotPoll), recorded: make(map[snapshotKind]time.Duration),
		actions: make(loglines.Actions),
	}
}

// Logged looks for a snapshot in a line that a node has written at most age ago.
func (s *Snapshots) Logged(node, line string, age time.Duration) {
	if !loglines.SnapshotLine(line).HasWord() {
		return
	}
	// A simulated process must not be killed while it holds the lock.
	defer hooks.Leave().Enter()

	s.mu.Lock()
	defer s.mu.Unlock()
	action := s.actions.Of(loglines.SnapshotLine(line))
	if action == "" {
		return
	}
	since := max(s.history.Elapsed()-age, 0)
	s.record(action, histories.Event{Node: node, Error: words.Short(secrets.Hide(line), maxSnapshotLine), Since: since})
}

// polled compares a status with the previous one. If a node was behind another node's snapshot, it cannot have taken
// its new snapshot itself, so that snapshot counts as installed.
func (s *Snapshots) polled(node string, status histories.Status) {
	if !status.Up || status.Groups != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := snapshotPoll{at: s.history.Elapsed(), index: status.Snapshot, generation: status.Generation}
	for _, other := range s.polls {
		end := max(status.Last, status.Commit, status.Applied)
		now.isBehind = now.isBehind || end < other.index && (end > 0 || status.Snapshot == 0)
	}
	before, wasPolled := s.polls[node]
	s.polls[node] = now
	if !wasPolled || before.index == now.index || before.generation != now.generation {
		return
	}
	action := loglines.Takes
	if now.index < before.index {
		action = loglines.Loads
	} else if before.isBehind {
		action = loglines.Installs
	}
	indexes := histories.Ints(int64(before.index), int64(now.index))
	s.record(action, histories.Event{Node: node, Value: indexes, Since: before.at})
}

// Saw reports whether a node was seen to perform one of the actions since a time of the history.
func (s *Snapshots) Saw(node string, since time.Duration, actions ...loglines.Action) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind, at := range s.recorded {
		if kind.node == node && at >= since && slices.Contains(actions, kind.action) {
			return true
		}
	}
	return false
}

func (s *Snapshots) record(action loglines.Action, e histories.Event) {
	kind := snapshotKind{e.Node, action, e.Error != ""}
	now := s.history.Elapsed()
	if last, has := s.recorded[kind]; has && now-last < snapshotPause {
		return
	}
	s.recorded[kind] = now
	e.F = evidence.SnapshotEvent
	e.Key = string(action)
	Record(s.history, e)
}
