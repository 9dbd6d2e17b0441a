package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Situation has the faults and leaders at the time of a violation.
type Situation struct {
	From time.Duration `json:"from"`
	To   time.Duration `json:"to"`
	// Faults describes each fault that was active between From and To.
	Faults []string `json:"faults,omitempty"`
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
		}
		s.Faults = append(s.Faults, fmt.Sprintf("%s (from %s %s)", described(began.Fault), Clock(began.Time), until))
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
				s.Leaders = append(s.Leaders, claim+" from "+Clock(e.Time))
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

// described returns a fault as the run's progress line does.
func described(f *histories.Fault) string {
	if f.Detail == "" {
		return histories.FaultTitle(f.Name) + " " + strings.Join(f.Nodes, " ")
	}
	return histories.FaultTitle(f.Name) + " " + f.Detail
}

func leading(leads map[string]string) []string {
	return lists.Filter(slices.Sorted(maps.Values(leads)), func(claim string) bool { return claim != "" })
}
