package keyscan

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"time"
)

// Key is a key of a script, and also the value that the script writes to it. All keys have seven digits, so that they
// do not occur in a file by chance, and none is the beginning of another. They fit into a float32 and an int32.
type Key int64

// The keys are above the values of all workloads and marks, and below the keys of the extra clients. A script
// that writes more is followed only up to LastKey.
const (
	FirstKey Key = 7_000_001
	LastKey  Key = 7_009_999
)

// String returns the name of the key in an operation.
func (k Key) String() string { return "k" + strconv.FormatInt(int64(k), 10) }

// IsValid reports whether the key is one of those that are searched for.
func (k Key) IsValid() bool { return FirstKey <= k && k <= LastKey }

// Keys is a set of keys, as the first and the last key of each run, in ascending order. A snapshot thus needs little
// more room than a single write.
type Keys [][2]Key

// KeysOf returns the set of some keys.
func KeysOf(keys ...Key) (set Keys) {
	keys = slices.Clone(keys)
	slices.Sort(keys)
	for _, key := range keys {
		if last := len(set) - 1; last >= 0 && key <= set[last][1]+1 {
			set[last][1] = key
		} else {
			set = append(set, [2]Key{key, key})
		}
	}
	return set
}

// Has reports whether a key is in the set.
func (s Keys) Has(key Key) bool {
	i, _ := slices.BinarySearchFunc(s, key, func(run [2]Key, key Key) int { return cmp.Compare(run[1], key) })
	return i < len(s) && s[i][0] <= key
}

// UpTo returns the part of the set that is not above a key.
func (s Keys) UpTo(last Key) (part Keys) {
	for _, run := range s {
		if run[0] <= last {
			part = append(part, [2]Key{run[0], min(run[1], last)})
		}
	}
	return part
}

// All returns the valid keys of the set in ascending order, each once, even if the set comes from a damaged file.
func (s Keys) All() iter.Seq[Key] {
	return func(yield func(Key) bool) {
		next := FirstKey
		for _, run := range s {
			for next = max(next, run[0]); next <= min(run[1], LastKey); next++ {
				if !yield(next) {
					return
				}
			}
		}
	}
}

// Kind is what has happened to some keys in a file.
type Kind string

// The kinds of a [Change].
const (
	Stored Kind = "stored" // the file has the keys
	Synced Kind = "synced" // an fsync has covered them, although the name of the file may still be lost
	Gone   Kind = "gone"   // the file was truncated, overwritten or removed
	// Replaced means that another file has taken the name of one that had keys. These follow as Gone.
	Replaced Kind = "replaced"
)

// Change is an observation of one file. It has neither the name of the file nor anything of its content but keys.
type Change struct {
	Kind Kind `json:"kind" mask:"-"`
	Keys Keys `json:"keys,omitempty"`
	// File numbers the files of a node, in the order in which keys were first seen in them.
	File int `json:"file"`
	// Old is true if the file existed before the observation began.
	Old bool `json:"old,omitempty"`
	// The change happened between After and By. These are equal in virtual time.
	After time.Duration `json:"after"`
	By    time.Duration `json:"by"`
}
