package schedule

import "github.com/capsize-raft/capsize/histories"

// Card is the former name of [StepTemplate].
//
// Deprecated: use [StepTemplate].
type Card = StepTemplate

// Beyond is the former name of [Assumption].
//
// Deprecated: use [Assumption].
type Beyond = Assumption

// Beyond is the former name of [Planned.Breaks].
//
// Deprecated: use [Planned.Breaks].
func (p Planned) Beyond() Assumption { return p.Breaks() }

// Breach is the former name of [BrokenAssumption].
//
// Deprecated: use [BrokenAssumption].
type Breach = BrokenAssumption

// Breaches is the former name of [BrokenAssumptions].
//
// Deprecated: use [BrokenAssumptions].
func Breaches(events []histories.Event) []BrokenAssumption { return BrokenAssumptions(events) }
