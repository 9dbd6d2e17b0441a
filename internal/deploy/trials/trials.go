// Package trials finds out by trying whether a cluster has failed to start because of how Capsize prepared its nodes.
//
// Capsize creates the data directory, and for some faults it covers that directory with a file system, or hooks the
// clocks of the process. A correct system may not tolerate one of these, and nothing in its description shows that. So
// after a failed start a [Record] starts the cluster in other ways. It blames a preparation only if the cluster starts
// without it and fails with it, and it remembers the answer for the later runs of the same system.
package trials

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// preparations says what happens to a node before its first start, by the ability that needs it.
var preparations = map[string]string{
	faultspec.Disks:  "the file system of the disk faults (without root also a user namespace, in which sudo fails)",
	faultspec.Clocks: "the code that clock faults add to a process",
}

// Abilities returns those that change how a node is started.
func Abilities() []string { return slices.Sorted(maps.Keys(preparations)) }

// Limits are what the nodes of a system do not tolerate. The zero value is nothing.
type Limits struct {
	CreatesData bool              // a node must not find its data directory at its first start
	Lacks       map[string]string // the reasons, by the abilities with which the nodes do not start
}

// Exceeds reports whether l has a limit that earlier ones of the same record lack.
func (l Limits) Exceeds(earlier Limits) bool {
	return l.CreatesData != earlier.CreatesData || len(l.Lacks) > len(earlier.Lacks)
}

// Setup is one way to start a cluster.
type Setup struct {
	CreatesData bool     // the data directory is left to the node
	Abilities   []string // of [Abilities], for which the nodes are prepared
	ReadyLimit  time.Duration
}

// String describes how the setup differs from that of a run without faults.
func (s Setup) String() string {
	switch {
	case s.CreatesData && len(s.Abilities) == 0:
		return "without the directory `data`"
	case len(s.Abilities) == 0:
		return "once more as for a run without faults"
	}
	return "with " + preparations[s.Abilities[0]]
}

// Failure is a start that has failed.
type Failure struct {
	Setup
	// MayCreateData is true if the system has a data directory, and does not say who creates it.
	MayCreateData bool
}

// Starter starts the cluster of a failure in another way. ok is false if the result says nothing about the system, as
// after an interruption.
type Starter func(Setup) (result Result, ok bool)

// Result is the result of one start.
type Result struct {
	Took time.Duration
	Err  error // nil: the cluster has served
}

// Record has what is known about the starts of one system. It is safe for concurrent use, and its zero value is empty.
type Record struct {
	trying sync.Mutex // is held during trials, so that concurrent tests do not repeat them

	mu         sync.Mutex // guards the fields below
	limits     Limits
	hasStarted bool
	tolerated  []string // abilities
}

// Limits returns what the trials have shown so far. The caller must not change the result.
func (r *Record) Limits() Limits {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.limits
}

// Started notes that a cluster has served. No part of its setup is suspected afterwards, so that a rare failure of the
// system stays one.
func (r *Record) Started(s Setup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasStarted = true
	r.tolerated = lists.Union(r.tolerated, s.Abilities)
}

// Explain looks for a preparation that has caused a failure, and adds it to the limits. before are the limits with
// which the failed start was made.
func (r *Record) Explain(f Failure, before Limits, start Starter) {
	r.trying.Lock()
	defer r.trying.Unlock()
	r.mu.Lock()
	isOutdated := r.limits.Exceeds(before)
	suspects := lists.Filter(f.Abilities, func(ability string) bool { return !slices.Contains(r.tolerated, ability) })
	suspectsData := f.MayCreateData && !r.hasStarted
	r.mu.Unlock()
	if isOutdated {
		return
	}
	plain := Setup{CreatesData: f.CreatesData, ReadyLimit: f.ReadyLimit}
	if len(suspects) > 0 {
		result, ok := start(plain)
		if !ok {
			return
		}
		if result.Err == nil {
			r.Started(plain)
			r.tryAbilities(plain, suspects, start)
			return
		}
	}
	if suspectsData {
		r.tryWithoutData(plain, start)
	}
}

// tryAbilities adds each of some abilities to a setup that has started.
func (r *Record) tryAbilities(plain Setup, abilities []string, start Starter) {
	for _, ability := range abilities {
		prepared := plain
		prepared.Abilities = []string{ability}
		result, ok := start(prepared)
		if !ok {
			return
		}
		if result.Err == nil {
			r.Started(prepared)
			continue
		}
		lacks := map[string]string{ability: "the nodes do not start with " + preparations[ability]}
		r.mu.Lock()
		maps.Copy(lacks, r.limits.Lacks)
		r.limits.Lacks = lacks
		r.mu.Unlock()
	}
}

// A cluster that has once used up its whole limit gets less time when that failure is confirmed: a multiple of what the
// start without the directory took.
const (
	confirmationFactor   = 3
	minConfirmationLimit = 5 * time.Second
)

// tryWithoutData leaves the data directory to the nodes. If they start then, they must fail once more with it, because
// the first failure may have been chance.
func (r *Record) tryWithoutData(plain Setup, start Starter) {
	without := plain
	without.CreatesData = true
	first, ok := start(without)
	if !ok || first.Err != nil {
		return
	}
	plain.ReadyLimit = min(plain.ReadyLimit, max(minConfirmationLimit, confirmationFactor*first.Took))
	second, ok := start(plain)
	if !ok {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasStarted = true
	r.limits.CreatesData = second.Err != nil
}
