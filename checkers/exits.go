package checkers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
)

// Exits checks that no node's process exits without an excuse, such as the error of a failing disk. The harness records
// an exit as an observer's event with a [histories.Exit].
type Exits struct {
	// NoSetup: the cluster has no setup that can fail, as in a simulation. An exit before the first operation counts.
	NoSetup bool
}

// Name is "exits".
func (*Exits) Name() string { return "exits" }

// Check returns the first unexpected exit.
func (c *Exits) Check(_ context.Context, run *Run) Result {
	x := newExcuser(run)
	exits := exitFindings(run, c.NoSetup)
	x.excuseAll(exits)
	evidence := new(ExitsEvidence)
	result := x.decide(Result{Evidence: evidence}, exits)
	for _, exit := range exits {
		evidence.Ends = append(evidence.Ends, processEnd(result, exit))
	}
	if result.Verdict == Valid {
		result.Summary = describeAllowedExits(exits)
		return result
	}
	first := processEnd(result, mostSevere(exits)[0])
	result.Summary = fmt.Sprintf("at %s %s", Clock(first.Time), first.Text)
	if first.Excused != "" {
		result.Summary = first.Excused + mostSevere(exits)[0].advice() + ": " + result.Summary
	}
	return result
}

func describeAllowedExits(exits []Finding) string {
	summary := "no process crashed or exited by itself"
	familiar := len(lists.Filter(exits, func(exit Finding) bool { return exit.IsExcusedBy(RuleKnown) }))
	if allowed := len(exits) - familiar; allowed > 0 {
		summary += fmt.Sprintf(" (except %d under a fault that allows it)", allowed)
	}
	if familiar > 0 {
		summary += fmt.Sprintf(" (except %d with a known finding)", familiar)
	}
	return summary
}

func processEnd(r Result, exit Finding) ProcessEnd {
	end := *exit.Exit
	end.Excused = shownExcuse(r, exit)
	end.Known = exit.IsExcusedBy(RuleKnown)
	if end.Exit != nil && len(end.Exit.Tail) > 1 {
		end.Text += "\nIts last log lines:\n    " + strings.Join(end.Exit.Tail, "\n    ")
	}
	return end
}

// exitFindings returns the exits of a run. served is whether the cluster counts as ready before the first operation.
func exitFindings(run *Run, served bool) (exits []Finding) {
	for i := range run.History {
		e := &run.History[i]
		if e.Process >= 0 || e.Fault != nil { // a fault comes first only if the start itself is tested
			served = true
		}
		if isExit(e) {
			f := ProcessEnd{Node: e.Node, Time: e.Time, Text: e.Error, Exit: e.Exit}.finding()
			f.position = i
			f.stop.output = outputOf(e)
			f.stop.inSetup = !served
			exits = append(exits, f)
		}
	}
	return exits
}

func (end ProcessEnd) finding() Finding {
	symptom := Symptom{
		Name: "Unexpected exit", RunKind: known.Crash, Seen: end.Time, LastStep: end.Node + " exits", Exit: &end,
	}
	return Finding{
		Class: ClassCrash, Nodes: []string{end.Node}, From: end.Time, To: end.Time, Kind: known.Crash, Text: end.Text,
		Symptom: symptom.on(end.Node), stop: &stop{exit: end.Exit, knownText: cmp.Or(ExitText(end.Exit), "\n"+end.Text)},
	}
}

// findings returns the exits that have no excuse.
func (e *ExitsEvidence) findings(*Run) []Finding {
	return lists.Map(lists.Filter(e.Ends, func(end ProcessEnd) bool { return end.Excused == "" }), ProcessEnd.finding)
}

// outputOf returns the last lines of a process. A simulated library has only the error or the panic that ended it.
func outputOf(e *histories.Event) []string {
	if e.Exit != nil {
		return e.Exit.Tail
	}
	return []string{e.Error[max(0, strings.Index(e.Error, "panic: ")):]}
}

// ExcuseForExit names the fault that explains an exit which happens now in a run in progress, for example "under step
// 3 (disk)". It returns "" if the exit is unexpected.
func (r *Run) ExcuseForExit(node string, now time.Duration, exit *histories.Exit) string {
	run := *r
	event := histories.Event{Time: now, Process: histories.Observer, F: histories.Exited, Node: node, Exit: exit}
	run.History = append(slices.Clip(r.History), event)
	x := newExcuser(&run)
	f := &x.exits[len(x.exits)-1]
	for _, rule := range excuseRules {
		if rule.allowsExit && f.IsExcusedBy(rule.excuse.Name()) {
			return rule.reason(x, f)
		}
	}
	return ""
}

func isExit(e *histories.Event) bool {
	return e.Process == histories.Observer && e.F == histories.Exited
}
