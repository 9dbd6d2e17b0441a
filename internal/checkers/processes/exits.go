package processes

import (
	"context"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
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
func (c *Exits) Check(_ context.Context, run *checkers.Run) checkers.Result {
	x := excuses.New(run)
	exits := checkers.ExitFindings(run, c.NoSetup)
	x.ExcuseAll(exits)
	evidence := new(checkers.ExitsEvidence)
	result := x.Decide(checkers.Result{Evidence: evidence}, exits)
	for _, exit := range exits {
		evidence.Ends = append(evidence.Ends, processEnd(result, exit))
	}
	if result.Verdict == checkers.Valid {
		result.Summary = describeAllowedExits(exits)
		if len(run.History) == 0 { // A simulation records nothing if a node crashes before the cluster is ready.
			result.Summary = "the history is empty, so it shows no exit"
		}
		return result
	}
	first := processEnd(result, checkers.MostSevere(exits)[0])
	// The time is that at which the exit was noticed.
	result.Summary = fmt.Sprintf("by %s %s", checkers.Clock(first.Time), first.Text)
	if first.Excused != "" {
		result.Summary = first.Excused + excuses.AdviceFor(checkers.MostSevere(exits)[0]) + ": " + result.Summary
	}
	return result
}

func describeAllowedExits(exits []checkers.Finding) string {
	summary := "no process crashed or exited by itself"
	familiar := len(lists.Filter(exits, func(exit checkers.Finding) bool { return exit.IsExcusedBy(checkers.RuleKnown) }))
	if allowed := len(exits) - familiar; allowed > 0 {
		summary += fmt.Sprintf(" (except %d under a fault that allows it)", allowed)
	}
	if familiar > 0 {
		summary += fmt.Sprintf(" (except %d with a known finding)", familiar)
	}
	return summary
}

func processEnd(r checkers.Result, exit checkers.Finding) checkers.ProcessEnd {
	end := *exit.Exit
	end.Excused = excuses.ShownExcuse(r, exit)
	end.Known = exit.IsExcusedBy(checkers.RuleKnown)
	if end.Exit != nil && len(end.Exit.Tail) > 1 {
		end.Text += "\nIts last log lines:\n    " + strings.Join(end.Exit.Tail, "\n    ")
	}
	return end
}
