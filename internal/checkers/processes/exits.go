package processes

import (
	"context"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
)

// Exits checks that no node's process exits without an excuse, such as the error of a failing disk. The harness records
// an exit as an observer's event with a [histories.Exit].
type Exits struct {
	// NoSetup is true if the cluster has no setup that can fail, as in a simulation. An exit before the first operation
	// counts.
	NoSetup bool
}

// Name is "exits".
func (*Exits) Name() string { return "exits" }

// Check returns the first unexpected exit.
func (c *Exits) Check(_ context.Context, run *check.Run) check.Result {
	x := excuses.New(run)
	exits := check.ExitFindings(run, c.NoSetup)
	x.ExcuseAll(exits)
	evidence := new(check.ExitsEvidence)
	result := x.Decide(check.Result{Evidence: evidence}, exits)
	for _, exit := range exits {
		evidence.Ends = append(evidence.Ends, processEnd(result, exit))
	}
	if result.Verdict == check.Valid {
		result.Summary = describeAllowedExits(exits)
		if len(run.History) == 0 { // A simulation records nothing if a node crashes before the cluster is ready.
			result.Summary = "the history is empty, so it shows no exit"
		}
		return result
	}
	first := processEnd(result, check.MostSevere(exits)[0])
	// The time is that at which the exit was noticed.
	result.Summary = fmt.Sprintf("by %s %s", check.Clock(first.Time), first.Text)
	if first.Excused != "" {
		result.Summary = first.Excused + excuses.AdviceFor(check.MostSevere(exits)[0]) + ": " + result.Summary
	}
	return result
}

func describeAllowedExits(exits []check.Finding) string {
	summary := "no process crashed or exited by itself"
	familiar := len(lists.Filter(exits, func(exit check.Finding) bool { return exit.IsExcusedBy(check.RuleKnown) }))
	if allowed := len(exits) - familiar; allowed > 0 {
		summary += fmt.Sprintf(" (except %d under a fault that allows it)", allowed)
	}
	if familiar > 0 {
		summary += fmt.Sprintf(" (except %d with a known finding)", familiar)
	}
	return summary
}

func processEnd(r check.Result, exit check.Finding) check.ProcessEnd {
	end := *exit.Exit
	end.Excused = excuses.ShownExcuse(r, exit)
	end.Known = exit.IsExcusedBy(check.RuleKnown)
	if end.Exit != nil && len(end.Exit.Tail) > 1 {
		end.Text += "\nIts last log lines:\n    " + strings.Join(end.Exit.Tail, "\n    ")
	}
	return end
}
