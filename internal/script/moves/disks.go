package moves

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// These faults act on the storage of a node.
var (
	StalledSync = Kind{
		fault: "disk", params: schedule.Params{"kind": "stall", "on": faultspec.OnFsync},
		begins: "an fsync of %s stalls", ends: FailedSync.ends,
	}
	StalledCreation = Kind{
		fault: "disk", params: schedule.Params{"kind": "stall", "on": faultspec.OnCreate},
		begins: "%s is held as it creates a file", ends: "%s can create its file",
	}
	// Wipe is what [Player.Wipe] needs.
	Wipe = Kind{
		fault: "amnesia", params: schedule.Params{faultspec.Rejoin: faultspec.RejoinRequired},
		begins: "%s starts again without its data",
	}
)

// FailedOperation returns the fault that lets a single operation of one kind fail. The first one has the number 1.
func FailedOperation(on string, number int) Kind {
	return Kind{
		fault: "disk", params: schedule.Params{"kind": "error", "on": on, "after": fmt.Sprint(number - 1), "count": "1"},
		begins: fmt.Sprintf("%s number %d of %%s fails", on, number),
	}
}

// Trap is a fault of a disk that waits for an operation which later moves cause.
type Trap struct {
	*Fault
	// expires is when the nemesis stops looking for that operation. If another fault is active then, it reports an
	// effect although no operation was affected.
	expires time.Duration
}

// SetTrap begins a fault of a node's disk, which waits for its operation for the time of some elections.
func (s *Player) SetTrap(kind Kind, node string, elections float64) Trap {
	const least, most = time.Second, 9 * time.Second // the fault allows no more
	patience := min(max(s.timeOf(elections), least), most).Round(time.Millisecond)
	expires := s.now() + patience
	f := s.begin(kind.With("patience", patience), []string{node})
	s.Wait(0.05) // for the disk to get the rule
	return Trap{f, expires}
}

// Affected observes that a trap has affected an operation.
func (s *Player) Affected(t Trap) Observation {
	if state := s.stateOf(t.Fault); !state.effective || state.since >= t.expires {
		return Hidden("the disk of %s saw no %s that the fault could affect", t.nodes[0], t.kind.params["on"])
	}
	return s.TookEffect(t.Fault)
}

// Wipe restarts a single node without its data. The other nodes for which it stands keep theirs, because a system
// promises to survive only one empty node.
func (s *Player) Wipe(node string) *Fault {
	f := s.beginOn(Wipe, []string{node})
	s.awaitEffect(f)
	s.cluster.Callers.Close(node)
	return f
}
