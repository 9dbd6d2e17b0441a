package schedule

import (
	"context"
	"time"
)

// Procedure performs a fault that consists of requests to the system under test and of restarts of its nodes. It needs
// no agent, so real runs and virtual time use the same one. Its functions block, and return their evidence.
type Procedure struct {
	// Inject makes the fault active. After an error it may be active in part, and Heal undoes that.
	Inject func(context.Context, Planned) ([]string, error)
	// Sustain acts while the fault is active, until the context ends. It may be nil.
	Sustain func(context.Context, Planned) ([]string, error)
	// Heal undoes what Inject did. It can be called again after an error.
	Heal func(context.Context, Planned) ([]string, error)
	// Limit is how long Inject or Heal may take, if that is more than for a change of the members.
	Limit time.Duration
}
