package schedule

import (
	"errors"
	"time"
)

// EmergencyGroup is the group of the faults that restore or rebuild the cluster. Such a step runs alone: it waits until
// the active steps are healed, and postpones all later ones until it is healed itself.
const EmergencyGroup = "emergency"

// AloneLimit is how long an emergency waits for the active steps.
const AloneLimit = 30 * time.Second

// ErrNotAlone is the reason why an emergency does not begin.
var ErrNotAlone = errors.New("it runs alone, but other faults were active")

// IsEmergency reports whether the fault is of [EmergencyGroup].
func (a About) IsEmergency() bool { return a.Group == EmergencyGroup }

// IsEmergency reports whether the step's fault is of [EmergencyGroup].
func (s Step) IsEmergency() bool { return s.About().IsEmergency() }
