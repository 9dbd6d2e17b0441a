// Package consistency names the models that a system can promise, and how they imply each other. Which of them a
// history satisfies is decided by the checker of its objects.
//
// Sources: Adya, "Weak Consistency: A Generalized Theory" (1999); Bailis et al., "Highly Available Transactions"
// (VLDB 2013); Cerone, Bernardi and Gotsman, "A Framework for Transactional Consistency Models with Atomic Visibility"
// (CONCUR 2015); Daudjee and Salem, "Lazy Database Replication with Snapshot Isolation" (VLDB 2006); Lamport, "On
// Interprocess Communication" (1986).
package consistency

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Model is a consistency model by its name. The empty Model is the strictest that a workload can have.
type Model string

// Models of transactions.
const (
	ReadUncommitted                Model = "read-uncommitted"
	ReadCommitted                  Model = "read-committed"
	MonotonicAtomicView            Model = "monotonic-atomic-view"
	ReadAtomic                     Model = "read-atomic"
	CausalCerone                   Model = "causal-cerone"
	Causal                         Model = "causal" // CausalCerone in the order of each process
	Prefix                         Model = "prefix"
	ParallelSnapshotIsolation      Model = "parallel-snapshot-isolation"
	ConsistentView                 Model = "consistent-view"
	RepeatableRead                 Model = "repeatable-read"
	SnapshotIsolation              Model = "snapshot-isolation"
	Serializable                   Model = "serializable"
	StrongSessionReadUncommitted   Model = "strong-session-read-uncommitted"
	StrongSessionReadCommitted     Model = "strong-session-read-committed"
	StrongSessionSnapshotIsolation Model = "strong-session-snapshot-isolation"
	StrongSessionSerializable      Model = "strong-session-serializable"
	StrongReadUncommitted          Model = "strong-read-uncommitted"
	StrongReadCommitted            Model = "strong-read-committed"
	StrongSnapshotIsolation        Model = "strong-snapshot-isolation"
	StrictSerializable             Model = "strict-serializable"
)

// Models of single objects, such as registers, sets, counters and queues.
const (
	// Linearizable: each operation takes effect at one moment between its invocation and its completion.
	Linearizable Model = "linearizable"
	// Sequential: the operations have one order, which agrees with the order of each process.
	Sequential Model = "sequential"
	// Regular: a read returns what the completed changes made, with or without each concurrent one.
	Regular Model = "regular"
	// Eventual: an acknowledged change is not lost. Until the end, a read may miss it.
	Eventual Model = "eventual"
)

// Convergence is the time that a store gets to become consistent under [Eventual], after all changes and faults.
const Convergence = 5 * time.Second

// implied has the models that a model implies directly.
var implied = map[Model][]Model{
	ReadUncommitted:                nil,
	ReadCommitted:                  {ReadUncommitted},
	MonotonicAtomicView:            {ReadCommitted},
	ReadAtomic:                     {MonotonicAtomicView},
	CausalCerone:                   {ReadAtomic},
	Causal:                         {CausalCerone, StrongSessionReadCommitted},
	Prefix:                         {CausalCerone},
	ParallelSnapshotIsolation:      {CausalCerone},
	ConsistentView:                 {ReadCommitted},
	RepeatableRead:                 {MonotonicAtomicView},
	SnapshotIsolation:              {Prefix, ParallelSnapshotIsolation, ConsistentView},
	Serializable:                   {RepeatableRead, SnapshotIsolation},
	StrongSessionReadUncommitted:   {ReadUncommitted},
	StrongSessionReadCommitted:     {ReadCommitted, StrongSessionReadUncommitted},
	StrongSessionSnapshotIsolation: {SnapshotIsolation, Causal},
	StrongSessionSerializable:      {Serializable, StrongSessionSnapshotIsolation},
	StrongReadUncommitted:          {StrongSessionReadUncommitted},
	StrongReadCommitted:            {StrongSessionReadCommitted, StrongReadUncommitted},
	StrongSnapshotIsolation:        {StrongSessionSnapshotIsolation, StrongReadCommitted},
	StrictSerializable:             {StrongSessionSerializable, StrongSnapshotIsolation},

	Linearizable: {Sequential, Regular},
	Sequential:   nil, // it allows a process to read the initial state for ever
	Regular:      {Eventual},
	Eventual:     nil,
}

// synonyms are other names of the models, by Elle and in the literature.
var synonyms = map[string]Model{
	"pl-1": ReadUncommitted, "pl-2": ReadCommitted, "pl-2.99": RepeatableRead, "pl-si": SnapshotIsolation,
	"pl-2+": ConsistentView, "pl-3": Serializable, "conflict-serializable": Serializable,
	"pl-ss": StrictSerializable, "strong-serializable": StrictSerializable,
	"strong-session-pl-1": StrongSessionReadUncommitted, "strong-session-pl-2": StrongSessionReadCommitted,
	"strong-pl-1": StrongReadUncommitted, "strong-pl-2": StrongReadCommitted,
	"sequential-consistency": Sequential, "linearizability": Linearizable,
}

// Parse returns the model with a name, in upper or lower case, with or without the colon of a keyword. The empty name
// is the empty Model.
func Parse(name string) (Model, error) {
	lower := strings.ToLower(strings.TrimPrefix(name, ":"))
	if m, known := synonyms[lower]; known {
		return m, nil
	}
	if _, known := implied[Model(lower)]; known || lower == "" {
		return Model(lower), nil
	}
	return "", fmt.Errorf("consistency model %q: want one of %s", name, strings.Join(Names(), ", "))
}

// Names returns the names of all models in alphabetical order.
func Names() []string {
	return lists.Map(slices.Sorted(maps.Keys(implied)), func(m Model) string { return string(m) })
}

// Implies reports whether each history that satisfies m satisfies weaker, too.
func (m Model) Implies(weaker Model) bool {
	return m == weaker || slices.ContainsFunc(implied[m], func(next Model) bool { return next.Implies(weaker) })
}
