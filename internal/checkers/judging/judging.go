// Package judging runs checkers, on a whole run or on each of its Raft groups.
//
// Every result that it returns has passed the table of excuses, and its findings are complete. A checker that panics
// makes the run unknown, and does not keep the others from judging.
//
// Log lines that do not name their Raft group may show as many leaders of a term as there are groups.
package judging

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
)

// JudgeAll runs the checkers one after the other, so that each has the whole machine, and returns their results in that
// order. The result of a checker that panics is unknown, with the stack and a Defect. [excuses.ApplyExcuses] has judged
// the findings of each result, which are complete, and [Overall] combines the verdicts.
func JudgeAll(ctx context.Context, run *checkers.Run, all []checkers.Checker) []checkers.Result {
	results := make([]checkers.Result, 0, len(all))
	for _, checker := range all {
		start := time.Now()
		result := guarded(ctx, checker, run)
		restoreStrings(&result)
		nameGroup(run, &result)
		result.Checker, result.Took = checker.Name(), time.Since(start)
		result.Skip = result.Skipped()
		if ctx.Err() != nil && result.Verdict == checkers.Unknown {
			result.Unfinished = true
		}
		if timed, ok := checker.(interface{ Timed() bool }); ok {
			result.Timed = timed.Timed()
		}
		result = checkers.WithCompleteFindings(excuses.ApplyExcuses(run, result), run)
		result.Timed = result.Timed && !slices.ContainsFunc(result.Findings(), countsDespiteLoad)
		results = append(results, result)
	}
	return results
}

func countsDespiteLoad(f checkers.Finding) bool {
	return f.Excuse == nil && f.Class != checkers.ClassLiveness
}

// restoreStrings replaces the interned IDs in the texts of a result with their strings. See [histories.Word].
func restoreStrings(result *checkers.Result) {
	result.Summary = histories.Spell(result.Summary)
	violations := checkers.ViolationsOf(result)
	for i := range violations {
		v := &violations[i]
		v.Explanation = histories.Spell(v.Explanation)
		for j := range v.Order {
			v.Order[j].Values, v.Order[j].Why = histories.Spell(v.Order[j].Values), histories.Spell(v.Order[j].Why)
		}
	}
}

// Overall returns the worst verdict of the results, or unknown if there are none.
func Overall(results []checkers.Result) checkers.Verdict {
	if len(results) == 0 {
		return checkers.Unknown
	}
	overall := checkers.Valid
	for _, result := range results {
		overall = checkers.Worse(overall, result.EffectiveVerdict())
	}
	return overall
}

// maxStackLines is the number of reported lines of a panic's stack.
const maxStackLines = 8

func guarded(ctx context.Context, checker checkers.Checker, run *checkers.Run) (result checkers.Result) {
	defer func() {
		if cause := recover(); cause != nil {
			result = checkers.Result{
				Verdict: checkers.Unknown,
				Summary: fmt.Sprintf("the checker panicked, which is no evidence about the system: %v\n%s", cause,
					PanicStack()),
				Defect: fmt.Sprintf("it panicked: %v", cause),
			}
		}
	}()
	return checker.Check(ctx, run)
}

// PanicStack returns the first lines of the stack below the panic. Call it in a deferred function.
func PanicStack() string {
	stack := string(debug.Stack())
	if _, below, ok := strings.Cut(stack, "\npanic("); ok {
		_, stack, _ = strings.Cut(below, "\n") // These two lines are the call of panic and its file.
		_, stack, _ = strings.Cut(stack, "\n")
	}
	lines := strings.Split(stack, "\n")
	return strings.Join(lines[:min(len(lines), maxStackLines)], "\n")
}
