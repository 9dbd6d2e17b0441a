package faultspec

// The names of faults that several layers refer to.
const (
	LateStart = "late-start"
	DNS       = "dns"
)

// The abilities that these faults need.
const (
	LateStarts  = "late starts"  // the phases start the nodes of a simulation
	HiddenNames = "hidden names" // the nodes find each other by names, which the cluster can make unresolvable
)

// Rejoin is the parameter of a step that removes the data of a node. It is RejoinRequired if the system promises to
// take the node back.
const Rejoin, RejoinRequired = "rejoin", "required"

// MustRejoin reports whether the parameters of a step have that promise.
func MustRejoin(params map[string]string) bool { return params[Rejoin] == RejoinRequired }
