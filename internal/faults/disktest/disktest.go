// Package disktest holds the test cases that define which data survives a power failure. Every model of a disk runs the
// same cases, so the models cannot drift apart. The test of this package also runs them on a real ext4, because a model
// that loses more than a real file system would accuse correct programs.
package disktest

import (
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Case describes what a program does in its data directory, and which files remain after a power failure that discards
// as much as it may.
type Case struct {
	Name string
	// Script lists the calls with their arguments, separated by semicolons.
	Script string
	// Ext4 lists the files that remain on ext4, in the format of [Describe].
	Ext4 string
	// Strict lists the files that remain if a name becomes durable only when its directory is synced.
	Strict string
}

// setup runs before every script. It creates the durable files a and b, which contain "1" and "2".
const setup = "create a; write a 1; fsync a; create b; write b 2; fsync b; syncdir .; "

// Many cases end with one of these outcomes.
const (
	unchanged = "a=1 b=2"
	renamed   = "b=2 c=1"
)

// Cases lists the cases that every model of a disk must pass. Each write begins at offset 0.
var Cases = []Case{
	{"nothing is synced", "write a 34; create c; remove b", unchanged, unchanged},
	{"an fsync saves only its own data", "write a 34; write b 5; fsync a", "a=34 b=2", "a=34 b=2"},
	{"an fsync of a new file", "create c; write c 3; fsync c", "a=1 b=2 c=3", unchanged},
	{"an fdatasync of an empty new file", "create c; fdatasync c", "a=1 b=2 c=", unchanged},
	{"an fsync of a directory saves no data", "create c; write c 3; syncdir .", "a=1 b=2 c=", "a=1 b=2 c="},
	{"a complete replacement", "create c; write c 3; fsync c; rename c a; syncdir .", "a=3 b=2", "a=3 b=2"},
	{"a replacement without its last fsync", "create c; write c 3; fsync c; rename c a", "a=1 b=2 c=3", unchanged},
	{"a replacement without its first fsync", "create c; write c 3; rename c a; syncdir .", "a= b=2", "a= b=2"},
	{"a synced removal", "remove a; syncdir .", "b=2", "b=2"},
	{"an fsync of an unchanged file", "rename a c; fsync b", unchanged, unchanged},
	{"an fdatasync after an overwrite", "rename a c; write b 3; fdatasync b", "a=1 b=3", "a=1 b=3"},
	{"an overwrite with O_DSYNC", "remove a; write-dsync b 3", "a=1 b=3", "a=1 b=3"},
	{"an overwrite with O_SYNC", "remove a; write-sync b 3", "b=3", "a=1 b=3"},
	{"an fsync after an overwrite", "rename a c; write b 3; fsync b", "b=3 c=1", "a=1 b=3"},
	{"an fdatasync after an append", "rename a c; write b 34; fdatasync b", "b=34 c=1", "a=1 b=34"},
	{"a rename between a write and its fsync", "write b 34; rename a c; fsync b", "b=34 c=1", "a=1 b=34"},
	{"an fsync of the renamed file", "rename a c; fsync c", renamed, unchanged},
	{"an fdatasync of the renamed file", "rename a c; fdatasync c", unchanged, unchanged},
	{"an fsync after a change of the mode", "rename a c; chmod b; fsync b", renamed, unchanged},
	{"an fsync after a committed change", "chmod b; syncdir .; rename a c; fsync b", unchanged, unchanged},
	{"an fsync after a link", "link a c; fsync a", "a=1 b=2 c=1", unchanged},
	{"an fdatasync after a truncation", "remove a; truncate b 0; fdatasync b", "b=", "a=1 b="},
	{"a write into a hole", "truncate b 0; truncate b 1; fsync b; remove a; write b 3; fdatasync b", "b=3", "a=1 b=3"},
	{
		"a write into preallocated space", "truncate b 0; allocate b 1; fsync b; remove a; write b 3; fdatasync b",
		"b=3", "a=1 b=3",
	},
	{
		"blocks are allocated when they are synced", "create c; write c 3; syncdir .; remove a; fdatasync c",
		"b=2 c=3", "a=1 b=2 c=3",
	},
	{"a commit saves the truncation of another file", "write a 34; truncate a 0; syncdir .", "a= b=2", unchanged},
	{"an fsync of another directory", "mkdir d; syncdir .; rename a c; create d/e; syncdir d", renamed + " d/e=",
		unchanged + " d/e="},
	{"a new directory", "mkdir d; create d/e; syncdir d", unchanged + " d/e=", unchanged},
	{"a move into a new directory", "mkdir d; rename a d/a; syncdir d", "b=2 d/a=1", "b=2 d/a=1"},
	{
		"a directory is renamed with an unsynced name",
		"mkdir d; create d/e; rename d f; mkdir d; create d/e; syncdir d; syncdir .",
		unchanged + " d/e= f/e=", unchanged + " d/e=",
	},
	{
		"a directory is removed after a rename", "mkdir d; rename a d/a; syncdir d; rename d e; remove e/a; rmdir e",
		"b=2 d/a=1", "b=2 d/a=1",
	},
	{"syncfs saves everything before it", "write a 34; rename b c; syncfs .; write c 5", "a=34 c=2", "a=34 c=2"},
}

// Step is one call in a script, such as "rename a c".
type Step struct{ Call, File, Argument string }

// Steps returns the calls of the common setup, followed by the calls of the script. They need an empty directory.
func (c Case) Steps() (steps []Step) {
	for text := range strings.SplitSeq(setup+c.Script, ";") {
		words := append(strings.Fields(text), "")
		steps = append(steps, Step{words[0], words[1], words[2]})
	}
	return steps
}

// Want returns the files that must remain in the strict model if strictNames is true, and on ext4 otherwise.
func (c Case) Want(strictNames bool) string {
	if strictNames {
		return c.Strict
	}
	return c.Ext4
}

// Describe formats a map from paths to contents as a sorted list, such as "a=1 b=2".
func Describe(files map[string]string) string {
	return lists.Join(slices.Sorted(maps.Keys(files)), " ", func(path string) string { return path + "=" + files[path] })
}
