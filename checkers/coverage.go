package checkers

import "github.com/capsize-raft/capsize/checkers/internal/coverage"

// Demand is a requirement on the faults of a run: how often they must take effect, for how long, and with how many
// operations in flight.
type Demand = coverage.Demand

// Coverage checks that a run met its demands. A run that did not is unknown.
type Coverage = coverage.Coverage

// Integrity reports the damaged files of a run. It is never invalid: what is missing may hide a violation, but does not
// prove one.
type Integrity = coverage.Integrity

// Faults checks that every planned fault took effect and was healed, with evidence of both. Otherwise the run is
// unknown, since it tested less than planned. The history must agree with that evidence: a node that answers a request
// while it is supposed to be down or paused has escaped its fault.
//
// The steps of a random schedule can conflict: no step can pause a node that another has killed. Such a step is
// skipped. The run is unknown only if an entry of --nemesis had no effect at all, or if more than half of the steps
// that began were skipped.
type Faults = coverage.Faults
