// Package demands has the type of what a check demands of a live cluster, such as a write after healing.
//
// A check declares each of its demands as a variable in its own package, and passes it to probe.Demands, which records
// the key and the result in the history. The checkers look that key up with [ByKey]. They lie below the checks, and
// must also judge a stored run in a program that links no check, so they read a catalog that is generated from the
// declarations. A key that the catalog lacks makes the run unknown.
package demands

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Demand is one kind of thing that a correct cluster must do. Declare it with a literal of constants, and then run
//
//	go test ./ci/lint -run CatalogOfDemands -update
type Demand struct {
	// Key identifies the demand in histories, so it must never change.
	Key string
	// Checker names the result under which the demand is reported. It is also the kind of its findings.
	Checker string
	Class   Class
	// Met and Unmet are the clauses for the two results. The word NODE stands for the node of the event.
	Met, Unmet string
	// Excuses says what the demand takes for granted, and so which rows of the table of excuses can apply.
	Excuses Scope
}

// Unchecked is the field F of an event with which a check says, in the field Error, what it has left out. The checker
// named Completeness then keeps the run from being valid.
const Unchecked, Completeness = "unchecked", "completeness"

// Class says how a demand can fail. Its values are those of checkers.Class.
type Class string

const (
	// Safety is for a demand that only a wrong answer fails, however long it takes.
	Safety Class = "safety"
	// Liveness is for a demand that a node fails by being late, so an overloaded machine can excuse that.
	Liveness Class = "liveness"
)

// Scope is a set of the properties below. Without any, a demand takes for granted that all faults are healed, and that
// its nodes run beside a quorum.
type Scope uint

const (
	// DuringFaults means that the demand has allowed for the active faults, so these do not excuse it.
	DuringFaults Scope = 1 << iota
	// NeedsEveryNode means that the demand stops other nodes or asks all of them, so any missing node can fail it.
	NeedsEveryNode
	// OfMembers means that the demand is about the change of the members for which healing waits.
	OfMembers
	// MayCut means that the demand may cut links, which the history does not record.
	MayCut
	// ChoosesNodes means that the demand asks only nodes that the active faults have left as a quorum.
	ChoosesNodes
	// SendsNoRequest means that the demand only waits for a leader, which an idle group need not have.
	SendsNoRequest
	// MetByAnyNode means that one right answer is enough, so the demand fails only if every node was asked.
	MetByAnyNode
	// OfElections means that the demand is about the terms of a quorum without a leader, and so has a short limit.
	OfElections
)

// Has reports whether the scope has a property.
func (s Scope) Has(property Scope) bool { return s&property != 0 }

// Several packages refer to these checkers. A demand may also name a new one.
const (
	OneCluster  = "one-cluster"
	Writes      = "writes-after-healing"
	Membership  = "membership"
	Progress    = "progress"
	Limits      = "limits"
	Preload     = "preload"
	Emergencies = "restore-and-rebuild"
	Shutdown    = "shutdown"
)

// All returns the demands that this build knows.
func All() []Demand { return slices.Clone(catalog) }

// ByKey returns the demand with a stored key, and reports whether this build knows it.
func ByKey(key string) (Demand, bool) {
	i := slices.IndexFunc(catalog, func(d Demand) bool { return d.Key == key })
	if i < 0 {
		return Demand{}, false
	}
	return catalog[i], true
}

// Checkers returns the checkers of all demands in the order of their results. The first violation gives a run its
// title, so a failure that explains others, such as a split cluster, comes before them.
func Checkers() []string {
	names := []string{OneCluster, Writes, Membership, Progress}
	for _, d := range catalog {
		names = lists.AppendNew(names, d.Checker)
	}
	return names
}
