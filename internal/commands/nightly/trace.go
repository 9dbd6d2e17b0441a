package nightly

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// This file finds the commits that have introduced the failures of a night.

// A bisection must test several commits. So several failures share the time only if each gets usefulTraceTime, and a
// failure that would get less than minTraceTime waits for the next night.
const (
	minTraceTime    = 20 * time.Second
	usefulTraceTime = 2 * time.Minute
	// maxBuildTime is how long the builds of a bisection may take before they count towards the budget.
	maxBuildTime = 5 * time.Minute
)

// maxBisections is the number of nights that bisect a failure, if each leaves a range of commits.
const maxBisections = 5

// untraced returns the failures that this night has seen, and whose commits it has yet to look for.
func (k *tracker) untraced() []*results.NightFailure {
	return lists.Filter(k.record.Failures, func(f *results.NightFailure) bool {
		return f.Good != "" && f.Run != nil && f.WasSeen() && !k.about(f).isBisected
	})
}

// trace bisects some failures until end. New ones come first.
func (k *tracker) trace(ctx context.Context, waiting []*results.NightFailure, end time.Time) {
	slices.SortStableFunc(waiting, func(a, b *results.NightFailure) int { return a.Bisections - b.Bisections })
	for i, f := range waiting {
		// A failure that has had a bisection gets only what the others leave.
		peers := lists.Filter(waiting[i:], func(other *results.NightFailure) bool { return other.Bisections == f.Bisections })
		left := time.Until(end)
		k.traceOne(ctx, f, time.Now().Add(max(left/time.Duration(len(peers)), min(left, usefulTraceTime))))
		k.save()
	}
	k.writeTickets()
}

// traceOne looks for the commit of a failure until end. It goes further back as long as the good commit fails too.
func (k *tracker) traceOne(ctx context.Context, f *results.NightFailure, end time.Time) {
	for f.Good != "" && !k.about(f).isBisected && ctx.Err() == nil {
		switch {
		case k.record.Commit == "":
			f.Origin = "Git does not know the source of this night"
			return
		case f.Good == k.record.LastCommit && f.Good == k.record.Commit && k.record.Modified:
			f.Origin = "the last night tested the same commit, but this one has uncommitted changes"
			f.Good = ""
		case f.Good == k.record.Commit:
			k.goBack(ctx, f, fmt.Sprintf("commit %.12s has the bug", f.Good))
		case time.Until(end) < minTraceTime:
			f.Origin = fmt.Sprintf("no time was left to bisect %.12s..%.12s, so the next night that sees it does that",
				f.Good, cmp.Or(f.Bad, k.record.Commit))
			return
		default:
			result, err := k.bisect(ctx, f, end)
			k.applyBisection(ctx, f, result, err)
		}
	}
}

// bisect runs the next bisection of a failure, which continues the earlier ones if they have asked the same question.
func (k *tracker) bisect(ctx context.Context, f *results.NightFailure, end time.Time) (*bisect.Result, error) {
	if question := k.checksumOfQuestion(f); question != f.VariantsOf || len(f.Traced) == 0 {
		// The commits after f.Bad have failed another test, or in another way, so they are suspects again.
		f.Bad = ""
		f.Variants = nil
		f.VariantsOf = question
		f.Traced = []results.Symptom{f.Shown()}
	}
	return k.runBisection(ctx, f, f.Good, cmp.Or(f.Bad, k.record.Commit), end,
		bisect.Background{Followed: recurrence.Identity(f.Traced[0]), Variants: f.Variants})
}

// runBisection bisects the commits between good and bad with a run of the failure. It takes the test that fails most
// often only if that has failed in the way that is followed, because it may belong to another bug.
func (k *tracker) runBisection(
	ctx context.Context, f *results.NightFailure, good, bad string, end time.Time, background bisect.Background,
) (*bisect.Result, error) {
	budget := time.Until(end).Round(time.Second)
	k.say("bisecting since %.12s for up to %s: %s", good, budget, f.Title)
	defer k.remind("bisecting: " + f.Title)()
	run := k.job.directoryOf(f.Run)
	if frequent := k.frequentRun(f); background.Followed.MayShareBug(recurrence.Identity(frequent.symptom)) {
		run = k.job.directoryOf(frequent.run)
	}
	background.Symptoms = wanted(f).Symptoms
	if err := background.Save(run); err != nil {
		return nil, err
	}
	return k.job.runBisection(ctx, call{checker: k.job.Checker, plan: k.test.Plan, say: k.relay}, bisect.Options{
		Run: run, Good: good, Bad: bad, Budget: budget, BuildTime: maxBuildTime,
	})
}

// checksumOfQuestion identifies what a bisection of the failure asks about each commit. That a commit has passed one
// test says little about another, so only the variants of the same question add up.
func (k *tracker) checksumOfQuestion(f *results.NightFailure) string {
	systemFile, _ := files.Checksum(k.test.Plan.SystemFile) // A built-in system has none.
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, f.Test.Plan, f.Test.Schedule, f.Symptoms, systemFile)))
}

// applyBisection records the answer of a bisection, or its error.
func (k *tracker) applyBisection(ctx context.Context, f *results.NightFailure, result *bisect.Result, err error) {
	if ctx.Err() != nil {
		return // the next night bisects it
	}
	if err == nil {
		f.Variants = result.Variants
		f.Traced = []results.Symptom{result.Followed}
	}
	if err == nil && result.Outcome == bisect.NotReproduced {
		// The next night tries the way in which its own run fails.
		f.Traced = nil
	}
	if err == nil && result.Outcome == bisect.Older {
		k.goBack(ctx, f, mask.Lines(result.String()))
		return
	}
	k.about(f).isBisected = true
	f.Bisections++
	switch {
	case err != nil:
		f.Origin = fmt.Sprintf("the commits since %.12s could not be bisected: %s", f.Good,
			text.Short(mask.Lines(err.Error()), maxReason))
	case result.Outcome == bisect.Found && k.isOfFixedBug(ctx, result):
		f.Origin = "no commit is named, because its test fails since the commit of an earlier failure that is gone; " +
			"the fix of that failure is incomplete, or a new bug has taken its place"
		if f.IsFresh() {
			f.State = results.FailureFirstSeen
		}
	case result.Outcome == bisect.Found:
		f.Culprit = result.Commits[0].Hash
		f.Traced = append(f.Traced, result.Further...)
		f.Origin = mask.Lines(result.String())
		if k.isOldElsewhere(func(other *results.NightFailure) bool { return other.Culprit == f.Culprit }) {
			f.State = results.FailureRemains
		} else if f.State == results.FailureFirstSeen {
			f.State = results.FailureNew
		}
		k.say("introduced by %s", f.Origin)
	case f.Bisections < maxBisections:
		f.Origin = fmt.Sprintf("%s; the next night bisects again since %.12s", mask.Lines(result.String()), f.Good)
		if len(result.Commits) > 0 {
			f.Bad = result.Commits[0].Hash
		}
		return
	default:
		f.Origin = fmt.Sprintf("%s; to go on, give checker bisect --good %.12s more time", mask.Lines(result.String()),
			f.Good)
	}
	f.Good = ""
	f.Variants = nil
}

// goBack chooses an older good commit, because the present one has the failure too. evidence says how that is known.
func (k *tracker) goBack(ctx context.Context, f *results.NightFailure, evidence string) {
	repository := k.repository()
	// After a rebase, the bisection has tested the merge base in place of the good commit.
	base, _ := repository.Run(ctx, "merge-base", "--end-of-options", f.Good, cmp.Or(f.Bad, k.record.Commit))
	f.Bad = cmp.Or(base, f.Good)
	f.Good = olderCommit(ctx, repository, k.job.earlierCommits[k.record.Title()], f.Bad, f.SinceCommit)
	f.Origin = evidence
	if f.Good == "" {
		f.Origin += "; neither a night nor a release tag is older, so give checker bisect an older commit"
	}
	if !f.IsFresh() {
		return
	}
	if echo := k.about(f).echo; echo != nil {
		// Its variants have also shown an earlier failure, so it is a further symptom of that bug.
		k.about(f).relative = echo
	}
	if slices.ContainsFunc(k.record.Failures, isEarlier) {
		// Until it has a commit, it may be one of the bugs that the last night knew.
		f.State = results.FailureFirstSeen
	}
}

// olderCommit returns an ancestor of a failing commit from which to bisect, or "" if it knows none. That is the commit
// of one of the nights, of which the latest comes first, or else the last release before the commit found.
//
// The steps double instead of leading to the oldest commit at once, because a long history may have other bugs of the
// same kind, which were fixed long ago.
func olderCommit(ctx context.Context, repository workcopy.Git, nights []string, failing, found string) string {
	isOlder := func(commit string) bool { return commit != failing && isAncestor(ctx, repository, commit, failing) }
	if older := lists.Filter(nights, isOlder); len(older) > 0 {
		passed := len(nights) - len(older)
		return older[min(max(passed-1, 0), len(older)-1)]
	}
	for _, pattern := range []string{"v[0-9]*", "*"} {
		// A repository without such a tag, or a shallow clone, gives an error.
		if tag, err := repository.Run(ctx, "describe", "--tags", "--abbrev=0", "--match", pattern, "--", found); err == nil {
			if release, err := repository.Commit(ctx, tag); err == nil && isOlder(release) {
				return release
			}
			break
		}
	}
	return ""
}

// repository returns the repository of the system under test.
func (k *tracker) repository() workcopy.Git { return workcopy.Git{Dir: search.SourceOf(&k.test.Plan)} }

// isAncestor reports whether a commit is known to be a later one, or one of its ancestors.
func isAncestor(ctx context.Context, repository workcopy.Git, commit, later string) bool {
	_, err := repository.Run(ctx, "merge-base", "--is-ancestor", "--end-of-options", commit, later)
	return err == nil
}

// writeTickets adds the guilty commits to the reports of those runs of this night whose failures they explain.
func (k *tracker) writeTickets() {
	for _, f := range k.record.Failures {
		for _, seen := range []sighting{{f.Run, f.Shown()}, k.about(f).frequent} {
			if seen.run == nil || !f.WasSeen() || !f.Explains(f.Shown()) || !f.Explains(seen.symptom) {
				continue
			}
			if err := bisect.AddToReports(k.job.directoryOf(seen.run), f.OriginAt(k.record.Commit)); err != nil {
				k.say("the report of %s does not name its commit: %v", seen.run.Path, err)
			}
		}
	}
}

// traceStart looks for the commit of a run whose cluster did not start. That is a failure if the earlier code starts,
// and otherwise remains a problem of the harness or the machine. It returns what it has learnt in that case.
func (k *tracker) traceStart(ctx context.Context, dir harness.Directory, end time.Time) (remark string) {
	outcome, err := trial.LoadOutcome(dir)
	if err != nil || !k.isActive() || !outcome.NodeDidNotStart() || time.Until(end) < minTraceTime {
		return ""
	}
	f := failureOfSearch(results.Failure{
		Kind: recurrence.NoStart, Title: "The cluster does not start, or elects no leader", Report: dir.Report(),
		LikelyCause: mask.Lines(outcome.Judgement.Failures[0].Text),
	})
	if slices.ContainsFunc(k.record.Failures, f.Resembles) || f.Run == nil {
		return ""
	}
	k.begin(f)
	if k.record.LastCommit == "" && f.Good != "" {
		f.Good = olderCommit(ctx, k.repository(), nil, f.Good, f.Good)
	}
	// All tests of a system fail alike, so one of them bisects.
	if _, isTraced := k.job.tracedStarts.LoadOrStore(systemKey(k.test), true); isTraced || f.Good == "" {
		return ""
	}
	if f.Good == k.record.Commit {
		return "; the same commit has started in the last night"
	}
	result, err := k.bisect(ctx, f, end)
	switch {
	case err != nil || ctx.Err() != nil:
		return ""
	case result.Outcome == bisect.Older:
		return fmt.Sprintf("; the earlier commit %.12s does not start either", f.Good)
	case result.BadFailures < minStartTests || result.GoodPasses < minStartTests:
		return "; " + mask.Lines(result.String())
	}
	f.Failed = result.BadFailures
	f.Tried = result.BadFailures
	k.list(f)
	k.applyBisection(ctx, f, result, nil)
	k.writeTickets()
	return ""
}

// minStartTests is how often the earlier code must start, and the present code fail to, before that is a failure.
const minStartTests = 3

// bisectInProcess runs a bisection in a process of its own.
func bisectInProcess(ctx context.Context, c call, o bisect.Options) (*bisect.Result, error) {
	c.limit = 2*o.Budget + o.BuildTime + 2*endLimit(c.plan)
	return ask[bisect.Result](ctx, c, nil, "bisect", string(o.Run), "--good", o.Good, "--bad", o.Bad,
		"--budget", o.Budget.String(), "--build-time", o.BuildTime.String())
}
