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
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

const (
	// minExplore is the least budget of a search, whose calibration alone takes several seconds.
	minExplore = 10 * time.Second
	// maxShrink bounds the time in which a failure is shrunk, and minShrink is the least that is of use.
	maxShrink, minShrink = 5 * time.Minute, 15 * time.Second
	// The failures that a search finds at its end get one part in overtimeShare of its time, beyond the budget.
	overtimeShare = 6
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
	return plankey.Names(lists.Filter(plankey.All, func(key *plankey.Key) bool { return fixed[key] })...)
}

// explore runs a test that is a search until end, and examines its failures until overtime at the latest.
//
// A search stops at each new failure, so that its commit is found at once, and the next search gets the rest of the
// time. The bisection of a rare failure would leave nothing, so it waits until the searches have had their share. By
// then they may also have found a better test for it.
func (k *tracker) explore(ctx context.Context, end, overtime time.Time) result {
	left := time.Until(end)
	rareTurn := end.Add(-max(left/2, min(2*usefulTraceTime, left*3/4)))
	k.examine(ctx, end, false)
	hasNewCommits := k.record.LastCommit != "" && k.record.LastCommit != k.record.Commit
	if hasNewCommits && k.isActive() {
		// The overtime of a short night would not suffice to bisect a failure that its search finds late.
		end = end.Add(-min(max(0, usefulTraceTime-overtime.Sub(end)), max(0, time.Until(end)/2)))
	}
	var searches []*results.Exploration
	for seed := k.test.Plan.Seed; ctx.Err() == nil && (searches == nil || time.Until(end) >= minExplore); seed++ {
		until := end
		if len(k.untraced()) > 0 && time.Now().Before(rareTurn) {
			until = rareTurn
		}
		noted := len(k.reported)
		found, err := k.searchFor(ctx, max(time.Until(until), minExplore), seed, searches)
		if err != nil && searches == nil {
			k.examine(ctx, overtime, true)
			return resultOfError(ctx, err)
		}
		searches = append(searches, found)
		// A search that has ended early for another reason than a failure would do so again.
		goesOn := len(k.reported) > noted || until != end && !time.Now().Before(until)
		k.examine(ctx, overtime, !goesOn || time.Until(rareTurn) < minExplore)
		if !goesOn || err != nil {
			break
		}
	}
	if searches == nil {
		return result{why: "interrupted"}
	}
	k.examine(ctx, overtime, true)
	r := k.resultOfSearches(searches)
	if searches[0].Decided == 0 {
		r.why += k.traceStart(ctx, harness.Directory(searches[0].Latest), overtime)
	}
	if ctx.Err() != nil && r.outcome != results.Invalid {
		return result{why: "interrupted"}
	}
	return r
}

// searchFor runs a search that continues where the last one of the test has stopped, and publishes what it finds at
// once. earlier has the searches of this night. If it cannot run, the result says so besides the error.
func (k *tracker) searchFor(
	ctx context.Context, budget time.Duration, seed uint64, earlier []*results.Exploration,
) (*results.Exploration, error) {
	k.say("searching for %s", budget.Round(time.Second))
	order := searchOrder{plan: k.test.Plan, fixed: k.test.fixed, budget: budget, after: k.rotation(), say: k.relay}
	order.plan.Seed = seed
	order.stops = k.isActive()
	if !order.stops {
		order.shrink = min(budget/4, maxShrink)
	}
	latest := new(results.Exploration)
	order.interim = func(e *results.Exploration) {
		latest = e
		k.describeSearches(append(slices.Clip(earlier), e))
		k.noteSearch(e)
		k.save()
	}
	found, err := k.job.search(ctx, order)
	if err != nil {
		found = latest // what it has said before its end still counts
		found.Verdict = harness.StatusFailed.String()
		found.Headline = mask.Lines(err.Error())
		found.Obstacle = results.Obstacle{Status: int(harness.StatusFailed), Reason: found.Headline}
		if !files.Exists(found.Dir) {
			found.Dir = ""
		}
	}
	k.record.Rotation = cmp.Or(found.Rotation, k.record.Rotation)
	order.interim(found)
	return found, err
}

// rotation returns what the next search continues from, with the failures at which it need not stop.
func (k *tracker) rotation() *results.Rotation {
	after := *cmp.Or(k.record.Rotation, new(results.Rotation))
	after.Reported = slices.Concat(k.symptoms((*results.NightFailure).WasSeen), k.reported)
	return &after
}

// examine measures the failures that the night has found, and looks for their commits, until end. Only then does it
// shrink them. Rare failures wait unless withRare is true.
func (k *tracker) examine(ctx context.Context, end time.Time, withRare bool) {
	const share = 4 // Each step but the bisections gets at most this part of the time that is left.
	if !k.isActive() {
		return
	}
	k.followAll(ctx, end)
	k.sampleAll(ctx, shareOf(end, share))
	k.followAll(ctx, end) // The variants may have shown further earlier failures.
	isDue := func(f *results.NightFailure) bool { return withRare || !isRare(f) }
	k.trace(ctx, lists.Filter(k.untraced(), isDue), end)
	if len(k.untraced()) > 0 && !withRare {
		return
	}
	k.joinRelatives()
	k.doubtRareOnes()
	if k.test.fixed != nil {
		for _, f := range lists.Filter(k.record.Failures, (*results.NightFailure).IsFresh) {
			k.explain(ctx, f, min(time.Until(end)/share, maxShrink))
		}
	}
	if time.Until(end) > share*regress.MinTime {
		k.retrySuspects(ctx, shareOf(end, share))
	}
	k.writeTickets()
	k.save()
}

// explain shrinks the run of a failure, looks for what its failed variants have in common, and compares it with the
// release. It replaces that run, but the failure keeps its test, because shrinking often makes a failure rarer.
func (k *tracker) explain(ctx context.Context, f *results.NightFailure, budget time.Duration) {
	isDone := k.about(f).isExplained || f.Run == nil || f.Symptoms[0].Kind == recurrence.NoStart
	if isDone || budget < minShrink || ctx.Err() != nil {
		return
	}
	k.about(f).isExplained = true
	test, err := saveTest(k.job.directoryOf(f.Run))
	if err != nil {
		return
	}
	defer k.during("shrinking for up to %s: %s", budget.Round(time.Second), f.Title)()
	// The comparison with the release comes last, and may use as much time again.
	ctx, cancel := context.WithTimeout(ctx, 2*budget)
	defer cancel()
	order := searchOrder{budget: budget / 4, shrink: budget * 3 / 4, variants: maxSample, stops: true}
	found, err := k.searchTest(ctx, test, order)
	if err != nil {
		k.say("the failure was not shrunk: %v", err)
		return
	}
	for _, failure := range found.Failures {
		smaller := failureOfSearch(failure)
		isSameKind := recurrence.Identity(f.Symptoms[0]).Matches(recurrence.Identity(smaller.Symptoms[0]))
		if smaller.Run != nil && isSameKind && f.Admits(smaller) {
			k.about(f).frequent = k.frequentRun(f)
			f.Run = smaller.Run
			f.Tonight = smaller.Shown()
			f.Title = smaller.Title
			f.LikelyCause = cmp.Or(smaller.LikelyCause, f.LikelyCause)
			f.LookAt = cmp.Or(smaller.LookAt, f.LookAt)
			f.Release = smaller.Release
		}
	}
}

// resultOfError returns the result of a search that has returned no verdict.
func resultOfError(ctx context.Context, err error) result {
	if ctx.Err() != nil {
		return result{why: "interrupted"}
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == int(harness.StatusUnknown) {
		// The search has refused to start, because a fault of the entry cannot happen.
		return result{outcome: results.Unknown, why: err.Error()}
	}
	return result{outcome: results.Failed, why: err.Error()}
}

// mainSearch returns the first search with a failure, or else the first one.
func mainSearch(searches []*results.Exploration) *results.Exploration {
	return searches[max(0, slices.IndexFunc(searches, func(e *results.Exploration) bool { return len(e.Failures) > 0 }))]
}

// describeSearches records what the searches of the test have said so far.
func (k *tracker) describeSearches(searches []*results.Exploration) {
	k.record.Tested = describeTested(searches) + describeAccepted(searches)
	k.record.Searches = nil
	k.record.OtherSearch = ""
	for _, found := range searches {
		summary := results.SearchSummary{Verdict: found.Verdict, Headline: found.Headline}
		if found.Dir != "" {
			summary = publish.SummaryOf(found)
			summary.Dir = rundir.SearchesName + "/" + filepath.Base(found.Dir)
		}
		if found == mainSearch(searches) {
			k.record.Search = summary.Dir
		} else {
			k.record.OtherSearch = cmp.Or(summary.Dir, k.record.OtherSearch)
		}
		k.record.Searches = append(k.record.Searches, summary)
	}
}

// resultOfSearches returns the result of a test from its searches.
func (k *tracker) resultOfSearches(searches []*results.Exploration) (r result) {
	var all tally.Tally
	for _, found := range searches {
		all.Merge(tally.Of(found))
	}
	main := mainSearch(searches)
	r.outcome, r.why = results.Outcome(main.Verdict), main.Headline
	if len(searches) > 1 {
		verdict := all.Verdict()
		r.outcome, r.why = results.Outcome(verdict.Status.String()), verdict.Reason
	}
	if r.run = loadRun(harness.Directory(main.Latest)); r.run != nil {
		if len(main.Failures) == 0 {
			r.run.Headline, r.run.Title = r.why, ""
			r.run.Faults = main.Coverage.Faults
		} else if r.run.Verdict != main.Verdict { // a cluster that does not start is a violation only for a search
			r.run.Headline, r.run.Title = main.Failures[0].Headline, main.Failures[0].Title
		}
		r.run.Verdict = string(r.outcome)
		r.run.HasKnown = slices.ContainsFunc(searches, func(e *results.Exploration) bool { return e.KnownTests > 0 })
	}
	return r
}

// describeTested says how much some searches of one system have tested together.
func describeTested(searches []*results.Exploration) string {
	var tests, decided, faults int
	var stages, diskErrors results.Stages
	isRuleTried := make(map[string]bool)
	for _, e := range searches {
		tests += e.Tests
		decided += e.Decided
		faults += e.Coverage.FaultCount()
		stages = stages.Merge(e.Stages)
		diskErrors = diskErrors.Merge(e.DiskErrors)
		for _, rule := range e.Rules {
			if rule.Result != results.RuleNotApplicable {
				isRuleTried[rule.Name] = isRuleTried[rule.Name] || !rule.NotTried
			}
		}
	}
	var tried []string
	addShare := func(noun string, isTried []bool) {
		if len(isTried) > 0 {
			count := len(lists.Filter(isTried, func(is bool) bool { return is }))
			tried = append(tried, fmt.Sprintf("%d of %s", count, words.Plural(len(isTried), noun)))
		}
	}
	triedOf := func(table results.Stages) []bool {
		applicable := lists.Filter(table, func(c results.Interruption) bool { return c.Tests > 0 || c.Why == "" })
		return lists.Map(applicable, func(c results.Interruption) bool { return c.Tests > 0 })
	}
	addShare("rule", slices.Collect(maps.Values(isRuleTried)))
	addShare("stage", triedOf(stages))
	addShare("disk error", triedOf(diskErrors))
	text := words.Plural(tests, "test") + " with " + words.Plural(faults, "fault")
	if len(tried) > 0 {
		text += ", which tried " + lists.And(tried)
	}
	return fmt.Sprintf("%s; %d decided", text, decided)
}

// describeAccepted returns a clause that says which known findings the searches have met, and in how many tests. It is
// empty if they have met none.
func describeAccepted(searches []*results.Exploration) string {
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
		return entry + " in " + words.Plural(testsByEntry[entry], "test")
	})
}
