package cli

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// Variants are counted, so that a slow machine finds the same bugs unless their time ends first. The rarest bugs of
// ci/compat fail about one variant in eighty. A real run has never repeated exactly, so its test does not depend on
// one history, and it takes a hundred times as long.
const (
	virtualVariants = 300
	realVariants    = 12

	minVariantsTime = 15 * time.Second // for one test
	maxVariantsTime = 3 * time.Minute
)

// variants limits the variants of a test that no longer fails.
type variants struct {
	count  int
	budget time.Duration
}

// variantsOf returns the limits for a plan that may take about some time.
func variantsOf(plan *harness.Plan, share time.Duration) variants {
	budget := min(max(share, minVariantsTime), maxVariantsTime).Round(time.Second)
	if plan.Cluster == virtual.Cluster {
		return variants{virtualVariants, budget}
	}
	const longestVariant = 4 // in time limits of the plan; an interrupted variant may be undecided
	return variants{realVariants, max(budget, min(minVariantsTime+longestVariant*plan.TimeLimit, maxVariantsTime))}
}

// shortfall returns a remark if the time of a search has ended before its variants.
func (v variants) shortfall(search *reports.Exploration) string {
	if search.Tests >= v.count || search.Spent < v.budget || len(search.Failures) > 0 {
		return ""
	}
	return fmt.Sprintf("; %s were too short for all %d", v.budget, v.count)
}

// tallyOfVariants leaves out the undecided variants of a search, because it was not the user who chose their times.
func tallyOfVariants(search *reports.Exploration) tally.Tally {
	decided := *search
	decided.Tests = search.Decided + search.Failed
	counted := tally.Of(&decided)
	if search.Decided == 0 {
		counted.Obstruct(harness.StatusUnknown, "None of its variants was decided")
	}
	return counted
}
