package plans

import (
	"fmt"
	"maps"

	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// Given returns the keys that the user has set. A search keeps their values, and is free to choose the others. If
// [Plan.WithGiven] has not named them, they are the keys whose values differ from the defaults.
func (p Plan) Given() plankey.Set {
	if p.given != nil {
		return p.given.With()
	}
	changed := make(plankey.Set)
	usual := maps.Collect(plankey.Values(new(Default())))
	for key, value := range plankey.Values(&p) {
		// The values are compared as text, so that a nil list equals an empty one.
		changed[key] = fmt.Sprint(value) != fmt.Sprint(usual[key])
	}
	// The default workload depends on the other values of the plan.
	changed[plankey.Workload] = p.Workload != p.DefaultWorkload()
	return changed
}

// WithGiven returns the plan with these keys as those that the user has set, even if they have their default values.
func (p Plan) WithGiven(keys plankey.Set) Plan {
	p.given = keys.With()
	return p
}
