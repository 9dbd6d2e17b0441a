// Package disktest has the one table of what a power failure leaves. The tests of every model of a disk run it, and the
// test of this package compares it with a real ext4.
package disktest

import (
	"maps"
	"slices"
	"strings"
)

// Case is what a program does in its data directory, and what remains if everything is lost that can be.
type Case struct {
	Name   string
	Script string // calls with their arguments, separated by semicolons
	Ext4   string // the files that remain, as [Describe] lists them
	Strict string // the same if only an fsync of its directory saves a name
}

// setup leaves the durable files a and b, which have the content "1" and "2".
const setup = "create a; write a 1; fsync a; create b; write b 2; fsync b; syncdir .; "

// The outcomes of most cases.
const (
	unchanged = "a=1 b=2"
	renamed   = "b=2 c=1"
)

// Cases is the table. A write begins at the offset 0.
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

// Step is a call of a script.
type Step struct{ Call, File, Argument string }

// Steps returns the calls of the case, beginning in an empty directory.
func (c Case) Steps() (steps []Step) {
	for text := range strings.SplitSeq(setup+c.Script, ";") {
		words := append(strings.Fields(text), "")
		steps = append(steps, Step{words[0], words[1], words[2]})
	}
	return steps
}

// Want returns the outcome for a model.
func (c Case) Want(strictNames bool) string {
	if strictNames {
		return c.Strict
	}
	return c.Ext4
}

// Describe lists the contents of files by their paths.
func Describe(files map[string]string) string {
	var words []string
	for _, path := range slices.Sorted(maps.Keys(files)) {
		words = append(words, path+"="+files[path])
	}
	return strings.Join(words, " ")
}
