// Package follow has the record of when each key of a script appeared in the files of a node, was synced, and
// disappeared. Scripts consult it while they run, and reports read it from the run directory.
//
// The record is evidence, and never a verdict. A key in a file may belong to an entry that a later record has replaced.
// A key that is missing may still be in a buffer, be split between two blocks, or be compressed.
package follow

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Record has the observations of a run, with the times of its history. A nil record has none, and answers every
// question with [Unknown].
type Record struct {
	Nodes map[string]Node `json:"nodes" mask:"-"`
}

// Node has the observations of one node.
type Node struct {
	Changes []Change `json:"changes,omitempty"` // in the order in which they were observed
	// Until is the time at which the last complete look at the files began. Nothing is known about later times.
	Until time.Duration `json:"until"`
	// SeesSyncs is true if the fsyncs of the node are observed.
	SeesSyncs bool `json:"seesSyncs,omitempty"`
	// Partial is true if some file could not be read completely, so that a key may be there although it was not found.
	Partial bool `json:"partial,omitempty"`
	// Late is true if the node may have stored a key long before it was seen, as it does in mapped memory.
	Late bool `json:"late,omitempty"`
	// Stale is true if the last look has not succeeded, so that nothing is known about [Latest].
	Stale bool `json:"stale,omitempty"`
}

// The observations are those of package keyscan, which also runs in the agent.
type (
	Key    = keyscan.Key
	Change = keyscan.Change
)

// The kinds of a [Change].
const (
	Stored   = keyscan.Stored
	Synced   = keyscan.Synced
	Gone     = keyscan.Gone
	Replaced = keyscan.Replaced
)

// NthKey returns the key of a script with a number, from 1.
func NthKey(n int64) Key { return keyscan.FirstKey + Key(n) - 1 }

// KeyOf returns the key of a script that an operation writes or reads, in any workload. If all keys share one queue, it
// is the element.
func KeyOf(op histories.Operation) (key Key, isOfScript bool) {
	name := op.Key
	if steps, _ := op.Input.Micros(); len(steps) > 0 {
		name = steps[0].Key
	}
	named, _ := strconv.ParseInt(strings.TrimPrefix(name, "k"), 10, 64) // another name gives no valid key
	written, _ := op.Input.Int()
	read, _ := op.Output.Int()
	for _, number := range []int64{named, written, read} {
		if Key(number).IsValid() {
			return Key(number), true
		}
	}
	return 0, false
}

// Answer is what the observations say to a question.
type Answer int

// The answers.
const (
	Unknown Answer = iota
	No
	Yes
)

// Latest is a time that stands for the last look at a node.
const Latest time.Duration = math.MaxInt64

func (r *Record) node(name string) Node {
	if r == nil {
		return Node{}
	}
	return r.Nodes[name]
}

// Visible reports whether a key has ever been found in the files of a node. If not, the system may compress or encrypt
// them, or have none.
func (r *Record) Visible(node string) bool { return len(r.node(node).Changes) > 0 }

// SeesSyncs reports whether [Record.IsSynced] can answer [Yes] for a node.
func (r *Record) SeesSyncs(node string) bool { return r.Visible(node) && r.node(node).SeesSyncs }

// Holds reports whether a file of a node had a key at a time. The answer is [Unknown] if the keys of the node are not
// visible, or if the time is within the uncertainty of a step.
func (r *Record) Holds(node string, key Key, at time.Duration) Answer {
	return r.wasBetween(node, key, at, Stored)
}

// IsSynced is like [Record.Holds] for a key that an fsync has covered.
func (r *Record) IsSynced(node string, key Key, at time.Duration) Answer {
	if !r.SeesSyncs(node) && r.Holds(node, key, at) != No {
		return Unknown
	}
	return r.wasBetween(node, key, at, Synced)
}

// wasBetween reports whether a time is after a step of one kind, and before the key is gone again.
func (r *Record) wasBetween(node string, key Key, at time.Duration, begins keyscan.Kind) Answer {
	n := r.node(node)
	isObserved := at <= n.Until || at == Latest && !n.Stale
	if !r.Visible(node) || !isObserved || !key.IsValid() {
		return Unknown
	}
	answer := No
	for _, step := range r.stepsOf(node, key) {
		var after Answer
		switch step.Kind {
		case begins:
			after = Yes
		case Gone:
			after = No
		default:
			continue
		}
		if step.By <= at {
			answer = after
		} else if step.After < at && after != answer {
			return Unknown
		}
	}
	if answer == No && n.Partial {
		return Unknown
	}
	return answer
}

// Step is a change of what a node has of one key, in all of its files together.
type Step struct {
	Node string
	// Kind is Stored when the first file gets the key, Synced when the first one is synced, Gone when the last one loses
	// it, and Replaced when a file that has it is replaced.
	Kind keyscan.Kind
	// The step happened between After and By.
	After, By time.Duration
}

// Path returns the steps of a key on all nodes, in the order of By.
func (r *Record) Path(key Key) (path []Step) {
	if r == nil {
		return nil
	}
	for _, node := range slices.Sorted(maps.Keys(r.Nodes)) {
		path = append(path, r.stepsOf(node, key)...)
	}
	slices.SortStableFunc(path, func(a, b Step) int { return cmp.Compare(a.By, b.By) })
	return path
}

func (r *Record) stepsOf(node string, key Key) (steps []Step) {
	holders := make(map[int]bool)
	isSynced := false
	for _, c := range r.node(node).Changes {
		if c.Kind != Replaced && !c.Keys.Has(key) {
			continue
		}
		isStep := false
		switch c.Kind {
		case Stored:
			isStep = len(holders) == 0
			holders[c.File] = true
		case Synced:
			isStep = !isSynced
			isSynced = true
		case Gone:
			delete(holders, c.File)
			isStep = len(holders) == 0
			isSynced = isSynced && !isStep
		case Replaced:
			isStep = holders[c.File]
		}
		if isStep {
			steps = append(steps, Step{Node: node, Kind: c.Kind, After: c.After, By: c.By})
		}
	}
	return steps
}

// Lag returns how long after its acknowledgement a key was seen on a majority of the nodes; 0 if it was before. It is
// not known if the key never was. A system that buffers its writes has a long lag, so a key that is missing from its
// files says little.
func (r *Record) Lag(key Key, acknowledged time.Duration) (lag time.Duration, known bool) {
	holders := make(map[string]bool)
	for _, step := range r.Path(key) {
		holders[step.Node] = true
		if 2*len(holders) > len(r.Nodes) {
			return max(step.After-acknowledged, 0), true
		}
	}
	return 0, false
}
