package nightly

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// result is the result of a test, with all its runs. Its outcome does not depend on what is expected.
type result struct {
	outcome results.Outcome
	why     string
	run     *results.NightRun
	again   []results.NightRun
	failed  []results.NightRun
	// isSkipped is true if the test has not begun.
	isSkipped bool
}

// runTest repeats the earlier failures of the test with an index, runs the test, and examines its new failures.
func (j *job) runTest(ctx context.Context, index int) (r result) {
	started := time.Now()
	k := j.newTracker(index)
	t := k.test
	done := k.remind("building " + t.System)
	err := j.ready[systemKey(t)](ctx)
	done()
	if ctx.Err() != nil {
		return r.interrupted()
	} else if err != nil {
		return result{outcome: results.Failed, why: err.Error()}
	}
	defer k.save()
	if t.fillsNight {
		// A first build can take longer than a short night, so the builds do not count.
		built := time.Since(started)
		built = max(built, time.Duration(j.buildTime.Add(int64(built)))/time.Duration(j.record.Parallel))
		end := shareOf(j.deadline.Add(built), max(1, (len(j.tests)-index)/j.record.Parallel))
		overtime := end.Add(time.Until(end) / overtimeShare)
		const repeatShare = 2 // The earlier failures get at most half of the time.
		k.repeatEarlier(ctx, shareOf(end, repeatShare))
		r = k.explore(ctx, end, overtime)
	} else if t.fixed != nil {
		k.repeatEarlier(ctx, j.endOfShare())
		r = k.explore(ctx, time.Now().Add(t.Plan.TimeLimit), j.endOfShare().Add(t.Plan.TimeLimit))
	} else {
		k.repeatEarlier(ctx, j.endOfShare())
		r = k.runSingle(ctx)
	}
	if ctx.Err() == nil {
		k.conclude()
	}
	return k.withFailures(r)
}

// endOfShare returns the time until which a test of a matrix may repeat or examine its failures.
func (j *job) endOfShare() time.Time {
	const parts = 8 // of what is left of the budget
	return shareOf(j.deadline, parts)
}

// directoryOf returns the directory of a run that has one.
func (j *job) directoryOf(run *results.NightRun) harness.Directory {
	return harness.Directory(filepath.Join(j.Runs, filepath.FromSlash(run.Path)))
}

// runSingle runs a test that is no search, and examines its failure. That is published before its repetitions, which
// do not count towards its rate, because they have the seed that has failed.
func (k *tracker) runSingle(ctx context.Context) result {
	j := k.job
	r := j.runSingle(ctx, k.test)
	if r.outcome == results.Invalid && k.isActive() {
		// After an error the outcome of the test still counts.
		if f, err := failureOfRun(j.directoryOf(r.run)); err == nil && !k.isFollowedElsewhere(f) {
			k.note(f)
		}
	}
	if r.outcome == results.Invalid && k.test.Expect == results.ExpectValid && !k.record.Quarantined() {
		r.repeat(ctx, j, k.test)
	}
	k.examine(ctx, j.endOfShare(), true)
	if r.outcome == results.Failed && len(r.failed) > 0 && r.failed[0].Path != "" {
		r.why += k.traceStart(ctx, j.directoryOf(&r.failed[0]), j.endOfShare())
	}
	return r
}

// withFailures makes a result invalid if only a repetition has shown a failure in this night.
func (k *tracker) withFailures(r result) result {
	for _, f := range k.record.Failures {
		if r.outcome != results.Invalid && k.isActive() && f.WasSeen() {
			r.outcome, r.why, r.run = results.Invalid, f.Title, f.Run
		}
	}
	return r
}

// runSingle runs a test once, and again if the harness failed. A known bug is searched with one seed after the
// other.
func (j *job) runSingle(ctx context.Context, t Test) (r result) {
	started := time.Now()
	plan := t.Plan
	plan.Runs = j.Runs
	for {
		r.attempt(ctx, j, plan)
		if ctx.Err() != nil && !r.detected(t.By) {
			return r.interrupted()
		}
		if r.run == nil {
			r.outcome = results.Failed
			return r
		}
		plan.Seed++
		if t.Expect != results.ExpectInvalid || r.detected(t.By) || time.Since(started) > t.Within ||
			!j.fits(plan.TimeLimit) {
			break
		}
	}
	switch {
	case r.detected(nil) && !r.detected(t.By):
		r.outcome = results.Unknown // The violation is that of another bug.
	case r.run.Verdict == string(checkers.Valid) && !t.Plan.Faultless() && len(r.run.Faults) == 0:
		r.outcome = results.Calm
	default:
		r.outcome = results.Outcome(r.run.Verdict)
	}
	return r
}

// detected reports whether the last run was invalid. If by is not empty, one of these checkers must have found it.
func (r *result) detected(by []string) bool {
	return r.run != nil && r.run.Verdict == string(checkers.Invalid) &&
		(len(by) == 0 || slices.ContainsFunc(r.run.By, func(checker string) bool { return slices.Contains(by, checker) }))
}

// interrupted returns the result of an interrupted test, which has no outcome.
func (r *result) interrupted() result {
	return result{why: "interrupted", run: r.run, failed: r.failed}
}

// attempt runs a plan, and once more if the harness failed.
func (r *result) attempt(ctx context.Context, j *job, plan harness.Plan) {
	if r.run = j.foundViolation(&plan); r.run != nil {
		j.addAssertions(ctx, r.run)
		return
	}
	for range 2 {
		run := j.runPlan(ctx, plan)
		if run.Verdict != harness.StatusFailed.String() {
			r.run = &run
			return
		}
		r.failed = append(r.failed, run)
		if ctx.Err() != nil || !j.fits(plan.TimeLimit) {
			return
		}
	}
}

// foundViolation returns a run of the same plan that found a violation after its nightly run was killed. Another run
// could miss the violation. Runs with other verdicts are repeated, since they may be incomplete.
func (j *job) foundViolation(plan *harness.Plan) *results.NightRun {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, made := range j.record.Made {
		recorded := slices.ContainsFunc(j.record.Tests, func(t results.NightTest) bool {
			return t.Run != nil && t.Run.Path == made.Path
		})
		if !j.Resume || recorded || made.Name != plan.Name || made.Seed != plan.Seed ||
			made.Verdict != string(checkers.Invalid) {
			continue
		}
		if run, found := find(j.Runs, made); found {
			run.Under = nil
			return &run
		}
	}
	return nil
}

// runPlan performs a run. An error is a failure of the harness.
func (j *job) runPlan(ctx context.Context, plan harness.Plan) results.NightRun {
	started := time.Now()
	index := j.addRun(results.Made{Name: plan.Name, Seed: plan.Seed, Started: started})
	newID := func() string {
		id := rundir.NewID(started)
		j.updateRun(index, results.NightRun{ID: id})
		return id
	}
	run, err := j.Run(ctx, plan, newID)
	if err != nil {
		run.Digest = rundir.Digest{
			ID: run.ID, Name: plan.Name, Started: started, Ended: time.Now(), Seed: plan.Seed,
			Verdict: harness.StatusFailed.String(), Headline: err.Error(),
		}
	}
	j.updateRun(index, run)
	j.addAssertions(ctx, &run)
	run.Under = nil // large, and not shown
	return run
}

// repeat repeats a failed run with the same seed and schedule, to measure how often the failure is reproduced.
func (r *result) repeat(ctx context.Context, j *job, t Test) {
	plan := t.Plan
	plan.Runs, plan.Seed = j.Runs, r.run.Seed
	plan.Name += results.Again
	planned := j.directoryOf(r.run).Schedule()
	if files.Exists(planned) {
		plan.Schedule = planned
	}
	for range j.Matrix.Repeat {
		if ctx.Err() != nil || !j.fits(plan.TimeLimit) {
			return
		}
		run := j.runPlan(ctx, plan)
		if ctx.Err() != nil && run.Verdict != string(checkers.Invalid) {
			return
		}
		r.again = append(r.again, run)
	}
}
