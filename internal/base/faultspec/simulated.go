package faultspec

// Simulated is the set of optional things that a cluster in virtual time can do. Every such cluster can cut links,
// and pause, kill and start processes.
type Simulated struct {
	ResetsConnections bool
	ShapesPackets     bool
	GarblesPackets    bool
	HoldsMessages     bool
	ChangesAddresses  bool
	ChangesClockRate  bool // of the clock for timeouts
	ShiftsWallClock   bool
	LimitsCores       bool
	FailsDisks        bool
	ReportsDiskRules  bool // it tells whether a rule of a disk has affected an operation
	DamagesFiles      bool
	Transfers         bool
}

// Supports reports whether the cluster has a fault with these parameters. It does not know the faults that are
// requests to the system, such as membership changes.
func (s Simulated) Supports(fault string, params map[string]string) bool {
	switch fault {
	case "partition":
		return s.ResetsConnections || params["connections"] != "reset"
	case "pause", "kill", "term", "power-failure", "crash-loop", "rolling-restart":
		return true
	case "packet":
		return s.supportsPackets(params["kind"])
	case "clock":
		return s.supportsClock(params["clock"], params["kind"])
	case "disk":
		return s.FailsDisks
	case "kill-at":
		return s.FailsDisks && s.ReportsDiskRules
	case "cpu":
		return s.LimitsCores
	case "file", "amnesia":
		return s.DamagesFiles
	case "hold":
		return s.HoldsMessages
	case "readdress":
		if params["volume"] == "lost" {
			return s.ChangesAddresses && s.DamagesFiles
		}
		return s.ChangesAddresses
	case "transfer":
		return s.Transfers
	}
	return false
}

func (s Simulated) supportsPackets(kind string) bool {
	switch kind {
	case "reset":
		return false
	case "garble":
		return s.ShapesPackets && s.GarblesPackets
	}
	return s.ShapesPackets
}

func (s Simulated) supportsClock(clock, kind string) bool {
	changesRate := kind == "rate" || kind == "freeze"
	if clock == "realtime" {
		return s.ShiftsWallClock && (changesRate || kind == "jump")
	}
	return s.ChangesClockRate && changesRate
}
