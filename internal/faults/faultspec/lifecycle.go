package faultspec

// The names of these faults are defined here because several layers refer to them.
const (
	LateStart = "late-start"
	DNS       = "dns"
)

// The faults above need these abilities.
const (
	// LateStarts means that a simulation lets the run start its nodes, so the run can start one of them late.
	LateStarts = "late starts"
	// HiddenNames means that the nodes find each other by names, which the cluster can make unresolvable.
	HiddenNames = "hidden names"
)

// Rejoin names a parameter of the steps that remove the data of a node. Its value is RejoinRequired if the system
// promises to take the empty node back.
const Rejoin, RejoinRequired = "rejoin", "required"

// MustRejoin reports whether the parameters of a step require the node to rejoin after it has lost its data.
func MustRejoin(params map[string]string) bool { return params[Rejoin] == RejoinRequired }

// Restart names a parameter of the steps that let a disk fail. With RestartExited, healing restarts only a process that
// has exited, and with RestartAlways it restarts every process that has met an error.
const Restart, RestartExited, RestartAlways = "restart", "exited", "always"
