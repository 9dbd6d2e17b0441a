package checkers

import (
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// Premise is what a checker assumes when it concludes that a lease has not ended.
type Premise string

const (
	// SteadyClocks is the premise for a lease of a known length, which the nodes measure by their clocks.
	SteadyClocks Premise = "steady-clocks"
	// NoFaultYet is the premise for a lease or a session of which nothing is known.
	NoFaultYet Premise = "no-fault-yet"
)

// endedLease covers a finding if a fault in the history breaks its premise.
func (x *excuser) endedLease(f *Finding) string {
	for _, fault := range x.faults {
		changesClock := strings.HasSuffix(fault.Fault.Name, "clock") && fault.Last(histories.Healed).Time >= f.From
		breaksPremise := f.Assumes == NoFaultYet || f.Assumes == SteadyClocks && changesClock
		if breaksPremise && fault.Events[0].Time <= f.To {
			return "the fault " + fault.Fault.Name + " may have ended the first lease"
		}
	}
	return ""
}
