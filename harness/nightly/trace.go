package nightly

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/bisect"
	"github.com/capsize-raft/capsize/reports"
)

// This file finds the commits that have introduced the failures of a night.

// A bisection must build several commits. So several failures share the time only if each gets usefulTraceTime, and a
// failure that would get less than minTraceTime waits for the next night.
const (
	minTraceTime    = 20 * time.Second
	usefulTraceTime = 2 * time.Minute
)

// maxBisections is the number of nights that bisect a failure, if each leaves a range of commits.
const maxBisections = 3

// trace bisects the failures that this night has seen and that have a good commit, until end. New ones come first.
func (k *tracker) trace(ctx context.Context, end time.Time) {
	waiting := lists.Filter(k.record.Failures, func(f *reports.NightFailure) bool {
		return f.Good != "" && f.Run != nil && f.WasSeen() && !k.isBisected[f]
	})
	slices.SortStableFunc(waiting, func(a, b *reports.NightFailure) int { return a.Bisections - b.Bisections })
	for i, f := range waiting {
		left := time.Until(end)
		switch {
		case k.record.Commit == "":
			f.Origin = "Git does not know the source of this night"
		case f.Good == k.record.Commit && k.record.Modified:
			f.Origin = "the last night tested the same commit, but this one has uncommitted changes"
			f.Good = ""
		case f.Good == k.record.Commit:
			k.markOlder(f, "the last night tested the same commit, so no new commit has caused it")
		case left < minTraceTime || ctx.Err() != nil:
			f.Origin = cmp.Or(f.Origin,
				fmt.Sprintf("no time was left to bisect since %.12s, so the next night does that", f.Good))
		default:
			// A failure that has had a bisection gets only what the others leave.
			peers := lists.Filter(waiting[i:], func(other *reports.NightFailure) bool {
				return other.Bisections == f.Bisections
			})
			k.bisect(ctx, f, max(left/time.Duration(len(peers)), min(left, usefulTraceTime)))
		}
		k.save()
	}
}

// bisect looks for the commit of a failure, and records the answer.
func (k *tracker) bisect(ctx context.Context, f *reports.NightFailure, budget time.Duration) {
	budget = budget.Round(time.Second)
	k.say("bisecting since %.12s for up to %s: %s", f.Good, budget, f.Title)
	result, err := k.job.runBisection(ctx, k.job.Checker, k.test.Plan, bisect.Options{
		Run: k.job.directoryOf(f.Run), Good: f.Good, Bad: cmp.Or(f.Bad, k.record.Commit), Budget: budget,
	})
	k.isBisected[f] = true
	f.Bisections++
	switch {
	case ctx.Err() != nil:
		return // the next night bisects it
	case err != nil:
		f.Origin = fmt.Sprintf("the commits since %.12s could not be bisected: %s", f.Good,
			text.Short(reports.Lines(err.Error()), maxReason))
	case result.Outcome == bisect.Older:
		k.markOlder(f, describeBisection(result))
	case result.Outcome == bisect.Found:
		f.Culprit = result.Commits[0].Hash
		f.Origin = reports.Lines(result.Commits[0].String()) + ": " + describeBisection(result)
		if f.State == reports.FailureFirstSeen {
			f.State = reports.FailureNew
		}
	case f.Bisections < maxBisections:
		f.Origin = fmt.Sprintf("%s; the next night bisects again since %.12s", describeBisection(result), f.Good)
		f.Bad = ""
		if len(result.Commits) > 0 {
			f.Bad = result.Commits[0].Hash
		}
		return
	default:
		f.Origin = fmt.Sprintf("%s; to go on, give checker bisect --good %.12s more time", describeBisection(result), f.Good)
	}
	f.Good = ""
}

func describeBisection(result *bisect.Result) string {
	return reports.Lines(strings.Join(append([]string{result.Evidence}, result.Notes...), "; "))
}

// markOlder records that the good commit has a failure too. If its variants have also shown an earlier failure, it is
// a further symptom of that bug.
func (k *tracker) markOlder(f *reports.NightFailure, why string) {
	f.Origin = why
	f.Good = ""
	if earlier := k.echoes[f]; earlier != nil && f.IsFresh() {
		k.merge(f, earlier)
	}
}

// bisectInProcess runs a bisection in a process of its own.
func bisectInProcess(ctx context.Context, checker string, plan harness.Plan, o bisect.Options) (*bisect.Result, error) {
	args := []string{"bisect", string(o.Run), "--good", o.Good, "--bad", o.Bad, "--budget", o.Budget.String()}
	c := call{checker: checker, plan: plan, limit: 2*o.Budget + 2*endLimit(plan)}
	return ask[bisect.Result](ctx, c, nil, args...)
}
