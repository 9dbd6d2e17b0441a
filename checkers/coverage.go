package checkers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Demand is a requirement on the faults of a run: how often they must take effect, for how long, and with how many
// operations in flight.
type Demand struct {
	What   string   // the requirement as written in the schedule
	Faults []string // names; empty for any
	Params map[string]string
	// Leader: "hit" (the leader was among the targets), or its side of a partition, "minority" or "majority"; empty for
	// any.
	Leader     string
	Times      int
	InForce    time.Duration // total active time
	Operations int           // in flight when the faults took effect, total
}

// Coverage checks that a run met its demands. A run that did not is unknown.
type Coverage struct {
	Demands []Demand
}

// Name is "coverage".
func (*Coverage) Name() string { return "coverage" }

// Check measures the faults that took effect, and compares them with the demands.
func (c *Coverage) Check(_ context.Context, run *Run) Result {
	spans := faultSpans(run.History)
	evidence := &CoverageEvidence{LeaderUnknown: isLeaderUnknown(run.History)}
	for _, span := range spans {
		evidence.add(span)
	}
	for _, damage := range byFaults(run.Breaches) {
		if run.Checksums && damage.Detectable {
			damage.Why = "the system has checksums, so a node may refuse to work, but must not be wrong"
		}
		if isPromised(run, histories.FaultIntervals(run.History), damage) {
			damage.Why = "the system must take the node back, but a write may be lost if the leader changes meanwhile"
		}
		evidence.Beyond = append(evidence.Beyond, damage.String()+": "+damage.Why)
	}
	for _, demand := range c.Demands {
		if missed := demand.missed(spans); missed != "" {
			evidence.Missed = append(evidence.Missed, missed)
		}
	}
	result := Result{Verdict: Valid, Evidence: evidence}
	switch {
	case len(evidence.Missed) > 0:
		result.Verdict = Unknown
		result.Summary = "demands of the schedule not met: " + strings.Join(evidence.Missed, "; ")
	case len(c.Demands) > 0:
		result.Summary = fmt.Sprintf("%d of %s met: %s", len(c.Demands), plural(len(c.Demands), "demand"), evidence)
	default:
		result.Summary = evidence.String()
	}
	return result
}

// String summarizes the faults on one line.
func (e *CoverageEvidence) String() string {
	if len(e.Faults) == 0 {
		return "no fault took effect"
	}
	parts := make([]string, len(e.Faults))
	for i, f := range e.Faults {
		onLeader := fmt.Sprintf("%d on the leader", f.OnLeader)
		if e.LeaderUnknown {
			onLeader = "leader unknown"
		}
		parts[i] = fmt.Sprintf("%s %d× (%s, active for %s, %s)",
			histories.FaultTitle(f.Name), f.Landed,
			onLeader, seconds(f.InForce), plural(f.During, "concurrent operation"))
		if f.LeaderInMinority > 0 {
			parts[i] = strings.TrimSuffix(parts[i], ")") + fmt.Sprintf(", %d with the leader in a minority)", f.LeaderInMinority)
		}
	}
	if e.LeaderUnknown {
		return strings.Join(parts, ", ") + "; no node reports the leader"
	}
	return strings.Join(parts, ", ")
}

// faultSpan is a fault that took effect, with the operations during it.
type faultSpan struct {
	fault    *histories.Fault
	inForce  time.Duration // until it was healed, or the history ended
	inFlight int           // operations when it took effect
	during   int           // operations that were in flight at any time during it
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
		if !began.Happened() || len(began.Fault.Proof) == 0 {
			continue
		}
		if !ended.Happened() {
			ended = histories.FaultEvent{Position: len(events), Time: events[len(events)-1].Time}
		}
		spans = append(spans, faultSpan{
			fault:    began.Fault,
			inForce:  ended.Time - began.Time,
			inFlight: int(invoked[began.Position] - completed[began.Position]),
			during:   int(invoked[ended.Position] - completed[began.Position]),
		})
	}
	return spans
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

// missed returns which part of the demand was not met; "" if it was met.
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
		short = append(short, fmt.Sprintf("%s of %d", plural(times, "time"), want))
	}
	if inForce < d.InForce {
		short = append(short, fmt.Sprintf("active for %s of %s", seconds(inForce), seconds(d.InForce)))
	}
	if operations < d.Operations {
		short = append(short, fmt.Sprintf("%s in flight of %d", plural(operations, "operation"), d.Operations))
	}
	if len(short) == 0 {
		return ""
	}
	return d.What + ": " + strings.Join(short, ", ")
}

func (e *CoverageEvidence) add(s faultSpan) {
	i := slices.IndexFunc(e.Faults, func(f FaultCoverage) bool { return f.Name == s.fault.Name })
	if i < 0 {
		i = len(e.Faults)
		e.Faults = append(e.Faults, FaultCoverage{Name: s.fault.Name})
	}
	f := &e.Faults[i]
	f.Landed++
	f.InForce += s.inForce
	f.InFlight += s.inFlight
	f.During += s.during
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
