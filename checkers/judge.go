package checkers

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// JudgeAll runs the checkers one after the other, so that each has the whole machine, and returns their results in that
// order. The result of a checker that panics is unknown, with the stack and a Defect. [ApplyExcuses] has judged the
// findings of each result, which are complete, and [Overall] combines the verdicts.
func JudgeAll(ctx context.Context, run *Run, all []Checker) []Result {
	results := make([]Result, 0, len(all))
	for _, checker := range all {
		start := time.Now()
		result := guarded(ctx, checker, run)
		restoreStrings(&result)
		nameGroup(run, &result)
		result.Checker, result.Took = checker.Name(), time.Since(start)
		result.Skip = result.Skipped()
		if timed, ok := checker.(interface{ Timed() bool }); ok {
			result.Timed = timed.Timed()
		}
		result = ApplyExcuses(run, result).withCompleteFindings(run)
		result.Timed = result.Timed && !slices.ContainsFunc(result.Findings(), countsDespiteLoad)
		results = append(results, result)
	}
	return results
}

func countsDespiteLoad(f Finding) bool { return f.Excuse == nil && f.Class != ClassLiveness }

// restoreStrings replaces the interned IDs in the texts of a result with their strings. See [histories.Word].
func restoreStrings(result *Result) {
	result.Summary = histories.Spell(result.Summary)
	violations := violationsOf(result)
	for i := range violations {
		v := &violations[i]
		v.Explanation = histories.Spell(v.Explanation)
		for j := range v.Order {
			v.Order[j].Values, v.Order[j].Why = histories.Spell(v.Order[j].Values), histories.Spell(v.Order[j].Why)
		}
	}
}

// violationsOf returns the conflicts between operations that a result has.
func violationsOf(result *Result) []Violation {
	switch e := result.Evidence.(type) {
	case *LinearizabilityEvidence:
		return e.Violations
	case *FindingsEvidence:
		return e.Violations
	}
	return nil
}

// Overall returns the worst verdict of the results; unknown for none.
func Overall(results []Result) Verdict {
	if len(results) == 0 {
		return Unknown
	}
	overall := Valid
	for _, result := range results {
		overall = Worse(overall, result.EffectiveVerdict())
	}
	return overall
}

// maxStackLines is the number of reported lines of a panic's stack.
const maxStackLines = 8

func guarded(ctx context.Context, checker Checker, run *Run) (result Result) {
	defer func() {
		if cause := recover(); cause != nil {
			result = Result{
				Verdict: Unknown, Summary: fmt.Sprintf("the checker panicked, which is no evidence about the system: %v\n%s", cause,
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
		_, stack, _ = strings.Cut(below, "\n") // panic's own line, then its file
		_, stack, _ = strings.Cut(stack, "\n")
	}
	lines := strings.Split(stack, "\n")
	return strings.Join(lines[:min(len(lines), maxStackLines)], "\n")
}
