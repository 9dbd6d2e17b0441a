// Package disk covers the data directory of a program with a FUSE file system, the layer. It passes everything through
// to that directory, and can fail like a disk, or like a machine without power.
//
// [Mount] starts the layer as a process of its own (a program that calls [Serve]), and waits until it covers the
// directory. [Disk.Set] replaces all faults at one instant. [Disk.PowerFail] undoes what the program wrote and did not
// sync: after a kill of the program that has the effect of a power failure. [Disk.Stats] returns how many operations
// each fault has affected, which proves that it took effect. [Disk.Close] heals and uncovers the directory.
//
// Writes reach the directory at once. The layer also keeps an undo log of what is not synced yet: the content and size
// of files, and names that were created, removed or moved. Removed files stay in a hidden directory, and use their
// space, until their removal is durable. The log is bounded in bytes, changes and files. Before it exceeds a bound the
// layer syncs everything and starts a new log (see [Stats].Forced), also when one truncation removes more than the log
// may have. So nothing is lost if the layer itself is killed: [Recover] detaches the dead mount, and the directory
// below has every byte. When its control pipe ends, for any reason, the layer heals itself: it drops faults and log,
// passes everything through while a program uses it, then unmounts and exits. A caller that is killed leaves no broken
// disk.
//
// Not undone are owners, modes, times and extended attributes, nor changes that bypass the layer; [Loss].Kept counts
// those.
//
// Faults do not affect reads that the kernel answers from its cache (they do after the file is opened again), nor
// sync(2) and syncfs(2), of which the layer learns only from the agent. Files without a name (O_TMPFILE) are
// rejected.
package disk

import (
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

const (
	sectorSize = 512
	pageSize   = 4096
)

var (
	ErrUnsupported = errors.New("no file system in user space here")
	ErrClosed      = errors.New("the disk layer has ended")
	ErrBusy        = errors.New("the disk is in use")
)

// A Trip stops the disk at a certain call, so that the program can be killed there: from the Nth fsync on, or from the
// write that reaches a number of bytes, operations that change something block until the next setting. The counts start
// when the trip is set, and continue if it is set again with the same values.
type Trip struct {
	Fsyncs int64 `json:"fsyncs,omitempty"`
	Bytes  int64 `json:"bytes,omitempty"`
	Writes int64 `json:"writes,omitempty"` // it also stops from the Nth write or truncation on
}

// A Setting has all active faults of a disk. The zero Setting is a healthy disk.
type Setting struct {
	// Program is the pid of the first process of the program whose disk fails; that of all others is
	// well, and what they do counts for no rule and no trip. 0 is every program.
	Program int              `json:"program,omitempty"`
	Seed    uint64           `json:"seed,omitempty"` // of every random choice
	Rules   []faultspec.Rule `json:"rules,omitempty"`
	Trip    *Trip            `json:"trip,omitempty"`
}

// RuleStats counts the operations that a rule has matched and affected.
type RuleStats struct {
	Matched int64  `json:"matched"` // operations it is on
	Fired   int64  `json:"fired"`
	Path    string `json:"path,omitempty"` // of the last file it fired on
}

// Stats are what a disk has counted since it was mounted, and its rules since they were set.
type Stats struct {
	Writes   int64                `json:"writes"`
	Bytes    int64                `json:"bytes"` // written
	Fsyncs   int64                `json:"fsyncs"`
	Unsynced int64                `json:"unsynced"` // bytes that a power failure would take now
	Forced   int64                `json:"forced"`   // times the undo log was full, and all was synced instead
	Tripped  bool                 `json:"tripped"`
	Rules    map[string]RuleStats `json:"rules,omitempty"`
}

// Loss is what a power failure took back.
type Loss struct {
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
	Names int   `json:"names"` // creations, removals and renames undone
	Kept  int   `json:"kept"`  // changes that could not be undone
	// Where names the files that lost data, for people. It omits those that the program had already removed.
	Where string `json:"where,omitempty"`
	// SyncsUnseen: the program may have saved all this with sync or syncfs, because the agent cannot see them here.
	SyncsUnseen bool `json:"syncsUnseen,omitempty"`
}

// Options of a disk.
type Options struct {
	// Mountpoint is the directory to cover, Backing the one with the files. If they are the same, the layer covers the
	// files, which reappear when it exits.
	Mountpoint, Backing string

	// StrictNames makes names durable only by an fsync of their directory, the minimum that POSIX demands. An fsync of
	// either directory saves a move between two, with all earlier changes in both. Otherwise an fsync saves all
	// earlier names if it would commit the journal of ext4.
	StrictNames bool
	// Fsyncs is a file outside of Mountpoint. The layer appends a line for each successful fsync before the fsync
	// returns: its start and its end, in Unix nanoseconds. Empty: none.
	Fsyncs string

	// noSync keeps fsyncs from the real disk, for tests. Power failures take the same, faster.
	noSync bool
}

// Validate returns an error that wraps [ErrInvalid] if the setting is not valid.
func (s Setting) Validate() error {
	if s.Program < 0 {
		return fmt.Errorf("%w: program %d: want a pid, or 0 for every program", faultspec.ErrInvalidRule, s.Program)
	}
	if err := faultspec.ValidateRules(s.Rules); err != nil {
		return err
	}
	if t := s.Trip; t != nil && !t.isValid() {
		return fmt.Errorf("%w: trip after %d fsyncs, %d writes or %d bytes: one of them must be above zero",
			faultspec.ErrInvalidRule, t.Fsyncs, t.Writes, t.Bytes)
	}
	return nil
}

// isValid reports whether no count is negative, and one is above zero.
func (t *Trip) isValid() bool {
	isSet := t.Fsyncs > 0 || t.Bytes > 0 || t.Writes > 0
	return isSet && t.Fsyncs >= 0 && t.Bytes >= 0 && t.Writes >= 0
}
