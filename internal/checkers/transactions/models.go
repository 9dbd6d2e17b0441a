package transactions

import (
	"fmt"
	"slices"
)

// Model is a consistency model. Up to [StrictSerializable], each forbids everything that the previous one forbids.
// [Model.Implies] reports how the others relate to these.
type Model uint8

const (
	// ReadUncommitted, Adya's PL-1: the writes of transactions are not interleaved.
	ReadUncommitted Model = 1 + iota
	// ReadCommitted, Adya's PL-2: only committed values are read.
	ReadCommitted
	// SnapshotIsolation: each transaction reads from one snapshot, and of two concurrent transactions, only one
	// may write a key. Any snapshot is allowed, including an old one.
	SnapshotIsolation
	// Serializable, Adya's PL-3: there is a serial order of the transactions.
	Serializable
	// StrongSessionSerializable: there is a serial order that agrees with the order of each process.
	StrongSessionSerializable
	// StrictSerializable: there is a serial order in which each transaction comes after all that returned before
	// it was called.
	StrictSerializable
	// MonotonicAtomicView forbids what ReadCommitted forbids, and that a transaction reads a part of another one's
	// writes and later misses another part. As in Elle, the latter is not reported, but such a history is not proven.
	MonotonicAtomicView
	// RepeatableRead, Adya's PL-2.99: Serializable but for reads by a predicate, which this package does not have.
	RepeatableRead
	// StrongSessionReadUncommitted: the writes of transactions are not interleaved, and agree with the order of each
	// process.
	StrongSessionReadUncommitted
	// StrongSessionReadCommitted: the same for writes, and reads of committed values.
	StrongSessionReadCommitted
	// StrongSessionSnapshotIsolation: the snapshot of a transaction has all that its process read and wrote before.
	StrongSessionSnapshotIsolation
	// StrongSnapshotIsolation: the snapshot of a transaction has all that was committed before its call.
	StrongSnapshotIsolation
	// ReadAtomic: a transaction sees all writes of another one, or none.
	ReadAtomic
	// CausalCerone: ReadAtomic, and a transaction that sees another one also sees all that this one saw.
	CausalCerone
	// Causal: CausalCerone, and a transaction sees the earlier ones of its process.
	Causal
	// Prefix: a transaction sees a prefix of one order of all commits. It is SnapshotIsolation with lost updates.
	Prefix
	// ParallelSnapshotIsolation: CausalCerone, and of two transactions that write the same key, one sees the other. It is
	// SnapshotIsolation with long forks.
	ParallelSnapshotIsolation
	// ConsistentView, Adya's PL-2+, forbids G-single. Without reads by a predicate that is ParallelSnapshotIsolation.
	ConsistentView
	// StrongReadUncommitted and StrongReadCommitted are like the models for sessions, with the order of real time.
	StrongReadUncommitted
	StrongReadCommitted
)

// strength is what a model forbids: cycles up to a shape, which may use the order of processes or of real time.
type strength struct{ shape, order uint8 }

// The shapes of cycles, by the weakest model that forbids them without an order. Anomalies that are no cycles count as
// the worst cycle that the same models forbid. A shape has a bit of its own, and those of the worse shapes.
const (
	writeCycle     uint8 = 1                              // ReadUncommitted
	readCycle            = 1<<1 | writeCycle              // ReadCommitted
	fracturedCycle       = 1<<2 | readCycle               // ReadAtomic
	causalCycle          = 1<<3 | fracturedCycle          // CausalCerone
	forkCycle            = 1<<4 | causalCycle             // Prefix
	singleCycle          = 1<<5 | causalCycle             // ConsistentView
	snapshotCycle        = 1<<6 | forkCycle | singleCycle // SnapshotIsolation
	anyCycle             = 1<<7 | snapshotCycle           // Serializable
)

// The orders that a cycle may use.
const (
	byDependency uint8 = iota
	byProcess
	byRealtime
)

var models = [...]struct {
	name    string
	forbids strength
}{
	0:                              {"none", strength{}},
	ReadUncommitted:                {"read-uncommitted", strength{writeCycle, byDependency}},
	ReadCommitted:                  {"read-committed", strength{readCycle, byDependency}},
	SnapshotIsolation:              {"snapshot-isolation", strength{snapshotCycle, byDependency}},
	Serializable:                   {"serializable", strength{anyCycle, byDependency}},
	StrongSessionSerializable:      {"strong-session-serializable", strength{anyCycle, byProcess}},
	StrictSerializable:             {"strict-serializable", strength{anyCycle, byRealtime}},
	MonotonicAtomicView:            {"monotonic-atomic-view", strength{readCycle, byDependency}},
	RepeatableRead:                 {"repeatable-read", strength{anyCycle, byDependency}},
	StrongSessionReadUncommitted:   {"strong-session-read-uncommitted", strength{writeCycle, byProcess}},
	StrongSessionReadCommitted:     {"strong-session-read-committed", strength{readCycle, byProcess}},
	StrongSessionSnapshotIsolation: {"strong-session-snapshot-isolation", strength{snapshotCycle, byProcess}},
	StrongSnapshotIsolation:        {"strong-snapshot-isolation", strength{snapshotCycle, byRealtime}},
	ReadAtomic:                     {"read-atomic", strength{fracturedCycle, byDependency}},
	CausalCerone:                   {"causal-cerone", strength{causalCycle, byDependency}},
	Causal:                         {"causal", strength{causalCycle, byProcess}},
	Prefix:                         {"prefix", strength{forkCycle, byDependency}},
	ParallelSnapshotIsolation:      {"parallel-snapshot-isolation", strength{singleCycle, byDependency}},
	ConsistentView:                 {"consistent-view", strength{singleCycle, byDependency}},
	StrongReadUncommitted:          {"strong-read-uncommitted", strength{writeCycle, byRealtime}},
	StrongReadCommitted:            {"strong-read-committed", strength{readCycle, byRealtime}},
}

// byStrength lists the models, each after those that it implies.
var byStrength = [...]Model{
	ReadUncommitted, ReadCommitted, MonotonicAtomicView, ReadAtomic, CausalCerone, Prefix, ConsistentView,
	ParallelSnapshotIsolation, SnapshotIsolation, RepeatableRead, Serializable,
	StrongSessionReadUncommitted, StrongSessionReadCommitted, Causal, StrongSessionSnapshotIsolation,
	StrongSessionSerializable, StrongReadUncommitted, StrongReadCommitted, StrongSnapshotIsolation, StrictSerializable,
}

// Models returns all models, each after those that it implies.
func Models() []Model { return slices.Clone(byStrength[:]) }

// forbids reports whether a model with the strength s forbids what one with the strength other forbids.
func (s strength) forbids(other strength) bool {
	return s.shape&other.shape == other.shape && s.order >= other.order
}

// Implies reports whether m forbids every anomaly of this package that weaker forbids.
func (m Model) Implies(weaker Model) bool { return models[m].forbids.forbids(models[weaker].forbids) }

// weakest returns the weakest model that forbids what s forbids.
func (s strength) weakest() Model {
	for _, m := range byStrength {
		if models[m].forbids.forbids(s) {
			return m
		}
	}
	return StrictSerializable
}

// String returns the name of the model, such as strict-serializable.
func (m Model) String() string {
	if int(m) < len(models) {
		return models[m].name
	}
	return fmt.Sprintf("Model(%d)", uint8(m))
}

// ParseModel returns the model with a name.
func ParseModel(name string) (Model, error) {
	for _, m := range byStrength {
		if name == models[m].name {
			return m, nil
		}
	}
	return 0, fmt.Errorf("consistency model %q: want one of %v", name, byStrength)
}

// Kind is a kind of anomaly. The cycles G0, G1c, GSingle, GNonadjacent and G2Item may end in -process or
// -realtime: then the cycle needs the order within a process, or of real time.
type Kind string

const (
	// Internal: a transaction does not read its own earlier write, or reads its own later write.
	Internal Kind = "internal"
	// NonRepeatableRead: a transaction read a key twice with different results.
	NonRepeatableRead Kind = "non-repeatable-read"
	// Phantom: a read returned a value that was never written.
	Phantom Kind = "phantom"
	// DuplicateElements: a read contains an element twice that was appended once.
	DuplicateElements Kind = "duplicate-elements"
	// IncompatibleOrder: of two reads of a list, neither is a prefix of the other, or a read contains the elements
	// of a transaction in another order than they were appended.
	IncompatibleOrder Kind = "incompatible-order"
	// G1a is an aborted read: of a write by a failed transaction.
	G1a Kind = "G1a"
	// G1b is an intermediate read: of a write that the same transaction replaced.
	G1b Kind = "G1b"
	// DirtyUpdate: a committed transaction appended behind an element of a failed transaction.
	DirtyUpdate Kind = "dirty-update"
	// LostUpdate: two transactions read the same version of a key and both wrote the key.
	LostUpdate Kind = "lost-update"
	// FracturedRead: a transaction read a write of another one, and missed another of its writes.
	FracturedRead Kind = "fractured-read"
	// CausalityViolation: a transaction missed a write that precedes it through a chain of reads, or in its process.
	CausalityViolation Kind = "causality-violation"
	// G0 is a cycle of write dependencies (ww).
	G0 Kind = "G0"
	// G1c is a cycle of write and read dependencies (ww, wr).
	G1c Kind = "G1c"
	// GSingle is a cycle with one anti-dependency (rw): a read of a value that was then replaced.
	GSingle Kind = "G-single"
	// GNonadjacent is a cycle with several anti-dependencies, of which no two are adjacent.
	GNonadjacent Kind = "G-nonadjacent"
	// G2Item is a cycle with two adjacent anti-dependencies.
	G2Item Kind = "G2-item"
	// NoOrder: the reads force no cycle by themselves, but each order of the writes leads to one.
	NoOrder Kind = "no-order"
)
