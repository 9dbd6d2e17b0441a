package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/service"
)

// Liveness checks that the cluster recovers after everything is healed: each node must complete some operation with ok
// within Bound. The clients' final reads go to every node, which must also answer one of them within Bound.
//
// The time of a node begins when everything is healed, but not before its first operation. The result is invalid only
// for operations that were sent after the heal and pending for nearly all of Bound. It is unknown if the run ended
// earlier, if a fault was not healed, or if the harness lost a host, which the other nodes may have needed. The time in
// which a client of the node waited for the start of a client program does not count.
//
// A fault whose healing only the system has stalled counts as healed. The nodes on which a part of such a fault is left
// are not judged, and must be a minority.
type Liveness service.Liveness

func (c *Liveness) Name() string { return (*service.Liveness)(c).Name() }

func (c *Liveness) Check(ctx context.Context, run *Run) Result {
	return Result((*service.Liveness)(c).Check(ctx, run))
}

func (c *Liveness) Timed() bool { return (*service.Liveness)(c).Timed() }

// Probes returns the checkers for the [histories.Probed] events of a history, such as "writes-after-healing",
// "membership" and "progress", each only if it has any. If the history has a demand that this build does not know, a
// further checker names it, and is unknown.
func Probes(events []histories.Event) []Checker {
	return lists.Map(service.Probes(events), fromInternal)
}

// EmergencyProbes is like [Probes] for the checker "restore-and-rebuild".
func EmergencyProbes(events []histories.Event) []Checker {
	return lists.Map(service.EmergencyProbes(events), fromInternal)
}

// probe is a checker of package service whose type is not exported.
type probe struct{ check.Checker }

func (p probe) Check(ctx context.Context, run *Run) Result { return Result(p.Checker.Check(ctx, run)) }

// timedProbe is a probe that has the optional method Timed.
type timedProbe struct {
	probe
	timed
}

func fromInternal(c check.Checker) Checker {
	if t, isTimed := c.(timed); isTimed {
		return timedProbe{probe{c}, t}
	}
	return probe{c}
}

// QuorumServes checks that the cluster serves while faults last: wherever they leave a connected quorum of running
// nodes, an operation must succeed within Bound. Bound begins anew with each fault that may cost another election.
//
// The result is invalid only for operations that were sent after Bound, when none had succeeded since its beginning,
// and all nodes had been asked. A success on any node counts, since a client may have tried several. Once an update has
// succeeded, the same is demanded of the updates alone, because a cluster that commits nothing can still answer reads.
type QuorumServes service.QuorumServes

func (c *QuorumServes) Name() string { return (*service.QuorumServes)(c).Name() }

func (c *QuorumServes) Check(ctx context.Context, run *Run) Result {
	return Result((*service.QuorumServes)(c).Check(ctx, run))
}

func (c *QuorumServes) Timed() bool { return (*service.QuorumServes)(c).Timed() }
