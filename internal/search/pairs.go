package search

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/nodes/requests"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/pairs"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// findPairs runs a short test without faults, which shows whether an application has a change and a read that form a
// pair. If it has none, the search leaves out that workload and the scripts that need it.
func (s *search) findPairs(ctx context.Context) error {
	if !slices.Contains(s.system.Workloads, requests.Pairs) || s.set[plankey.Workload] {
		return nil
	}
	plan := s.calibrationPlan()
	plan.Workload = requests.Pairs
	plan.TimeLimit /= 5
	// The failover finds an answer before the commit at once. A checklist leaves that to the rule that forbids it.
	t := test{plan: plan, role: calibration, number: plan.Seed + firstRuleSeed - 1, hasFailovers: s.onlyRules == nil}
	o, err := s.runWithRetry(ctx, t)
	if err != nil {
		return err
	}
	for _, e := range pairs.Events(o.run.History, pairs.NoneFound) {
		s.warn(requests.Pairs, e.Error)
		s.system.Workloads = schedule.Without(s.system.Workloads, []string{requests.Pairs})
	}
	for _, e := range pairs.Events(o.run.History, pairs.Found) {
		s.say("%s", e.Error)
	}
	s.recordIfTested(o)
	return nil
}

// scriptWorkload returns the workload whose operations the scripts use. It returns "" for an application without pairs.
func (s *search) scriptWorkload() string {
	switch {
	case s.Plan.Workload != requests.Application:
		return s.Plan.Workload
	case slices.Contains(s.system.Workloads, requests.Pairs):
		return requests.Pairs
	}
	return ""
}

// withUnjudgedPairs corrects the line of a rule that has held only because its run has set something aside.
func withUnjudgedPairs(line checklist.Line, o *outcome) checklist.Line {
	if line.Result != checklist.Held {
		return line
	}
	rule, _ := rules.Named(o.rule())
	for _, seen := range pairs.SetAsideIn(o.run.History, o.facts.Controls) {
		switch {
		case seen.Question == aside.SameRun:
			// No rule depends on a field of the state machines that no read shows.
		case seen.Excuse == pairs.StaleRead.Name() && !rule.Reads:
		case seen.Excuse == pairs.StaleRead.Name(), seen.QualifiesVerdict():
			return checklist.Line{Result: checklist.NotApplicable, Why: aside.Prefix + seen.String()}
		}
	}
	return line
}
