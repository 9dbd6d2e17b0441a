package virtual

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/simulation/faults"
)

// abilities are those of the cluster of package simulator.
var abilities = faultspec.Simulated{
	ResetsConnections: true, ShapesPackets: true, GarblesPackets: true, HoldsMessages: true, ChangesAddresses: true,
	ChangesClockRate: true, ShiftsWallClock: true, LimitsCores: true,
	FailsDisks: true, ReportsDiskRules: true, DamagesFiles: true,
}

// Simulates reports whether a fault exists in virtual time, for a system that has what it needs.
func Simulates(fault schedule.Fault, params schedule.Params) bool {
	return isProcedure(fault.About()) || abilities.Supports(fault.About().Name, params)
}

// isProcedure reports whether package simulator performs a fault with requests to the system.
func isProcedure(about schedule.About) bool {
	return about.ChangesMembers() || about.IsEmergency() || slices.Contains(about.Abilities(), schedule.Maintenance) ||
		about.Name == phases.CustomFault
}

// FaultsOf returns the function that reports whether a system has a fault in virtual time.
func FaultsOf(s *System) func(schedule.Fault, schedule.Params) bool {
	canStop := len(s.Stop) == 0 || s.HasPackage(s.Stop)
	own := schedule.Survey{"": phases.Abilities(s.Adapter.Name(), &s.Can)}
	return func(fault schedule.Fault, params schedule.Params) bool {
		about := fault.About()
		name := about.Name
		replacesData := about.Effect.Rejoins || about.IsEmergency()
		stopsProcess := name == "term" || params.Is("signal", "term")
		switch {
		case isProcedure(about) && replacesData && s.Data == "":
			return false
		case isProcedure(about):
			return own.Support(about, params).Works
		case name == "readdress" && !s.Can.PeersByName:
			return false
		case stopsProcess && !canStop:
			return false
		case s.Data == "" && name != "power-failure" && faults.NeedsData(name, params):
			return false // a power failure affects the whole directory of the node then
		}
		return abilities.Supports(name, params)
	}
}
