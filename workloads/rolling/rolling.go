// Package rolling keeps a number of keys in use and replaces each after a number of operations, for
// workloads whose checks take more than linear time in the length of a key's history. It also returns
// the keys to read at the end.
package rolling

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Workload is a workload to whose replaced keys the end of a run can return. The run then reads each key with an
// update that was acknowledged, as [histories.IsUpdate] defines one, and writes those whose last updates have failed.
type Workload interface {
	// FinalReadsOf returns at least one final read. Together they return all that a key has.
	FinalReadsOf(key string) []workloads.Op
	// UpdateOf returns an update that a correct system accepts, or refuses for its condition. The key has never had the
	// value.
	UpdateOf(key string, value int64) workloads.Op
}

// Limits are the number of keys in use and their lifetime. Zero fields get the defaults of the workload.
type Limits struct {
	Keys    int // in use at a time
	Ops     int // operations on a key, after which it is replaced
	Unknown int // indeterminate changes of a key, after which it is replaced early
	// Zipfian: the nth key in use is chosen in proportion to 1/n. Otherwise all are chosen equally often.
	Zipfian bool
	Chooser Chooser // nil: each name is used
}

// Chooser chooses the names of keys, for example so that they are in certain Raft groups.
type Chooser interface {
	// Choose returns the name of a slot's next key, which is the last one that it has got from next.
	Choose(slot int, next func() string) string
}

// Or replaces zeros by defaults.
func (l Limits) Or(defaults Limits) Limits {
	for _, pair := range []struct{ mine, usual *int }{
		{&l.Keys, &defaults.Keys}, {&l.Ops, &defaults.Ops}, {&l.Unknown, &defaults.Unknown},
	} {
		if *pair.mine == 0 {
			*pair.mine = *pair.usual
		}
	}
	return l
}

// Validate returns an error that names an invalid limit of a workload.
func (l Limits) Validate(workload string) error {
	for _, count := range []struct {
		name  string
		value int
	}{{"keys", l.Keys}, {"operations per key", l.Ops}, {"indeterminate operations per key", l.Unknown}} {
		if count.value < 1 {
			return fmt.Errorf("%s workload: %d %s: want at least 1", workload, count.value, count.name)
		}
	}
	return nil
}

// Key is one key.
type Key struct {
	Name    string
	Last    int64 // the last generated value; 0: none
	Seen    int64 // the last value that the workload observed; 0: none
	ops     int   // operations
	unknown int   // indeterminate changes
}

// Use counts an operation that is about to start.
func (k *Key) Use() { k.ops++ }

// Crash counts an indeterminate change.
func (k *Key) Crash() { k.unknown++ }

// Next returns a new value for the key.
func (k *Key) Next() int64 {
	k.Last++
	return k.Last
}

// Keys are the keys of a workload. They are not safe for concurrent use.
type Keys struct {
	limits        Limits
	prefix        string
	active        []*Key          // by slot
	retired       []*Key          // the last replaced keys without indeterminate changes
	indeterminate []*Key          // the last replaced keys with indeterminate changes
	byName        map[string]*Key // all of these
	made          int
}

// New returns keys with a prefix. The limits must be valid.
func New(prefix string, limits Limits) *Keys {
	k := &Keys{limits: limits, prefix: prefix, byName: make(map[string]*Key)}
	for slot := range limits.Keys {
		k.active = append(k.active, k.fresh(slot))
	}
	return k
}

func (k *Keys) nextName() string {
	k.made++
	return k.prefix + strconv.Itoa(k.made)
}

func (k *Keys) fresh(slot int) *Key {
	key := new(Key)
	if chooser := k.limits.Chooser; chooser != nil {
		key.Name = chooser.Choose(slot, k.nextName)
	} else {
		key.Name = k.nextName()
	}
	k.byName[key.Name] = key
	return key
}

// Slots returns the number of keys in use.
func (k *Keys) Slots() int { return k.limits.Keys }

// Choose returns a random slot. How many numbers it takes from random does not depend on the keys.
func (k *Keys) Choose(random *rand.Rand) int {
	for {
		if slot := random.IntN(k.limits.Keys); !k.limits.Zipfian || random.IntN(slot+1) == 0 {
			return slot
		}
	}
}

// At returns the key of a slot from 0, a new one if the last one has reached its limits.
func (k *Keys) At(slot int) *Key {
	if key := k.active[slot]; key.ops < k.limits.Ops && key.unknown < k.limits.Unknown {
		return key
	}
	old := k.active[slot]
	list := &k.retired
	if old.unknown > 0 {
		list = &k.indeterminate
	}
	*list = append(*list, old)
	if len(*list) > 2*k.limits.Keys {
		delete(k.byName, (*list)[0].Name)
		*list = (*list)[1:]
	}
	k.active[slot] = k.fresh(slot)
	return k.active[slot]
}

// Completed counts an operation if it is an indeterminate change. read is the name of reads.
func (k *Keys) Completed(op histories.Operation, read string) {
	if key := k.byName[op.Key]; key != nil && op.Type == histories.Info && op.F != read {
		key.Crash()
	}
}

// Named returns the key with a name, or nil if it was replaced long ago.
func (k *Keys) Named(name string) *Key { return k.byName[name] }

// InUse reports whether a key is in use: it has not been replaced.
func (k *Keys) InUse(name string) bool {
	return slices.ContainsFunc(k.active, func(key *Key) bool { return key.Name == name })
}

// finalReads is the number of final reads per key: two, to detect a node that reverts a value it has
// just returned.
const finalReads = 2

// Final returns reads of the keys in use and of the last replaced ones: twice the number in use, each
// with and without indeterminate changes. Keys with indeterminate changes were in use during a fault; a
// lost or repeated write may only show now.
//
// Keys in which the workload has seen a value come first. Some systems answer a read of a missing key with the error of
// a node that is not ready, and a client repeats such a read until the end, so the node would seem not to recover.
func (k *Keys) Final(read string) []workloads.Op {
	var seen, others []workloads.Op
	for _, key := range slices.Concat(k.indeterminate, k.retired, k.active) {
		if op := (workloads.Op{F: read, Key: key.Name, Final: true}); key.Seen != 0 {
			seen = append(seen, op)
		} else {
			others = append(others, op)
		}
	}
	return slices.Repeat(append(seen, others...), finalReads)
}

// Dice has a random sequence for each thread, so that the operations of a thread do not depend on the
// timing of the others.
type Dice []*rand.Rand

// NewDice returns the sequences of a run.
func NewDice(seed uint64, threads int) Dice {
	var d Dice
	for thread := range threads {
		d = append(d, rand.New(rand.NewPCG(seed, uint64(thread))))
	}
	return d
}

// Known returns the number of keys in memory.
func (k *Keys) Known() int { return len(k.byName) }
