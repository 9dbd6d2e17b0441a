package consensus

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
)

// Agreement checks that the nodes have the same state after everything is healed: content, log, members, or other parts
// that the system reports. State machine safety (Raft paper, figure 3) requires that two nodes which have applied the
// same entries have the same state, even if clients never observe a difference.
type Agreement struct {
	// Promised is true if the system's nodes report their state.
	Promised bool
}

// Name is "state-agreement".
func (*Agreement) Name() string { return "state-agreement" }

// Check compares the states after the same change. It is undecided where the nodes never reported such states.
func (a *Agreement) Check(_ context.Context, run *checkers.Run) checkers.Result {
	hasState := func(e histories.Event) bool { return e.State != nil }
	return judging.EachGroup(run, hasState, func(run *checkers.Run, _ *histories.Split, _ string) checkers.Result {
		return a.check(run)
	})
}

func (a *Agreement) check(run *checkers.Run) checkers.Result {
	e := new(checkers.AgreementEvidence)
	result := checkers.Result{Evidence: e, Verdict: checkers.Valid}
	last := make(map[string]checkers.NodeState)
	reported := make(map[uint64]map[string]map[string]string) // The keys are the change, the node and the part.
	for i := range run.History {
		event := &run.History[i]
		if event.Process != histories.Observer || event.F != "state" {
			continue
		}
		state := checkers.NodeState{Node: event.Node, Time: event.Time, Error: event.Error}
		if event.State != nil {
			state.At, state.Parts = event.State.At, event.State.Parts
			if reported[state.At] == nil {
				reported[state.At] = make(map[string]map[string]string)
			}
			e.Differences = append(e.Differences, changed(reported[state.At][state.Node], state)...)
			reported[state.At][state.Node] = state.Parts
		}
		last[event.Node] = state
	}
	for _, node := range slices.Sorted(maps.Keys(last)) {
		e.States = append(e.States, last[node])
	}
	for _, at := range slices.Sorted(maps.Keys(reported)) {
		e.Differences = append(e.Differences, differences(at, reported[at])...)
	}
	missing := a.missing(run, last)
	switch {
	case len(e.Differences) > 0:
		result.Verdict, result.Summary = checkers.Invalid, e.Differences[0].String()
		result.Summary += checkers.AndMore(len(e.Differences)-1, "difference")
	case !a.Promised && len(last) == 0:
		return checkers.Skipped(checkers.NeedStates, "the system's nodes do not report their state", e)
	case len(missing) > 0:
		result.Verdict = checkers.Unknown
		result.Summary = "the nodes' states could not be compared: " + strings.Join(missing, "; ")
	default:
		state := e.States[0]
		result.Summary = fmt.Sprintf("all %d nodes have the same %s after change %d", len(e.States),
			strings.Join(slices.Sorted(maps.Keys(state.Parts)), ", "), state.At)
	}
	return result
}

// missing returns why the last states of the nodes cannot be compared, if they cannot.
func (*Agreement) missing(run *checkers.Run, last map[string]checkers.NodeState) []string {
	if len(last) == 0 {
		return []string{"the run ended before the nodes were polled"}
	}
	var why []string
	var newest uint64
	for _, state := range last {
		newest = max(newest, state.At)
	}
	for _, node := range run.Nodes {
		state, known := last[node]
		switch {
		case !known:
			why = append(why, node+" was not polled")
		case state.Error != "":
			why = append(why, fmt.Sprintf("%s did not answer: %s", node, state.Error))
		case len(state.Parts) == 0:
			why = append(why, node+" reported no state")
		case state.At != newest:
			why = append(why, fmt.Sprintf("%s has applied %d of %d changes", node, state.At, newest))
		}
	}
	return why
}

// changed compares two reports of a node after the same change.
func changed(before map[string]string, now checkers.NodeState) (found []checkers.Difference) {
	for _, part := range slices.Sorted(maps.Keys(before)) {
		if value, reported := now.Parts[part]; reported && value != before[part] {
			found = append(found, checkers.Difference{At: now.At, Part: part, Node: now.Node, Held: map[string][]string{
				before[part]: {now.Node + " at first"}, value: {now.Node + " later"},
			}})
		}
	}
	return found
}

// differences compares the nodes' states after the same change, part by part. It ignores parts that only one node
// reports.
func differences(at uint64, nodes map[string]map[string]string) (found []checkers.Difference) {
	parts := make(map[string]map[string][]string) // This maps a part and its value to the nodes.
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		for part, value := range nodes[node] {
			if parts[part] == nil {
				parts[part] = make(map[string][]string)
			}
			parts[part][value] = append(parts[part][value], node)
		}
	}
	for _, part := range slices.Sorted(maps.Keys(parts)) {
		if len(parts[part]) > 1 {
			found = append(found, checkers.Difference{At: at, Part: part, Held: parts[part]})
		}
	}
	return found
}
