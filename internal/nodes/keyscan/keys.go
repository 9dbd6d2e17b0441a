package keyscan

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"time"
)

// Key is a key that a script writes, and also the value that it writes there. All keys have seven digits, so they are
// unlikely to occur in a file by chance, and none is a prefix of another. They fit into a float32 and an int32.
type Key int64

// The range of keys lies above the values that the workloads and Capsize's own checks write, and below the keys of the
// extra clients. If a script writes more keys, the ones after LastKey are not tracked.
const (
	FirstKey Key = 7_000_001
	LastKey  Key = 7_009_999
)

// String returns the name of the key in an operation.
func (k Key) String() string { return "k" + strconv.FormatInt(int64(k), 10) }

// IsValid reports whether the key is in the range that a [Watcher] searches for.
func (k Key) IsValid() bool { return FirstKey <= k && k <= LastKey }

// Keys is a set of keys. It stores the first and the last key of each consecutive range, in ascending order, so the
// many keys of a snapshot need little more room than a single write.
type Keys [][2]Key

// KeysOf returns the set that contains the given keys.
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

// UpTo returns the keys of the set that are less than or equal to last.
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

// Kind says what has happened to the keys of a [Change].
type Kind string

const (
	// Stored means that the keys have appeared in the file.
	Stored Kind = "stored"
	// Synced means that an fsync has covered the keys. A power failure may still lose the name of the file.
	Synced Kind = "synced"
	// Gone means that the keys have disappeared, because the file was truncated, overwritten or removed.
	Gone Kind = "gone"
	// Replaced means that another file has taken the name of a file with keys. A later change lists these keys as Gone.
	Replaced Kind = "replaced"
)

// Change is one observation of a file. It reveals neither the name of the file nor any content other than keys.
type Change struct {
	Kind Kind `json:"kind" mask:"-"`
	Keys Keys `json:"keys,omitempty"`
	// File identifies the file. The files of a node are numbered from 1, in the order in which keys first appeared in
	// them.
	File int `json:"file"`
	// Old is true if the file existed before the observation began.
	Old bool `json:"old,omitempty"`
	// The change happened between After and By. These are equal in virtual time.
	After time.Duration `json:"after"`
	By    time.Duration `json:"by"`
}
