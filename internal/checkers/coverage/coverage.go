// Package coverage checks that a run has tested what it was meant to test.
//
// [Faults] demands evidence that each fault took effect and was healed, [Coverage] measures what the faults have hit,
// and [Integrity] reports damaged files of the run. None of them is ever invalid, because a missing test proves no bug.
package coverage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
)

// Demand is a requirement on the faults of a run: how often they must take effect, for how long, and with how many
// operations in flight.
type Demand struct {
	// What is the requirement as written in the schedule.
	What string
	// Faults has the names of the faults that count. If it is empty, all count.
	Faults []string
	Params map[string]string
	// Leader is "hit" if the leader must be among the targets, or its side of a partition, "minority" or "majority". If it
	// is empty, the leader does not matter.
	Leader string
	Times  int
	// InForce is the total time for which the faults must be active.
	InForce time.Duration
	// Operations is the total number of operations that must be in flight when the faults take effect.
	Operations int
}

// Coverage checks that a run met its demands. A run that did not is unknown.
type Coverage struct {
	Demands []Demand
}

// Name is "coverage".
func (*Coverage) Name() string { return "coverage" }

// Check measures the faults that took effect, and compares them with the demands.
func (c *Coverage) Check(_ context.Context, run *checkers.Run) checkers.Result {
	spans := faultSpans(run.History)
	evidence := &checkers.CoverageEvidence{LeaderUnknown: isLeaderUnknown(run.History)}
	for _, span := range spans {
		addSpan(evidence, span)
	}
	for i, fault := range evidence.Faults {
		evidence.Faults[i].Label = labelOf(fault.Name, spans)
		evidence.Faults[i].InForce, evidence.Faults[i].During = extentOf(fault.Name, spans, run.History)
	}
	for _, damage := range excuses.ByFaults(run.Breaches) {
		if run.Checksums && damage.Detectable {
			damage.Why = "the system has checksums, so a node may refuse to work, but must not be wrong"
		}
		if excuses.IsPromised(run, histories.FaultIntervals(run.History), damage) {
			damage.Why = "the system must take the node back, but a write may be lost if the leader changes meanwhile"
		}
		evidence.Beyond = append(evidence.Beyond, damage.String()+": "+damage.Why)
	}
	for _, demand := range c.Demands {
		if missed := demand.missed(spans); missed != "" {
			evidence.Missed = append(evidence.Missed, missed)
		}
	}
	result := checkers.Result{Verdict: checkers.Valid, Evidence: evidence}
	switch {
	case len(evidence.Missed) > 0:
		result.Verdict = checkers.Unknown
		result.Summary = "demands of the schedule not met: " + strings.Join(evidence.Missed, "; ")
	case len(c.Demands) > 0:
		result.Summary = fmt.Sprintf("%d of %s met: %s", len(c.Demands), words.Plural(len(c.Demands), "demand"), evidence)
	default:
		result.Summary = evidence.String()
	}
	return result
}

// faultSpan is a fault that took effect, with the operations during it.
type faultSpan struct {
	fault *histories.Fault
	// inForce is the time until the fault was healed, or the history ended.
	inForce time.Duration
	// inFlight counts the operations that were in flight when it took effect.
	inFlight int
	// from and to are the positions in the history at which it took effect, and at which its healing began.
	from, to int
}

func (s faultSpan) onLeader() bool {
	return s.fault.Leader != "" && slices.Contains(s.fault.Nodes, s.fault.Leader)
}

// faultSpans measures the faults with evidence that they took effect, in that order.
func faultSpans(events []histories.Event) []faultSpan {
	// These count the operations before each position.
	invoked, completed := make([]int32, len(events)+1), make([]int32, len(events)+1)
	for i := range events {
		invoked[i+1], completed[i+1] = invoked[i], completed[i]
		switch e := &events[i]; {
		case e.Process < 0:
		case e.Type == histories.Invoke:
			invoked[i+1]++
		default:
			completed[i+1]++
		}
	}
	steps := histories.FaultIntervals(events)
	slices.SortStableFunc(steps, func(a, b histories.FaultInterval) int {
		return cmp.Compare(a.First(histories.TookEffect).Position, b.First(histories.TookEffect).Position)
	})
	var spans []faultSpan
	for _, step := range steps {
		began, ended := step.First(histories.TookEffect), step.First(histories.Heal, histories.Missed)
		if !began.Happened() || len(began.Fault.Proof) == 0 || step.WasInVain() {
			continue
		}
		if !ended.Happened() {
			ended = histories.FaultEvent{Position: len(events), Time: events[len(events)-1].Time}
		}
		spans = append(spans, faultSpan{
			fault:    began.Fault,
			inForce:  ended.Time - began.Time,
			inFlight: int(invoked[began.Position] - completed[began.Position]),
			from:     began.Position,
			to:       ended.Position,
		})
	}
	return spans
}

// extentOf returns for how long any fault of one name was active, and how many operations were in flight then. Faults
// may overlap, and an operation may outlast several, so neither is a sum over the faults.
func extentOf(name string, spans []faultSpan, events []histories.Event) (inForce time.Duration, operations int) {
	uncounted := make(map[int]bool)
	activeUntil := 0
	for i := range events {
		for ; len(spans) > 0 && spans[0].from <= i; spans = spans[1:] {
			if spans[0].fault.Name == name {
				activeUntil = max(activeUntil, spans[0].to)
			}
		}
		switch e := &events[i]; {
		case e.Process < 0:
		case e.Type == histories.Invoke:
			uncounted[e.Process] = true
		default:
			delete(uncounted, e.Process)
		}
		if i < activeUntil {
			inForce += events[min(i+1, len(events)-1)].Time - events[i].Time
			operations += len(uncounted)
			clear(uncounted)
		}
	}
	return inForce, operations
}

// matches reports whether a fault counts for the demand.
func (d Demand) matches(s faultSpan) bool {
	if len(d.Faults) > 0 && !slices.Contains(d.Faults, s.fault.Name) {
		return false
	}
	for name, value := range d.Params {
		if s.fault.Params[name] != value {
			return false
		}
	}
	switch d.Leader {
	case "":
		return true
	case "hit":
		return s.onLeader()
	default:
		return s.fault.Side == d.Leader
	}
}

// missed returns which part of the demand was not met, or "" if all of it was met.
func (d Demand) missed(spans []faultSpan) string {
	times, operations, inForce := 0, 0, time.Duration(0)
	for _, span := range spans {
		if d.matches(span) {
			times++
			operations += span.inFlight
			inForce += span.inForce
		}
	}
	var short []string
	if want := max(1, d.Times); times < want {
		short = append(short, fmt.Sprintf("%s of %d", words.Plural(times, "time"), want))
	}
	if inForce < d.InForce {
		short = append(short, fmt.Sprintf("active for %s of %s", checkers.Seconds(inForce), checkers.Seconds(d.InForce)))
	}
	if operations < d.Operations {
		short = append(short, fmt.Sprintf("%s in flight of %d", words.Plural(operations, "operation"), d.Operations))
	}
	if len(short) == 0 {
		return ""
	}
	return d.What + ": " + strings.Join(short, ", ")
}

// labelOf returns the title of a fault with the entries of --nemesis for which it was chosen, as in "pause (for
// stale-leader)". It returns "" if the usual title says as much.
func labelOf(name string, spans []faultSpan) string {
	var entries []string
	for _, s := range spans {
		if s.fault.Name == name && s.fault.Drawn != "" && !slices.Contains(entries, s.fault.Drawn) {
			entries = append(entries, s.fault.Drawn)
		}
	}
	title := histories.FaultTitle(name)
	hasOwnTitle := func(entry string) bool { return histories.StepTitle(name, entry) != title }
	needsMention := func(entry string) bool { return hasOwnTitle(entry) || histories.EntryBeside(name, entry) != "" }
	switch {
	case len(entries) == 1 && hasOwnTitle(entries[0]):
		return entries[0]
	case slices.ContainsFunc(entries, needsMention):
		return title + " (for " + lists.And(entries) + ")"
	}
	return ""
}

func addSpan(e *checkers.CoverageEvidence, s faultSpan) {
	i := slices.IndexFunc(e.Faults, func(f checkers.FaultCoverage) bool { return f.Name == s.fault.Name })
	if i < 0 {
		i = len(e.Faults)
		e.Faults = append(e.Faults, checkers.FaultCoverage{Name: s.fault.Name})
	}
	f := &e.Faults[i]
	f.Landed++
	f.InFlight += s.inFlight
	if s.onLeader() {
		f.OnLeader++
	}
	switch s.fault.Side {
	case "minority":
		f.LeaderInMinority++
	case "majority":
		f.LeaderInMajority++
	}
}
