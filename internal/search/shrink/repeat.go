package shrink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/minimize"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// earlyRepetitions is how often a test is repeated only up to the time of its violation.
const earlyRepetitions = 8

// repeat returns a case that fails again. If a violation stopped the first run early, it tries that part before the
// whole test, since most repetitions of a rare failure pass and so take all of their time. In virtual time
// that part is certain to have the violation. Under the supervisor it is still costly, so shorter cases come first.
func (s *search) repeat(ctx context.Context, first minimize.Case) (_ minimize.Case, fails bool, err error) {
	if s.isSupervised && s.script == nil {
		short, fails, err := s.takeShortcut(ctx, first)
		if fails || err != nil {
			return short, fails, err
		}
	}
	if s.seeded && s.script == nil {
		cut, fails, err := s.cutOff(ctx, first)
		if fails || err != nil {
			return cut, fails, err
		}
	}
	if limit := (s.stopped*5/4 + time.Second).Round(time.Millisecond); s.stopped > 0 && limit < first.TimeLimit {
		early := minimize.Until(first, limit)
		if fails, err = s.failsWithin(ctx, early, earlyRepetitions); fails || err != nil {
			return early, fails, err
		}
	}
	fails, err = s.fails(ctx, first)
	return first, fails, err
}

// fails repeats a case until it fails like the first one, or has passed often enough.
func (s *search) fails(ctx context.Context, c minimize.Case) (bool, error) {
	return s.failsWithin(ctx, c, recurrence.Repetitions(s.result.Runs, s.options.Confidence))
}

func (s *search) failsWithin(ctx context.Context, c minimize.Case, wanted int) (bool, error) {
	t := s.testOf(c)
	if s.runner.Validate(t) != nil {
		return false, nil // such as a fault on a node that is gone
	}
	if err := ctx.Err(); err != nil {
		return false, err
	}
	for runs := 0; runs < wanted; {
		parallel := max(1, s.options.Parallel)
		if s.seeded && runs == 0 { // the seed that has failed so far comes first
			parallel = 1
		}
		report, passed, err := s.runUntilFailure(ctx, t, min(parallel, wanted-runs))
		runs += passed
		s.result.Trials += passed
		if report == nil {
			if err = cmp.Or(ctx.Err(), err); err != nil {
				return false, err
			}
			if s.seeded {
				t.Plan.Seed += uint64(passed) // the same seeds would give the same runs
			}
			continue
		}
		s.result.Trials++
		s.plan.Seed = report.Seed // with which smaller cases are more likely to fail
		s.result.Runs = runs + 1
		s.result.Report = rundir.Directory(report.Dir).Report()
		s.result.Command = report.Command
		size := c.String()
		if s.script != nil {
			size = "the moves of a script, further " + size
		}
		_, _ = fmt.Fprintf(s.progress, "fails in run %d: %s\n", runs+1, size) // progress is for people alone
		return true, nil
	}
	return false, nil
}

// runUntilFailure runs a test several times at once. It returns the first run that fails like the original one, which
// ends the others, and how many had passed before.
func (s *search) runUntilFailure(
	ctx context.Context, t trial.Test, times int,
) (failed *results.Run, passed int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	var runs sync.WaitGroup
	for nth := range times {
		t := t
		if s.seeded {
			t.Plan.Seed += uint64(nth)
		}
		runs.Go(func() {
			o, runErr := s.runner.Run(ctx, t)
			mu.Lock()
			defer mu.Unlock()
			if failed == nil && runErr == nil {
				s.noteOtherKind(o.Judgement)
			}
			switch {
			case failed == nil && runErr == nil && s.isSame(o.Judgement):
				// The run counts even if the end of the budget cut it short.
				failed = o.Run
				s.noteFailure(o.Run.History, o.Judgement, t.Faults.Steps)
				failed.Seed = t.Plan.Seed // a run without reports lacks it
				cancel()
			case ctx.Err() != nil:
			case runErr != nil:
				err = runErr
			default:
				passed++
				if kindOf(o.Judgement, s.result.Checker) != "" {
					s.otherwise = o.Judgement.Title
				}
			}
		})
	}
	runs.Wait()
	return failed, passed, err
}

// isSame reports whether a run has failed like the first one. Otherwise a stale read could become a lost write, which
// is another bug, or none at all.
func (s *search) isSame(judgement *rundir.Judgement) bool {
	kind := kindOf(judgement, s.result.Checker)
	isAccepted := recurrence.IdentityOf(kind, judgement.Results).Matches(s.wanted) ||
		slices.Contains(s.result.OtherKinds, kind)
	return kind != "" && isAccepted && (!s.decides || judgement.Kind == kind)
}

// otherFailures is how often the unchanged test must fail only with other kinds before these are accepted.
const otherFailures = 3

// noteOtherKind implements [Options].AcceptOtherKinds. It learns only from the unchanged test, because a smaller one
// may have another bug.
func (s *search) noteOtherKind(judgement *rundir.Judgement) {
	hasFailedAgain := s.result.Runs > 0
	if !s.options.AcceptOtherKinds || s.seeded || hasFailedAgain || known.IsCrash(s.wanted.Kind) {
		return
	}
	kind := kindOf(judgement, s.result.Checker)
	if kind == "" || kind == s.wanted.Kind || known.IsCrash(kind) || s.decides && judgement.Kind != kind {
		return
	}
	s.otherKinds = append(s.otherKinds, kind)
	if len(s.otherKinds) == otherFailures {
		s.result.OtherKinds = slices.Compact(slices.Sorted(slices.Values(s.otherKinds)))
	}
}

// kindOf returns the kind of the violation that a checker has found; "" if there is none.
func kindOf(judgement *rundir.Judgement, checker string) string {
	results := lists.Filter(judgement.Results, func(r checkers.Result) bool {
		return r.Checker == checker && r.EffectiveVerdict() == checkers.Invalid
	})
	if len(results) == 0 {
		return ""
	}
	if evidence.Deciding(judgement.Verdict, judgement.Results).Checker == checker && judgement.Kind != "" {
		return judgement.Kind
	}
	_, kind := verdict.TitleOf(judgement.Verdict, results, new(checkers.Run), nil)
	return kind
}

func (s *search) testOf(c minimize.Case) trial.Test {
	t := trial.Test{Plan: s.plan}
	t.Plan.TimeLimit = c.TimeLimit
	t.Plan.Nodes = c.Nodes
	t.Plan.Concurrency = c.Concurrency
	t.Plan.Keys = c.Keys
	t.Plan.Rate = c.Rate
	t.Plan.Runs = s.options.Runs
	t.Plan.Nemesis = []string{"none"}
	if t.Plan.Workload != declared.Application { // which ends with an upgrade
		t.Plan.UpgradeTo = "" // the steps name their releases
	}
	t.Plan.Schedule = ""
	if len(c.Steps) > 0 || s.script != nil || s.prepared != nil {
		t.Plan.Schedule = s.schedule // it decides how some systems are built, such as etcd with failpoints
		t.Faults = schedule.Schedule{
			Seed: s.targets, OutageLimit: s.outageLimit, Prepared: s.prepared, Steps: c.Steps, Script: s.script,
		}
	}
	if c.IsUnprepared && s.prepared != nil {
		t.Faults.Prepared = []string{schedule.Unprepared}
	}
	return t
}
