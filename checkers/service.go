package checkers

import (
	"github.com/capsize-raft/capsize/checkers/internal/service"
	"github.com/capsize-raft/capsize/histories"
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
type Liveness = service.Liveness

// Probes returns the checkers for the [histories.Probed] events of a history, such as "writes-after-healing",
// "membership" and "progress", each only if it has any. If the history has a demand that this build does not know, a
// further checker names it, and is unknown.
func Probes(events []histories.Event) []Checker { return service.Probes(events) }

// EmergencyProbes is like [Probes] for the checker "restore-and-rebuild".
func EmergencyProbes(events []histories.Event) []Checker { return service.EmergencyProbes(events) }

// QuorumServes checks that the cluster serves while faults last: wherever they leave a connected quorum of running
// nodes, an operation must succeed within Bound. Bound begins anew with each fault that may cost another election.
//
// The result is invalid only for operations that were sent after Bound, when none had succeeded since its beginning,
// and all nodes had been asked. A success on any node counts, since a client may have tried several. Once an update has
// succeeded, the same is demanded of the updates alone, because a cluster that commits nothing can still answer reads.
type QuorumServes = service.QuorumServes
