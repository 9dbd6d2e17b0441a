package load

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Placement decides in which Raft groups the keys of a run are. A third of the groups get none, because systems treat
// idle groups differently: they stop their heartbeats, or keep their entries in old files.
type Placement struct {
	// Main always has a key in use. Faults aim at its leader, unless they name another group.
	Main string
	// Keys has a key of each group that holds keys, by name, which no workload uses.
	Keys map[string]string

	groups systems.Groups
	busy   []string // the main group first
	slots  int      // keys in use at a time
	// scattered: an operation has keys in several groups, whichever keys are chosen.
	scattered bool
}

// NewPlacement returns the placement of a workload with a number of keys in use. It returns nil if it is unknown which
// group holds a key.
func NewPlacement(groups systems.Groups, seed uint64, workload string, keys int) *Placement {
	p := &Placement{Keys: groups.Keys(), groups: groups, slots: keys}
	if len(p.Keys) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(p.Keys))
	random := rand.New(rand.NewPCG(seed, 0x67726f757073))
	random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	p.Main = names[0]
	p.busy = names[:len(names)-len(names)/3]
	p.scattered = len(names) > 1 && (slices.Contains(spanning, workload) ||
		slices.Contains(nested, workload) && !p.keepsNestedKeys())
	if !groups.Spanning && (workload == listTransactions || workload == registerTransactions) {
		p.busy = names[:1]
	}
	return p
}

var (
	spanning = []string{"lock", "kafka"}           // an operation has keys with unrelated names
	nested   = []string{"bank", "ranges", "watch"} // an operation on the key "a" has the keys "a/0", "a/1" and so on
)

// keepsNestedKeys reports whether the group of a key depends only on its part before a slash.
func (p *Placement) keepsNestedKeys() bool {
	for i := range keyTries {
		if p.groups.Of(p.Keys[p.Main]+"/"+strconv.Itoa(i)) != p.Main {
			return false
		}
	}
	return true
}

// Check returns an error if the system would refuse the operations of the workload.
func (p *Placement) Check() error {
	if p != nil && p.scattered && !p.groups.Spanning {
		return errors.New("its operations have keys of several Raft groups, which the system refuses: choose another " +
			"workload, or one group")
	}
	return nil
}

// keyTries is the number of keys that are tried for each group. If none is in the group, the keys are not hashed.
const keyTries = 40

// Choose returns the first key of next that suits a slot. A slot stays in its group, so that a group which does not
// serve is asked again. If there are more groups than slots, every third slot moves on, and wakes the other groups.
func (p *Placement) Choose(slot int, next func() string) (key string) {
	moves := slot%3 == 2 && len(p.busy) > p.slots
	for range keyTries * len(p.Keys) {
		key = next()
		if group := p.groups.Of(key); group == p.busy[slot%len(p.busy)] || moves && slices.Contains(p.busy, group) {
			break
		}
	}
	return key
}

// chooser returns p as an interface, which is nil if the keys are not chosen.
func (p *Placement) chooser() rolling.Chooser {
	if p == nil || p.scattered {
		return nil
	}
	return p
}

// GroupOf returns the name of the group that has all keys of an operation; "" if there is none, or p is nil.
func (p *Placement) GroupOf(op workloads.Op) (group string) {
	switch {
	case p == nil || p.scattered:
		return ""
	case op.Key != "":
		return p.groups.Of(op.Key)
	}
	micros, _ := op.Value.Micros()
	for i, micro := range micros {
		own := p.groups.Of(micro.Key)
		if i > 0 && own != group {
			return ""
		}
		group = own
	}
	return group
}
