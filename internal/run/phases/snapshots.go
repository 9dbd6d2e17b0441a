package phases

import (
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// snapshotRecorder records an [evidence.SnapshotEvent] for what the logs and the statuses show of snapshots. It is safe
// for concurrent use.
type snapshotRecorder struct {
	history History

	mu       sync.Mutex
	polls    map[string]snapshotPoll // the last one of each node that was answered
	recorded map[snapshotKind]time.Duration
	actions  loglines.Actions
}

// snapshotPoll is what a status says about the snapshot of a node.
type snapshotPoll struct {
	at         time.Duration
	index      uint64
	generation uint64
	isBehind   bool // the log of the node ended before a snapshot that another node had reported earlier
}

type snapshotKind struct {
	node     string
	action   loglines.Action
	isLogged bool
}

// snapshotPause is the least time between two events of one kind, because a node may take a snapshot after each entry.
const snapshotPause = 50 * time.Millisecond

// maxSnapshotLine is the number of characters of a line that an event has.
const maxSnapshotLine = 200

func newSnapshotRecorder(history History) *snapshotRecorder {
	return &snapshotRecorder{
		history: history, polls: make(map[string]snapshotPoll), recorded: make(map[snapshotKind]time.Duration),
		actions: make(loglines.Actions),
	}
}

// logged notes a line that a node has written at most some time ago.
func (s *snapshotRecorder) logged(node, line string, age time.Duration) {
	if !loglines.SnapshotLine(line).HasWord() {
		return
	}
	defer hooks.Leave().Enter() // a simulated process must not be killed with a lock
	s.mu.Lock()
	defer s.mu.Unlock()
	action := s.actions.Of(loglines.SnapshotLine(line))
	if action == "" {
		return
	}
	since := max(s.history.Elapsed()-age, 0)
	s.record(action, histories.Event{Node: node, Error: words.Short(secrets.Hide(line), maxSnapshotLine), Since: since})
}

// polled notes a status. A new snapshot of a node that was behind the snapshot of another one counts as installed.
func (s *snapshotRecorder) polled(node string, status histories.Status) {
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

// has reports whether a node was seen to do one of some things since a time of the history.
func (s *snapshotRecorder) has(node string, since time.Duration, actions ...loglines.Action) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for kind, at := range s.recorded {
		if kind.node == node && at >= since && slices.Contains(actions, kind.action) {
			return true
		}
	}
	return false
}

func (s *snapshotRecorder) record(action loglines.Action, e histories.Event) {
	kind := snapshotKind{e.Node, action, e.Error != ""}
	now := s.history.Elapsed()
	if last, has := s.recorded[kind]; has && now-last < snapshotPause {
		return
	}
	s.recorded[kind] = now
	e.F = evidence.SnapshotEvent
	e.Key = string(action)
	Observed(s.history, e)
}
