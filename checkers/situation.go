package checkers

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Situation has the faults and leaders at the time of a violation.
type Situation struct {
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
	// Faults describes each fault that was active between From and To.
	Faults []string `json:"faults,omitempty"`
	// Healed has the faults that [Situation.SplitAt] has taken out of Faults.
	Healed []string `json:"healed,omitempty"`
	// Leaders has the leaders according to the statuses, in order of time.
	Leaders []string `json:"leaders,omitempty"`
}

// SituationOf returns the active faults and the reported leaders between two times.
func SituationOf(run *Run, from, to time.Duration) *Situation {
	s := &Situation{From: from, To: to}
	for _, step := range histories.FaultIntervals(run.History) {
		began, healed := step.First(histories.TookEffect), step.First(histories.Healed)
		if !began.Happened() || began.Time > to || healed.Time < from {
			continue
		}
		until := "on"
		if healed.Happened() && healed.Time <= to {
			until = "to " + Clock(healed.Time)
		} else if healing := step.First(histories.Heal); healing.Happened() && healing.Time <= to {
			// A node that was killed may answer long before its healing is confirmed.
			until = "until its healing, which began at " + Clock(healing.Time)
		}
		fault := described(began.Fault, run.Nodes)
		s.Faults = append(s.Faults, fmt.Sprintf("%s (from %s %s)", fault, Clock(began.Time), until))
	}
	// leads has what each node claims.
	leads := make(map[string]string)
	begun := false
	// begin adds the nodes that lead at From.
	begin := func() {
		if !begun {
			s.Leaders, begun = leading(leads), true
		}
	}
	for i := range run.History {
		e := &run.History[i]
		if e.Time > to {
			break
		}
		if e.Status != nil {
			if e.Time >= from {
				begin()
			}
			claim := ""
			if e.Status.Role == "leader" {
				claim = e.Node + histories.InTerm(" in term %d", e.Status.Term)
			}
			if claim != "" && claim != leads[e.Node] && e.Time >= from {
				s.Leaders = append(s.Leaders, claim+", seen at "+Clock(e.Time))
			}
			leads[e.Node] = claim
		}
	}
	for _, loss := range Losses(run.History) {
		if loss.Since <= to {
			s.Faults = append(s.Faults, fmt.Sprintf("lost by the harness: %s (from %s on)", loss, Clock(loss.Since)))
		}
	}
	begin()
	return s
}

// SplitAt moves the faults that were healed before a time from Faults to Healed. A proof can begin long before its
// wrong answer.
func (s *Situation) SplitAt(run *Run, at time.Duration) {
	active := SituationOf(run, at, s.To).Faults
	s.Healed = lists.Filter(s.Faults, func(fault string) bool { return !slices.Contains(active, fault) })
	s.Faults = active
}

// lastCall returns when the operation began that has completed a violation.
func lastCall(v *Violation) time.Duration {
	if i := slices.IndexFunc(v.Core, func(op histories.Operation) bool { return op.Return == v.At }); i >= 0 {
		return v.Core[i].Call
	}
	return v.At
}

// SituationIn returns the faults and the leaders of a run since the first call of the violation's core.
func (v Violation) SituationIn(run *Run) *Situation {
	from := v.At
	for _, op := range v.Core {
		from = min(from, op.Call)
	}
	s := SituationOf(run, from, v.At)
	s.SplitAt(run, lastCall(&v))
	return s
}

// described returns a fault with its target. It says in words which of the nodes a partition separates.
func described(f *histories.Fault, nodes []string) string {
	if links := words.Links(nodes, f.Cut); links != words.Links(nodes, nil) {
		return f.Title() + ": " + links
	}
	if f.Detail == "" {
		return f.Title() + " " + strings.Join(f.Nodes, " ")
	}
	return f.Title() + " " + f.Detail
}

func leading(leads map[string]string) []string {
	return lists.Filter(slices.Sorted(maps.Values(leads)), func(claim string) bool { return claim != "" })
}
