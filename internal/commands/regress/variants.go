package regress

// This file runs the test of an earlier failure again. After any edit of the system its seed gives another
// history, which can miss the bug, so a test that passes is followed by [Variants].

import (
	"cmp"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

const (
	// MinTime is the least time for the variants of one test, because an interrupted variant has no result.
	MinTime = 15 * time.Second
	// MaxTime is the most, unless the user sets another.
	MaxTime = 3 * time.Minute
)

// Variants limits the variants of a test that no longer fails. They are counted, so that a slow machine finds the same
// bugs unless their time ends first.
type Variants struct {
	Count  int
	Budget time.Duration
}

// VariantsOf returns the limits for a plan that may take about some time. A real run gets few variants, because it has
// never depended on one history, and takes a hundred times as long.
func VariantsOf(plan *harness.Plan, share time.Duration) Variants {
	budget := min(max(share, MinTime), MaxTime).Round(time.Second)
	if plan.Cluster == plans.Virtual {
		return Variants{recurrence.MaxPasses, budget}
	}
	const longestVariant = 4 // in time limits of the plan; an interrupted variant may be undecided
	return Variants{recurrence.MinPasses, max(budget, min(MinTime+longestVariant*plan.TimeLimit, MaxTime))}
}

// Shortfall returns a remark if the time of a search has ended before its variants.
func (v Variants) Shortfall(search *results.Exploration) string {
	if search.Tests >= v.Count || search.Spent < v.Budget || len(search.Failures) > 0 {
		return ""
	}
	return fmt.Sprintf("; %s were too short for all %d", v.Budget, v.Count)
}

// TallyOf returns the tally of a search of variants that look for a failure. It leaves out the undecided ones, because
// it was not the user who chose their times.
func TallyOf(search *results.Exploration, f recurrence.Failure) tally.Tally {
	decided := *search
	decided.Tests = search.Decided + search.Failed
	counted := tally.Of(&decided)
	if reason := f.WhyHidden(search.LostChecks, search.Known); reason != "" {
		counted.Obstruct(harness.StatusUnknown, words.Capitalized(reason))
	}
	if search.Decided == 0 {
		counted.Obstruct(harness.StatusUnknown, "None of its variants was decided")
	}
	return counted
}

// Passes returns how many variants of a search have certainly passed, and why they show nothing, if so. The search has
// only totals, so a test with a known finding never counts.
func Passes(search *results.Exploration, f recurrence.Failure) (passes int, doubt string) {
	counted := tally.Of(search)
	passes = counted.Count(tally.Passed) - search.KnownTests
	if !f.HadFaults {
		passes += search.Calm
	}
	if search.Failed > 0 {
		doubt = "the harness failed in " + words.Plural(search.Failed, "variant")
	}
	return max(passes, 0), cmp.Or(f.WhyHidden(search.LostChecks, search.Known), doubt, search.Obstacle.Reason)
}
