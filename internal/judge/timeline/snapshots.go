package timeline

import (
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/statement"
)

// A node is not said to take a snapshot, because some libraries log the same line when they store that of the leader.
var snapshotDeeds = map[ChangeKind]deed{
	Installation:   {"installs a snapshot", "installed a snapshot"},
	OwnSnapshot:    {"writes a snapshot", "wrote a snapshot"},
	SentSnapshot:   {"sends a snapshot", "sent a snapshot"},
	FailedSnapshot: {"reports an error with a snapshot", "reported an error with a snapshot"},
}

// readSnapshots collects the exits, and the events about snapshots. The line with the reason for an exit is no such
// event.
func (t *Timeline) readSnapshots() {
	for i := range t.history {
		switch e := &t.history[i]; {
		case e.Process == histories.Observer && e.F == evidence.SnapshotEvent:
			t.snapshots = append(t.snapshots, e)
		case e.F == histories.Exited && e.Exit != nil:
			t.exits = append(t.exits, e)
		}
	}
	for _, exit := range t.exits {
		output := evidence.CrashOutputOf(exit.Exit, exit.Time)
		t.snapshots = slices.DeleteFunc(t.snapshots, func(e *histories.Event) bool {
			return e.Node == exit.Node && e.Since <= exit.Time && output.Has(e.Error, e.Time)
		})
	}
}

// snapshotsOf returns what a node has done with snapshots. faults are its other changes. A log says best what kind a
// snapshot is, then a status, and last the files, in which a log that is written anew looks the same.
func (t *Timeline) snapshotsOf(node string, faults []Change) (changes []Change) {
	isInstallation := func(e *histories.Event) bool { return e.Key == string(loglines.Installs) }
	logsInstallations := slices.ContainsFunc(t.snapshots, func(e *histories.Event) bool {
		return isInstallation(e) && e.Error != ""
	})
	faults = append(t.RequestedChanges(), faults...)
	for _, e := range t.snapshots {
		if e.Node != node {
			continue
		}
		isAtStart := slices.ContainsFunc(faults, func(c Change) bool {
			return c.Node == node && c.Kind == Restart && c.After <= e.Time && e.Since <= c.At+startup
		})
		kind := t.kindOf(e, isAtStart)
		isLoggedToo := e.Error == "" && isInstallation(e) && logsInstallations
		if kind == 0 || kind == Installation && (isLoggedToo || t.isRefuted(e)) {
			continue
		}
		change := snapshotChange(node, kind, statement.Event(e).Since(e.Since), snapshotDeeds[kind], "")
		if indexes, _ := e.Value.Ints(); len(indexes) == 2 {
			change.Evidence = fmt.Sprintf("The index of its snapshot went from %d to %d.", indexes[0], indexes[1])
			change.told = deed{"gets a new snapshot", "got a new snapshot"} // A status does not show where it is from.
		} else {
			change.told = deed{`logs "` + e.Error + `"`, `logged "` + e.Error + `"`}
		}
		if kind == Installation && e.Error == "" {
			change.deed = change.told
		}
		changes = append(changes, change)
	}
	if slices.ContainsFunc(t.snapshots, isInstallation) {
		return changes
	}
	return append(changes, t.copiesOf(node)...)
}

// isRefuted reports whether the statuses contradict the installation of a snapshot. They do so if the node has no
// snapshot afterwards, as when it has joined without data, or if it has only logged a snapshot that it then refused.
func (t *Timeline) isRefuted(e *histories.Event) bool {
	if e.Error == "" {
		return e.Key == string(loglines.Loads) && newIndex(e) == 0
	}
	confirms := func(other *histories.Event) bool {
		return other.Node == e.Node && newIndex(other) > 0 && e.Since <= other.Time && other.Since <= e.Time+maxPollDelay
	}
	arePolled := slices.ContainsFunc(t.snapshots, func(other *histories.Event) bool { return newIndex(other) > 0 })
	staysUp := t.StatusAt(e.Node, e.Time+maxPollDelay).Up && e.Time+maxPollDelay < t.End()
	return arePolled && staysUp && !slices.ContainsFunc(t.snapshots, confirms)
}

// newIndex returns the index of the snapshot that a poll has found, or 0.
func newIndex(e *histories.Event) int64 {
	if indexes, _ := e.Value.Ints(); len(indexes) == 2 {
		return indexes[1]
	}
	return 0
}

// kindOf returns the kind of change that an event shows; 0 if it shows none.
func (t *Timeline) kindOf(e *histories.Event, isAtStart bool) ChangeKind {
	// A leader installs nothing, but it may log the name of the request, or load a snapshot in order to send it.
	hasLed := leads(t.StatusAt(e.Node, e.Since)) && leads(t.StatusAt(e.Node, e.Time+PollDelay))
	isSource := func(other *histories.Event) bool {
		return other.Node != e.Node && other.Since <= e.Time && newIndex(other) == newIndex(e)
	}
	switch action := loglines.Action(e.Key); {
	case action == loglines.Takes,
		action == loglines.Installs && newIndex(e) > 0 && !slices.ContainsFunc(t.snapshots, isSource):
		return OwnSnapshot
	case action == loglines.Fails:
		return FailedSnapshot
	case action == loglines.Sends, hasLed && e.Error != "":
		return SentSnapshot
	case hasLed, action == loglines.Loads && isAtStart:
		return 0
	case action == loglines.Installs, action == loglines.Loads:
		return Installation
	}
	return 0
}

// copiesOf returns the snapshots that the files of a node show. They count only if another node has such files too.
func (t *Timeline) copiesOf(node string) []Change {
	hasCopies := func(other string) bool { return other != node && len(t.keys.Copies(other)) > 0 }
	if t.isSeenInPart(node) || !slices.ContainsFunc(t.Nodes, hasCopies) {
		return nil
	}
	const asInSnapshot = "A snapshot looks like that."
	return lists.Map(t.keys.Copies(node), func(c follow.Copy) Change {
		shown := statement.Files(c.By).Since(c.After)
		if len(c.Fresh) == 0 || leads(t.StatusAt(node, c.By)) {
			return snapshotChange(node, OwnSnapshot, shown,
				deed{"rewrites its keys to a file that had none", "rewrote its keys to a file that had none"}, asInSnapshot)
		}
		return snapshotChange(node, Installation, shown, deed{"gets old and new keys in a file that had none",
			"got old and new keys in a file that had none"}, asInSnapshot)
	})
}

func snapshotChange(node string, kind ChangeKind, shown statement.Record, d deed, source string) Change {
	after, at := shown.Span()
	return Change{Node: node, Kind: kind, After: after, At: at, Evidence: source, Record: shown, deed: d}
}
