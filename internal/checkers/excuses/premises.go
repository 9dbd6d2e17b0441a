package excuses

import (
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// endedLease covers a second holder of a lock while a fault changes a clock by which the stated lease is measured.
//
// A new leader that forgets the lock also grants it twice. So no other fault is covered, nor a grant after the clock
// was healed, nor a lock without a lease.
func (x *Excuser) endedLease(f *checkers.Finding) string {
	for _, fault := range x.faults {
		changesClock := strings.HasSuffix(fault.Fault.Name, "clock") && fault.Last(histories.Healed).Time >= f.From
		if f.Assumes == checkers.SteadyClocks && changesClock && fault.Events[0].Time <= f.To {
			return "the fault " + fault.Fault.Name + " may have ended the first lease"
		}
	}
	return ""
}

// possibleLeaseEnd covers a second holder of a lock after any fault, if the user has not said how long a lock is held.
//
// The fault may have ended a session, but a new leader that forgets the lock looks the same, so this is only a guess.
func (x *Excuser) possibleLeaseEnd(f *checkers.Finding) string {
	for _, fault := range x.faults {
		if f.Assumes == checkers.NoFaultYet && fault.Events[0].Time <= f.To {
			return "the fault " + fault.Fault.Name + " may have ended the first lease"
		}
	}
	return ""
}
