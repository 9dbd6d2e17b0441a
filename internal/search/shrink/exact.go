package shrink

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/minimize"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file has the first stages of shrinking in virtual time, where a seed repeats a history exactly.

// takeShortcut returns a short case with only the last faults before the violation, and reports whether that fails.
func (s *search) takeShortcut(ctx context.Context, c minimize.Case) (_ minimize.Case, fails bool, err error) {
	for _, short := range minimize.Shortcuts(c, s.failure) {
		failure, err := s.attempt(ctx, short, 0)
		if failure != nil || err != nil {
			return short, failure != nil, err
		}
		// That run says nothing about whether the test itself fails again.
		s.result.Trials = 0
		s.otherwise = ""
	}
	return c, false, nil
}

// cutOff returns a case without what follows the violation, and reports whether that fails.
func (s *search) cutOff(ctx context.Context, c minimize.Case) (_ minimize.Case, fails bool, err error) {
	for _, cut := range minimize.Cuts(c, s.failure) {
		fails, err = s.failsWithin(ctx, cut, 1)
		if fails || err != nil {
			return cut, fails, err
		}
	}
	return c, false, nil
}

// minimizeExactly returns the smallest case that fails. The latest run that has failed must be that of c.
func (s *search) minimizeExactly(ctx context.Context, c minimize.Case) (minimize.Case, error) {
	c, err := minimize.FewestSteps(ctx, c, s.failure, s.attempt)
	if err != nil {
		return c, err
	}
	if s.isSupervised { // A run takes seconds, and what is left to gain is not worth several of them for each change.
		c, err = minimize.Polish(ctx, c, func(ctx context.Context, c minimize.Case) (bool, error) {
			return s.failsWithin(ctx, c, 1)
		})
	} else {
		c, err = minimize.Minimize(ctx, c, s.fails)
	}
	if err != nil {
		return c, err
	}
	cut, fails, err := s.cutOff(ctx, c)
	if !fails {
		return c, err
	}
	return cut, nil
}

// seededCase has all that differs between the attempts of a search.
type seededCase struct {
	minimize.Case
	seed, targets uint64
}

// attempt is the [minimize.Trial] of a search. It runs no case twice with the same seeds.
func (s *search) attempt(ctx context.Context, c minimize.Case, attempt int) (*minimize.Failure, error) {
	seed, targets := s.plan.Seed, s.targets
	this := seededCase{c, seed + uint64(attempt), targets + uint64(attempt)}
	if slices.ContainsFunc(s.passed, func(earlier seededCase) bool { return reflect.DeepEqual(earlier, this) }) {
		return nil, nil
	}
	s.plan.Seed = this.seed
	s.targets = this.targets
	fails, err := s.failsWithin(ctx, c, 1)
	if !fails {
		s.plan.Seed = seed
		s.targets = targets
		s.passed = append(s.passed, this)
		return nil, err
	}
	return new(s.failure), nil
}

// failureOf returns when a run has failed, and what its steps had done by then.
func failureOf(history []histories.Event, results []checkers.Result, checker string, steps int) (f minimize.Failure) {
	end := histories.Forever
	if finding, found := firstFinding(results, checker); found && finding.To > 0 && finding.To != histories.Forever {
		f.At = finding.To
		end = finding.To
	}
	for _, fault := range histories.FaultIntervals(history) {
		began := fault.First(histories.Inject)
		if !began.Happened() || began.Time > end || fault.Fault.ID > steps {
			continue
		}
		f.Faults = append(f.Faults, minimize.Fault{
			Index: fault.Fault.ID - 1, Began: began.Time, Ended: min(fault.First(histories.Healed).Time, end),
			Role: roleOf(began.Fault),
		})
	}
	slices.SortStableFunc(f.Faults, func(a, b minimize.Fault) int { return cmp.Compare(a.Began, b.Began) })
	return f
}

// roleOf returns the role that the node of a fault had, if it was chosen at random. Otherwise it returns "".
func roleOf(fault *histories.Fault) string {
	isRandom := slices.Contains([]string{schedule.One, schedule.Spare, schedule.Minority}, fault.Target)
	switch {
	case !isRandom || len(fault.Nodes) != 1 || fault.Leader == "":
		return ""
	case fault.Nodes[0] == fault.Leader:
		return schedule.Leader
	}
	return schedule.Follower
}

// noteFailure keeps what the latest failed run has shown.
func (s *search) noteFailure(history []histories.Event, judgement *rundir.Judgement, steps []schedule.Step) {
	s.failure = failureOf(history, judgement.Results, s.result.Checker, len(steps))
}
