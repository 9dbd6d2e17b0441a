package moves

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/record/follow"
)

// SnapshotFile is the state of the file of a snapshot, which passes through several stages on the disk of a node. The
// format of the files is unknown, so a snapshot is recognized as a new file with keys that the node had stored before.
type SnapshotFile int

// A snapshot passes through these stages in this order.
const (
	noFile       SnapshotFile = iota // noFile means that no such file has appeared.
	FileWritten                      // FileWritten means that the file is not yet synced.
	FileSynced                       // FileSynced means that it is synced, but no other file has lost keys yet.
	FileReplaces                     // FileReplaces means that another file has lost keys, as a compacted log does.
)

// fileTexts describes each stage, with a formatting verb for the node.
var fileTexts = map[SnapshotFile]string{
	FileWritten:  "%s has written its earlier keys to a file that had none, which is not yet synced",
	FileSynced:   "%s has synced a file with a copy of its earlier keys, and has not yet removed them from another one",
	FileReplaces: "%s has a file with a copy of its earlier keys, and has removed them from another one",
}

// Stores returns a function that observes whether the latest snapshot that the node has stored since this call is at
// the given stage. The node may have taken the snapshot itself or received it.
func (s *Snapshots) Stores(node string, stage SnapshotFile) func() Observation {
	return s.watchFiles(node, stage, false /* onlyOwn */)
}

// StoresOwn is like [Snapshots.Stores], but only for a snapshot that the node has taken itself.
func (s *Snapshots) StoresOwn(node string, stage SnapshotFile) func() Observation {
	return s.watchFiles(node, stage, true /* onlyOwn */)
}

// Takes returns a function that observes whether the node has taken a snapshot since this call, by its status or by its
// files. The node must not lag, because a snapshot from the leader would count too.
func (s *Snapshots) Takes(node string) func() Observation {
	node = s.nodes.frontOf(node)
	before := s.nodes.statusOf(node).Snapshot
	// The copies are told apart by their times, because an older file may be recognized as one only later.
	var lastChange time.Duration
	if record := s.core.scanFiles(); record != nil {
		for _, change := range record.Nodes[node].Changes {
			lastChange = max(lastChange, change.By)
		}
	}
	isNew := func(c follow.Copy) bool { return c.By > lastChange }
	return func() Observation {
		hasTaken := s.nodes.statusOf(node).Snapshot > before || slices.ContainsFunc(s.core.scanFiles().Copies(node), isNew)
		return Saw(hasTaken, "%s has taken a snapshot after the last write", node)
	}
}

// watchFiles implements [Snapshots.Stores]. If onlyOwn is true, it ignores a snapshot that came from the leader.
func (s *Snapshots) watchFiles(node string, stage SnapshotFile, onlyOwn bool) func() Observation {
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
		// A file that brings keys which the node did not have before must have come from the leader. The file
		// before the last one counts too, in case the last one is only a copy of it.
		isFromLeader := hasFreshKeys(last) || len(copies) > 1 && hasFreshKeys(copies[len(copies)-2])
		if onlyOwn && isFromLeader {
			return Saw(false, fileTexts[stage], node)
		}
		return Saw(stageOf(last, record.Nodes[node].Changes) == stage, fileTexts[stage], node)
	}
}

// hasFreshKeys reports whether a new file has keys that its node did not have before.
func hasFreshKeys(c follow.Copy) bool { return len(c.Fresh) > 0 }

// stageOf returns how far the snapshot file c has come, given all changes in the files of its node.
func stageOf(c follow.Copy, changes []follow.Change) SnapshotFile {
	stage := FileWritten
	for _, change := range changes {
		switch {
		case change.By < c.By:
			// The change happened before the file appeared.
		case change.Kind == follow.Gone && change.File != c.File && change.After >= c.After:
			// The time of a change is known only as an interval. A loss whose interval begins before that of the file
			// does not count, because it may have happened before the file appeared.
			return FileReplaces
		case change.Kind == follow.Synced && change.File == c.File:
			stage = FileSynced
		}
	}
	return stage
}
