package virtual

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/damage"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/simulation/faults"
)

// abilities has the optional functions that the cluster of package simulator has. They are never called.
var abilities = faults.Cluster{
	Shape:     func([]faultspec.ShapedPair) {},
	Reset:     func([]faultspec.Pair) {},
	Garbles:   true,
	Rate:      func(string, float64) {},
	Wall:      func(string, faultspec.ClockShift) {},
	Disk:      func(string, []faultspec.Rule) {},
	Affected:  func(string, faultspec.Rule) bool { return false },
	Cores:     func(string, float64) {},
	Damage:    func(string, damage.Request) (damage.Reply, error) { return damage.Reply{}, nil },
	Hold:      func([]faultspec.Pair, []string) {},
	Readdress: func(string) {},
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
		switch {
		case isProcedure(about):
			return own.Support(about, params).Works && (s.Data != "" || !about.Effect.Rejoins && !about.IsEmergency())
		case name == "readdress" && !s.Can.PeersByName:
			return false
		case !canStop && (name == "term" || params.Is("signal", "term")):
			return false
		case s.Data == "" && name != "power-failure" && faults.NeedsData(name, params):
			return false // a power failure affects the whole directory of the node then
		}
		return abilities.Supports(name, params)
	}
}
