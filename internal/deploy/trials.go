package deploy

// This file finds out by trying whether a cluster has failed to start because of how Capsize prepared its nodes.
//
// Capsize creates the data directory, and for some faults it covers that directory with a file system, or hooks the
// clocks of the process. A correct system may not tolerate one of these, and nothing in its description shows that. So
// after a failed start a [StartRecord] starts the cluster in other ways. It blames a preparation only if the cluster
// starts without it and fails with it, and it remembers the answer for the later runs of the same system.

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

// TriedAbilities returns those that change how a node is started.
func TriedAbilities() []string { return slices.Sorted(maps.Keys(preparations)) }

// StartLimits are what the nodes of a system do not tolerate. The zero value is nothing.
type StartLimits struct {
	CreatesData bool              // a node must not find its data directory at its first start
	Lacks       map[string]string // the reasons, by the abilities with which the nodes do not start
}

// Exceeds reports whether l has a limit that earlier ones of the same record lack.
func (l StartLimits) Exceeds(earlier StartLimits) bool {
	return l.CreatesData != earlier.CreatesData || len(l.Lacks) > len(earlier.Lacks)
}

// StartSetup is one way to start a cluster.
type StartSetup struct {
	CreatesData bool     // the data directory is left to the node
	Abilities   []string // of [TriedAbilities], for which the nodes are prepared
	ReadyLimit  time.Duration
}

// String describes how the setup differs from that of a run without faults.
func (s StartSetup) String() string {
	switch {
	case s.CreatesData && len(s.Abilities) == 0:
		return "without the directory `data`"
	case len(s.Abilities) == 0:
		return "once more as for a run without faults"
	}
	return "with " + preparations[s.Abilities[0]]
}

// StartFailure is a start that has failed.
type StartFailure struct {
	StartSetup
	// MayCreateData is true if the system has a data directory, and does not say who creates it.
	MayCreateData bool
}

// TrialStarter starts the cluster of a failure in another way. ok is false if the result says nothing about the system,
// as after an interruption.
type TrialStarter func(StartSetup) (result TrialResult, ok bool)

// TrialResult is the result of one start.
type TrialResult struct {
	Took time.Duration
	Err  error // nil: the cluster has served
}

// StartRecord has what is known about the starts of one system. It is safe for concurrent use, and its zero value is
// empty.
type StartRecord struct {
	trying sync.Mutex // is held during trials, so that concurrent tests do not repeat them

	mu         sync.Mutex // guards the fields below
	limits     StartLimits
	hasStarted bool
	tolerated  []string // abilities
}

// Limits returns what the trials have shown so far. The caller must not change the result.
func (r *StartRecord) Limits() StartLimits {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.limits
}

// Started notes that a cluster has served. No part of its setup is suspected afterwards, so that a rare failure of the
// system stays one.
func (r *StartRecord) Started(s StartSetup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasStarted = true
	r.tolerated = lists.Union(r.tolerated, s.Abilities)
}

// Explain looks for a preparation that has caused a failure, and adds it to the limits. before are the limits with
// which the failed start was made.
func (r *StartRecord) Explain(f StartFailure, before StartLimits, start TrialStarter) {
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
	plain := StartSetup{CreatesData: f.CreatesData, ReadyLimit: f.ReadyLimit}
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
func (r *StartRecord) tryAbilities(plain StartSetup, abilities []string, start TrialStarter) {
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
func (r *StartRecord) tryWithoutData(plain StartSetup, start TrialStarter) {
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
