package verdict

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/consensus"
	"github.com/capsize-raft/capsize/internal/checkers/coverage"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/checkers/statistics"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/checks/machines"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Options are what the plan of a run and its system promise. Everything else that the checkers need is in the run.
type Options struct {
	Workload     []checkers.Checker // the checkers of the workload
	Registered   []checkers.Checker // those that the user has added
	QuorumServes *service.QuorumServes

	Traits                declared.Traits
	AppliedTerms          bool                   // see [traces.Invariants]
	Documented            func(text string) bool // see [operations.Errors]
	LogPattern, LogIgnore *regexp.Regexp         // see [processes.Logs]
	LeaderLine, RoleLine  *regexp.Regexp         // see [consensus.Leaders]
	VoteLine, ApplyLine   *regexp.Regexp         // see [checkers.Votes] and [checkers.AppliedEntries]
	JoinErrors            *regexp.Regexp         // see [checkers.Run]
	RecoveryLimit         time.Duration
	MinOK                 int
	Declared              Declared
	Known                 known.List
	// AllowIncomplete is true if the user accepts an incomplete check as valid.
	AllowIncomplete bool
	// HasSystemFile is true if the user can list known findings, so that the verdict says how.
	HasSystemFile bool
	// Advice says how a user without one provides what checkers need, if there is a way.
	Advice map[checkers.Need]string
}

// Checkers returns the checkers of a run, in the order of their results. Checkers of files that few systems write are
// listed only if the run has such files, because they would otherwise add a line to every report.
func Checkers(run *rundir.Run, o Options) []checkers.Checker {
	facts := &run.Facts
	all := slices.Clone(o.Workload)
	add := func(applies bool, more ...checkers.Checker) {
		if applies {
			all = append(all, more...)
		}
	}
	program := cmp.Or(facts.Program, new(rundir.Program))
	add(true, &consensus.Leaders{
		LogLine: o.LeaderLine, RoleLine: o.RoleLine, Groups: facts.Groups, NotReported: facts.LeaderUnreported,
		IgnoreTraces: program.Observed && !facts.LeaderUnreported,
	})
	add(o.VoteLine != nil, &consensus.Votes{Line: o.VoteLine, AfterSync: facts.VoteLineAfterSync, Groups: facts.Groups})
	add(o.ApplyLine != nil, &consensus.AppliedEntries{Line: o.ApplyLine, Groups: facts.Groups})
	add(true,
		&traces.Invariants{
			AppliedTerms: o.AppliedTerms, Observed: program.Observed,
			// The nodes of a program have clocks of their own, and many of their events have the same time.
			OneClock:    facts.Virtual && facts.Program == nil,
			SharedClock: facts.SharedClock && !facts.Ended.IsZero(),
		})
	add(run.History != nil && statuses.Applies(run.History.Events), statuses.Checker{})
	add(run.History != nil && machines.Checker{}.Applies(run.History.Events), machines.Checker{})
	add(true,
		&consensus.Agreement{Promised: facts.States},
		&processes.Exits{NoSetup: facts.Virtual},
		&operations.Errors{Documented: o.Documented})
	// Inside a Go test a panic ends the test itself, so the logs cannot show one.
	add(facts.GoTest != nil && facts.GoTest.Exit != "", endedProcess{facts.GoTest})
	add(facts.GoTest == nil, &processes.Logs{Pattern: o.LogPattern, Ignore: o.LogIgnore})
	var liveness checkers.Checker = &service.Liveness{Bound: o.RecoveryLimit}
	if facts.GoTest != nil && facts.GoTest.Deadlocked != "" {
		liveness = deadlock{liveness, facts.GoTest.Deadlocked}
	}
	if run.History != nil { // first, because it says since when the cluster does not serve
		add(true, service.EmergencyProbes(run.History.Events)...)
	}
	add(true, liveness)
	if run.History != nil {
		add(true, service.Probes(run.History.Events)...)
	}
	add(o.QuorumServes != nil, o.QuorumServes)
	add(true, &statistics.Availability{}, &statistics.Clocks{})
	add(facts.GoTest == nil,
		&coverage.Faults{
			Planned: facts.Planned, Stopped: facts.Alarm != nil, Unlinked: facts.LinksUnused, DirectClients: facts.DirectClients,
		})
	add(true, &coverage.Coverage{Demands: coverageOf(run.Schedule)}, &statistics.Stats{MinimumOK: o.MinOK})
	add(run.Schedule.Script != nil, rules.Checker{Script: run.Schedule.Script})
	add(facts.GoTest != nil, stops{facts.GoTest}, injections{facts.Planned})
	add(len(run.Fsyncs) > 0 && facts.SharedClock, &traces.Fsyncs{Records: run.Fsyncs})
	add(len(run.Messages) > 0, statistics.Messages{})
	add(len(run.Assertions) > 0, &processes.Assertions{})
	add(len(run.Damaged) > 0, coverage.Integrity{})
	setAside := setAsideIn(run)
	add(len(setAside) > 0, aside.Checker(setAside))
	return append(all, o.Registered...)
}

// input returns a run as the checkers read it.
func input(run *rundir.Run, o Options) *checkers.Run {
	return WithFaults(&checkers.Run{
		Nodes: run.Facts.Nodes, History: run.History.Events, Traces: run.Traces, Logs: run.Logs, Messages: run.Messages,
		Assertions: run.Assertions, Started: run.History.Header.Started, Unfinished: run.Facts.Ended.IsZero(),
		JoinErrors: o.JoinErrors, Damaged: run.Damaged, HistoryCut: run.HistoryCut(), Checksums: run.Facts.Checksums,
		Traits: o.Traits, Unobserved: cmp.Or(run.Facts.Program, new(rundir.Program)).Unobserved,
		Groups: run.Facts.Groups, LinksUnused: run.Facts.LinksUnused,
		SetupFailed: run.Facts.SetupFailed,
		Virtual:     run.Facts.Virtual,
	})
}

// WithFaults adds what the faults in the history of a run can do to a correct system.
func WithFaults(run *checkers.Run) *checkers.Run {
	run.Faults = schedule.FaultEffects()
	for _, broken := range schedule.BrokenAssumptions(run.History) {
		run.Breaches = append(run.Breaches, checkers.BrokenAssumption(broken))
	}
	return run
}

// coverageOf returns the coverage that a schedule demands.
func coverageOf(planned schedule.Schedule) (all []coverage.Demand) {
	for _, d := range planned.Coverage {
		demand := coverage.Demand{
			What: d.String(), Params: d.Params, Leader: d.Leader, Times: d.Times, InForce: d.InForce, Operations: d.Operations,
		}
		if d.Fault != "" {
			demand.Faults = schedule.FaultsIn(d.Fault)
		}
		all = append(all, demand)
	}
	return all
}
