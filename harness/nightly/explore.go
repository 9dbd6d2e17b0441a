package nightly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// minExplore is the least budget of a search, whose calibration alone takes several seconds.
	minExplore = 10 * time.Second
	// minFirstSearch is the least budget of the first of two searches, below which most of it would be calibration.
	minFirstSearch = 30 * time.Second
	// maxShrink bounds the time in which a search shrinks its failures.
	maxShrink = 5 * time.Minute
)

// searchKeys are the keys that no search of a night varies.
var searchKeys = []*plankey.Key{
	plankey.Name, plankey.Seed, plankey.Runs, plankey.System, plankey.SystemVersion, plankey.SystemFile, plankey.Cluster,
}

// fixedKeys returns the keys of the plan that an entry with explore sets, so that its search does not vary them.
func (m *Matrix) fixedKeys(e *entry) []string {
	set := plankey.SetOf(func(key string) bool { return hasKey(&m.Plan, key) || hasKey(&e.Plan, key) })
	set[plankey.Workload] = set[plankey.Workload] || len(e.Workloads) > 0
	set[plankey.Nemesis] = set[plankey.Nemesis] || len(e.Faults) > 0
	return keysOfSearch(set)
}

// keysOfSearch returns the keys that a search does not vary, given those that the user has set.
func keysOfSearch(set plankey.Set) []string {
	fixed := set.With(searchKeys...)
	// The budget is the only time limit: a test of the usual length would take most of it.
	fixed[plankey.TimeLimit] = false
	return lists.Filter(plankey.Names(plankey.All...), fixed.HasNamed)
}

// explore runs a test that is a search. others has the failures that the repetitions of earlier ones have shown.
//
// A search that has a share of the night, until end, stops halfway, so that the commits of its new failures can be
// found within that share. A second search gets the time that this leaves.
func (k *tracker) explore(ctx context.Context, others []*reports.NightFailure, end time.Time) result {
	budget := k.test.Plan.TimeLimit
	if k.test.fillsNight {
		budget = max(time.Until(end)/2, min(time.Until(end), minFirstSearch), minExplore)
	}
	first, err := k.searchFor(ctx, budget, k.test.Plan.Seed)
	if err != nil {
		k.add(ctx, others, time.Time{})
		return resultOfError(ctx, err)
	}
	if !k.test.fillsNight {
		end = k.job.endOfShare()
	}
	k.examine(ctx, slices.Concat(lists.Map(first.Failures, failureOfSearch), others), end)
	searches := []*reports.Exploration{first}
	if left := time.Until(end); k.test.fillsNight && left >= minExplore && ctx.Err() == nil {
		second, err := k.searchFor(ctx, left, k.test.Plan.Seed+1)
		if err != nil {
			// A violation of the first search counts in spite of this.
			second = &reports.Exploration{Obstacle: reports.Obstacle{Status: int(harness.StatusFailed), Reason: err.Error()}}
		}
		searches = append(searches, second)
		k.examine(ctx, lists.Map(second.Failures, failureOfSearch), time.Now().Add(k.test.Plan.TimeLimit/overtimeShare))
	}
	r := k.resultOfSearches(searches)
	if ctx.Err() != nil && r.outcome != reports.Invalid && r.outcome != reports.Foreseen {
		return result{why: "interrupted"}
	}
	return r
}

// The new failures of a second search get one part in overtimeShare of the search's time, beyond the budget.
const overtimeShare = 4

// searchFor runs a search that continues where the last one of the test has stopped.
func (k *tracker) searchFor(ctx context.Context, budget time.Duration, seed uint64) (*reports.Exploration, error) {
	k.say("searching for %s", budget.Round(time.Second))
	var after reports.Rotation
	if k.record.Rotation != nil {
		after = *k.record.Rotation
	}
	after.Reported = k.seenSymptoms()
	order := searchOrder{
		plan: k.test.Plan, fixed: k.test.fixed, budget: budget, shrink: min(budget/4, maxShrink), after: &after,
	}
	order.plan.Seed = seed
	found, err := k.job.search(ctx, order)
	if err == nil && found.Rotation != nil {
		k.record.Rotation = found.Rotation
	}
	return found, err
}

// examine adds failures that the night has found, and looks for their commits, until end.
func (k *tracker) examine(ctx context.Context, found []*reports.NightFailure, end time.Time) {
	const sampleShare = 2 // The variants get at most half of the time, and the commits the rest.
	k.add(ctx, found, shareOf(end, sampleShare))
	k.trace(ctx, end)
	k.joinRelatives()
}

// resultOfError returns the result of a search that has returned no verdict.
func resultOfError(ctx context.Context, err error) result {
	if ctx.Err() != nil {
		return result{why: "interrupted"}
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == int(harness.StatusUnknown) {
		// The search has refused to start, because a fault of the entry cannot happen.
		return result{outcome: reports.Unknown, why: err.Error()}
	}
	return result{outcome: reports.Failed, why: err.Error()}
}

// resultOfSearches returns the result of a test from its searches. The first one with a failure is its main one.
func (k *tracker) resultOfSearches(searches []*reports.Exploration) (r result) {
	var all tally.Tally
	for _, found := range searches {
		all.Merge(tally.Of(found))
	}
	main := searches[max(0, slices.IndexFunc(searches, func(e *reports.Exploration) bool { return len(e.Failures) > 0 }))]
	r.outcome, r.why = reports.Outcome(main.Verdict), main.Headline
	if len(searches) > 1 {
		verdict := all.Verdict()
		r.outcome, r.why = reports.Outcome(verdict.Status.String()), verdict.Reason
	}
	r.tested = describeTested(searches) + describeAccepted(searches)
	for _, found := range searches {
		dir := rundir.SearchesName + "/" + filepath.Base(found.Dir)
		if found == main {
			r.search = dir
		} else if found.Dir != "" {
			r.otherSearch = dir
		}
	}
	if r.run = loadRun(harness.Directory(main.Latest)); r.run != nil {
		if len(main.Failures) == 0 {
			r.run.Headline, r.run.Title = r.why, ""
			r.run.Faults = main.Coverage.Faults
		} else if r.run.Verdict != main.Verdict { // a cluster that does not start is a violation only for a search
			r.run.Headline, r.run.Title = main.Failures[0].Headline, main.Failures[0].Title
		}
		r.run.Verdict = string(r.outcome)
		r.run.HasKnown = slices.ContainsFunc(searches, func(e *reports.Exploration) bool { return e.KnownTests > 0 })
	}
	switch {
	case r.run == nil:
	case k.test.Expect != reports.ExpectValid && r.outcome == reports.Invalid:
		r.outcome = reports.Foreseen
	case k.test.Expect == reports.ExpectInvalid && r.outcome != reports.Failed:
		r.outcome = reports.Missed
	}
	return r
}

// describeTested says how much some searches of one system have tested together.
func describeTested(searches []*reports.Exploration) string {
	var tests, faults int
	var stages, diskErrors reports.Stages
	isRuleTried := make(map[string]bool)
	for _, e := range searches {
		tests += e.Tests
		faults += e.Coverage.FaultCount()
		stages = stages.Merge(e.Stages)
		diskErrors = diskErrors.Merge(e.DiskErrors)
		for _, rule := range e.Rules {
			if rule.Result != reports.RuleNotApplicable {
				isRuleTried[rule.Name] = isRuleTried[rule.Name] || !rule.NotTried
			}
		}
	}
	var tried []string
	addShare := func(noun string, isTried []bool) {
		if len(isTried) > 0 {
			count := len(lists.Filter(isTried, func(is bool) bool { return is }))
			tried = append(tried, fmt.Sprintf("%d of %s", count, reports.Plural(len(isTried), noun)))
		}
	}
	triedOf := func(table reports.Stages) []bool {
		applicable := lists.Filter(table, func(c reports.Interruption) bool { return c.Tests > 0 || c.Why == "" })
		return lists.Map(applicable, func(c reports.Interruption) bool { return c.Tests > 0 })
	}
	addShare("rule", slices.Collect(maps.Values(isRuleTried)))
	addShare("stage", triedOf(stages))
	addShare("disk error", triedOf(diskErrors))
	text := reports.Plural(tests, "test") + " with " + reports.Plural(faults, "fault")
	if len(tried) > 0 {
		text += ", which tried " + lists.And(tried)
	}
	return text
}

// describeAccepted returns a clause that says which known findings the searches have met, and in how many tests. It is
// empty if they have met none.
func describeAccepted(searches []*reports.Exploration) string {
	testsByEntry := make(map[string]int)
	for _, e := range searches {
		for _, met := range known.Occurred(e.Known) {
			testsByEntry[cmp.Or(met.Name, entryOf(met))] += met.Count
		}
	}
	if len(testsByEntry) == 0 {
		return ""
	}
	return "; known findings: " + lists.Join(slices.Sorted(maps.Keys(testsByEntry)), ", ", func(entry string) string {
		return entry + " in " + reports.Plural(testsByEntry[entry], "test")
	})
}
