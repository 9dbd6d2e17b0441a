package moves

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

func TestAFormerLeaderHasNotCaughtUpWhileItHasOnlyItsTail(t *testing.T) {
	// The missed writes follow index 12, but the node's own tail already reaches index 30.
	status := histories.Status{Up: true, Term: 3, Last: 30}
	withPlayer(t, Cluster{Status: func(context.Context, string) histories.Status { return status }}, func(s *Player) {
		s.Nodes.hasLastIndex = true
		missed := writesOf(1, 80)
		missed.term = 3
		missed.lastIndex = 12
		catchUp := s.Snapshots.BeginCatchUp("n1", "n2", missed)
		if o := s.Snapshots.HasCaughtUp(catchUp); o.IsSeen() {
			t.Errorf("with its tail, HasCaughtUp returned %+v, want it not to be seen", o)
		}
		status.Last = 170 // The leader's longer log has replaced the tail.
		if o := s.Snapshots.HasCaughtUp(catchUp); !o.IsSeen() {
			t.Errorf("with the log of the leader, HasCaughtUp returned %+v, want it to be seen", o)
		}
	})
}

func TestANodeHasNotCaughtUpWhileItHasOnlyThePartsOfASnapshot(t *testing.T) {
	// The node has the keys 1 to 4 in its log, and has missed the keys 5 to 40.
	const logFile, snapshotFile, secondSnapshotFile = 0, 1, 2
	log := stored(logFile, 1, 4)
	partOfSnapshot := stored(snapshotFile, 1, 20)
	// gone returns the change in which a file loses the keys of the log, later than all other changes.
	gone := func(file int) follow.Change {
		return follow.Change{Kind: follow.Gone, File: file, Keys: log.Keys, By: time.Hour}
	}
	for name, c := range map[string]struct {
		changes      []follow.Change
		wantCaughtUp bool
	}{
		"some parts": {changes: []follow.Change{partOfSnapshot}, wantCaughtUp: false},
		"a second attempt": {
			changes:      []follow.Change{partOfSnapshot, gone(snapshotFile), stored(secondSnapshotFile, 1, 10)},
			wantCaughtUp: false,
		},
		"a snapshot without a log": {changes: []follow.Change{partOfSnapshot, gone(logFile)}, wantCaughtUp: true},
		"all writes":               {changes: []follow.Change{stored(logFile, 5, 40)}, wantCaughtUp: true},
	} {
		t.Run(name, func(t *testing.T) {
			files := map[string][]follow.Change{"n1": {log}}
			withPlayer(t, withFiles(files), func(s *Player) {
				catchUp := s.Snapshots.BeginCatchUp("n1", "n2", writesOf(5, 40))
				files["n1"] = append(files["n1"], c.changes...)
				if o := s.Snapshots.HasCaughtUp(catchUp); o.IsSeen() != c.wantCaughtUp {
					t.Errorf("HasCaughtUp returned %+v, want it to be seen: %t", o, c.wantCaughtUp)
				}
			})
		})
	}
}

func TestALogLineShowsASnapshotOnlyFromTheRightNodeAtTheRightTime(t *testing.T) {
	const installs = "installing snapshot 17"
	for name, c := range map[string]struct {
		atStart    string // atStart lists the nodes that have logged an installation at their start.
		before     string // before is what n3 logs before it begins to catch up from n1.
		node, line string // node logs line during the catch-up.
		shows      bool
	}{
		"the node installs one":     {node: "n3", line: installs, shows: true},
		"its leader sends one":      {node: "n1", line: "Sending a snapshot to peer 3", shows: true},
		"it had got one before":     {atStart: "n3", node: "n3", line: installs, shows: true},
		"another node installs one": {node: "n2", line: installs},
		"before the catch-up":       {before: installs},
		"every start logs it":       {atStart: "n1 n2 n3", node: "n3", line: installs},
		"it is denied":              {node: "n3", line: "rejected append, receiving snapshot FALSE, term 2"},
		"it fails":                  {node: "n1", line: "sending the snapshot to n3 failed"},
		"it is the node's own":      {node: "n3", line: "restored from snapshot 7"},
	} {
		t.Run(name, func(t *testing.T) {
			recorded := withPlayer(t, Cluster{}, func(s *Player) {
				for node := range strings.FieldsSeq(c.atStart) {
					s.cluster.Snapshots.Add(node, "installing snapshot 1", true)
				}
				s.cluster.Snapshots.Add("n3", c.before, false)
				catchUp := s.Snapshots.BeginCatchUp("n3", "n1", writesOf(5, 9))
				s.cluster.Snapshots.Add(c.node, c.line, false)
				s.Snapshots.ConfirmSnapshot(catchUp)
			})
			want := []string{evidence.ScriptNoSnapshot}
			if c.shows {
				want = []string{evidence.ScriptSnapshot}
			}
			if !slices.Equal(recorded, want) {
				t.Errorf("the events are %q, want %q", recorded, want)
			}
		})
	}
}

func TestANewFileShowsASnapshotOnlyIfTheLogNeverHadTheKey(t *testing.T) {
	// Both nodes begin with the keys 1 to 4 in their logs, and n3 has missed the keys 5 to 9.
	const logFile, snapshotFile = 0, 1
	log := []follow.Change{stored(logFile, 1, 2), stored(logFile, 3, 4)}
	// These two changes have the same time, as if one scan of the files had found both.
	entries, snapshot := stored(logFile, 5, 9), stored(snapshotFile, 1, 9)
	compacted := append(slices.Clone(log), entries, snapshot)
	received := append(slices.Clone(log), snapshot)
	for name, c := range map[string]struct {
		leader, node []follow.Change
		shows        bool
	}{
		"received":                     {leader: compacted, node: received, shows: true},
		"taken by the node":            {leader: compacted, node: compacted},
		"taken in the same scan":       {leader: compacted, node: append(slices.Clone(received), entries)},
		"the leader has none to offer": {leader: log, node: received},
	} {
		t.Run(name, func(t *testing.T) {
			record := withFiles(map[string][]follow.Change{"n1": c.leader, "n3": c.node}).Follow(t.Context())
			if got := arrivedInCopy(record, CatchUp{node: "n3", leader: "n1", missed: writesOf(5, 9)}); got != c.shows {
				t.Errorf("the files show a snapshot: %t, want %t", got, c.shows)
			}
		})
	}
}

func TestTheStageOfASnapshotFollowsFromItsFile(t *testing.T) {
	const logFile, snapshotFile = 0, 1
	// after returns a change that concerns all keys of the log, and that happens after the log was written.
	after := func(kind keyscan.Kind, file int) follow.Change {
		return follow.Change{Kind: kind, File: file, Keys: stored(logFile, 1, 8).Keys, After: time.Minute, By: time.Minute}
	}
	log := []follow.Change{stored(logFile, 1, 4), stored(logFile, 5, 8)}
	// The node's own snapshot has only the keys of its log, whereas one of the leader brings further keys.
	own, received := after(follow.Stored, snapshotFile), stored(snapshotFile, 1, 60)
	compacted := []follow.Change{own, after(follow.Synced, snapshotFile), after(follow.Gone, logFile)}
	for name, c := range map[string]struct {
		changes []follow.Change
		onlyOwn bool
		want    SnapshotFile
	}{
		"only the log": {
			onlyOwn: true, want: noFile,
		},
		"a new file": {
			changes: []follow.Change{own}, onlyOwn: true, want: FileWritten,
		},
		"the log is synced": {
			changes: []follow.Change{own, after(follow.Synced, logFile)}, onlyOwn: true, want: FileWritten,
		},
		"the file is synced": {
			changes: []follow.Change{own, after(follow.Synced, snapshotFile)}, onlyOwn: true, want: FileSynced,
		},
		"the log is compacted": {
			changes: compacted, onlyOwn: true, want: FileReplaces,
		},
		"a snapshot of the leader": {
			changes: []follow.Change{received}, want: FileWritten,
		},
		"not its own snapshot": {
			changes: []follow.Change{received}, onlyOwn: true, want: noFile,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, stage := range []SnapshotFile{FileWritten, FileSynced, FileReplaces} {
				files := map[string][]follow.Change{"n1": log}
				withPlayer(t, withFiles(files), func(s *Player) {
					stores := s.Snapshots.watchFiles("n1", stage, c.onlyOwn)
					files["n1"] = slices.Concat(log, c.changes)
					if o := stores(); o.IsSeen() != (stage == c.want) {
						t.Errorf("the observation of stage %d is %+v, want only stage %d to be seen", stage, o, c.want)
					}
				})
			}
		})
	}
}
