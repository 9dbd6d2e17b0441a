package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

// ApplyExcuses gives each finding of an invalid result its excuse, if it has one, and returns the result that the most
// severe findings make. [JudgeAll] calls it for every checker. A further call looks only at findings that still count.
func ApplyExcuses(run *Run, r Result) Result {
	return Result(excuses.ApplyExcuses(run, check.Result(r)))
}

// JudgeAll runs the checkers one after the other, so that each has the whole machine, and returns their results in that
// order. The result of a checker that panics is unknown, with the stack and a Defect. [ApplyExcuses] has judged the
// findings of each result, which are complete, and [Overall] combines the verdicts.
func JudgeAll(ctx context.Context, run *Run, all []Checker) []Result {
	results := make([]Result, len(all))
	for i, result := range judging.JudgeAll(ctx, run, lists.Map(all, toInternal)) {
		results[i] = Result(result)
	}
	return results
}

// internalChecker presents a checker to package judging.
type internalChecker struct{ Checker }

func (c internalChecker) Check(ctx context.Context, run *Run) check.Result {
	return check.Result(c.Checker.Check(ctx, run))
}

// timedChecker is an internalChecker whose checker has the optional method Timed.
type timedChecker struct {
	internalChecker
	timed
}

type timed interface{ Timed() bool }

// toInternal converts a checker. It must not give the method Timed to a checker that lacks it, because such a checker
// may set [Result].Timed itself.
func toInternal(c Checker) check.Checker {
	if t, isTimed := c.(timed); isTimed {
		return timedChecker{internalChecker{c}, t}
	}
	return internalChecker{c}
}

// Overall returns the worst verdict of the results, or unknown if there are none.
func Overall(results []Result) Verdict { return judging.Overall(internalResults(results)) }

// PanicStack returns the first lines of the stack below the panic. Call it in a deferred function.
func PanicStack() string { return judging.PanicStack() }
