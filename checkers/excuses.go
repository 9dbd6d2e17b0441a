package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/checkers/internal/excuses"
	"github.com/capsize-raft/capsize/checkers/internal/judging"
)

// ApplyExcuses gives each finding of an invalid result its excuse, if it has one, and returns the result that the most
// severe findings make. [JudgeAll] calls it for every checker. A further call looks only at findings that still count.
func ApplyExcuses(run *Run, r Result) Result { return excuses.ApplyExcuses(run, r) }

// JudgeAll runs the checkers one after the other, so that each has the whole machine, and returns their results in that
// order. The result of a checker that panics is unknown, with the stack and a Defect. [ApplyExcuses] has judged the
// findings of each result, which are complete, and [Overall] combines the verdicts.
func JudgeAll(ctx context.Context, run *Run, all []Checker) []Result {
	return judging.JudgeAll(ctx, run, all)
}

// Overall returns the worst verdict of the results, or unknown if there are none.
func Overall(results []Result) Verdict { return judging.Overall(results) }

// PanicStack returns the first lines of the stack below the panic. Call it in a deferred function.
func PanicStack() string { return judging.PanicStack() }
