package schedule

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// This file keeps the later steps of a schedule from changing the history before them. Shrinking relies on that.

// Preparations returns the abilities for which a node must be prepared before its first start.
func Preparations() []string { return []string{faultspec.Clocks, faultspec.Disks, Restores} }

// Unprepared is the entry of [Schedule].Prepared that stands for no ability.
const Unprepared = "none"

func (s Schedule) validatePrepared() *Error {
	allowed := append(Preparations(), Unprepared)
	for _, ability := range s.Prepared {
		if !slices.Contains(allowed, ability) {
			return &Error{Key: "prepared", Value: ability, Allowed: oneOf(allowed)}
		}
	}
	return nil
}

// Feed reveals the steps that follow those of a schedule, each when its time has come. Under the supervisor even the
// memory that a step takes would change the order of the threads.
type Feed struct {
	// Next returns [Step].At of the next step, and false if there is none.
	Next func() (at time.Duration, more bool)
	// Take returns the next step, which must exist.
	Take func() Step
}
