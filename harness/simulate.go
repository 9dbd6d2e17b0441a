package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/verdict"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/simulation/reference"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads"
)

// Simulation is a plan for reference nodes in virtual time. Its seed determines the run completely.
type Simulation struct {
	plan     *resolvedPlan
	workload workloads.Workload
	schedule nemesis.Schedule
	options  verdict.Options
	groups   reference.Groups
	drawn    bool   // the plan does not determine the schedule
	replaced string // the headline of the undecided drawn test that this one replaces
	// replacedTest is what that test means for its sweep.
	replacedTest tally.Test
}

// minVirtualOpTimeout: some seeds have a network or a disk with which no operation is faster.
const minVirtualOpTimeout = 500 * time.Millisecond

// NewSimulation returns the simulation of a valid plan. It returns a [UsageError] for what cannot be simulated,
// and a [*schedule.Refusal] for such an entry of Nemesis.
func NewSimulation(plan Plan) (*Simulation, error) { return RunOptions{}.NewSimulation(plan) }

// NewSimulation is like the function [NewSimulation]. Of the options it uses only the faults.
func (o RunOptions) NewSimulation(given Plan) (*Simulation, error) {
	plan, err := given.resolve()
	if err != nil {
		return nil, err
	}
	plan.applyDefaults()
	if !plan.system.isReference || plan.NodeBinary != "" || len(plan.NodeArgs) > 0 {
		return nil, InvalidValue("system", plan.System,
			"raftnode, the reference node of this program: only it can be simulated")
	}
	if plan.OpTimeout < minVirtualOpTimeout {
		return nil, InvalidValue("op-timeout", plan.OpTimeout,
			fmt.Sprintf("at least %s in a simulation, since the network of some seeds is slow", minVirtualOpTimeout))
	}
	s := &Simulation{plan: plan, drawn: o.Faults != nil}
	if placed := plan.placement(); placed != nil {
		s.groups = reference.Groups{Count: plan.Groups, Main: placed.Main, Of: placed.GroupOf, Keys: placed.Keys}
	}
	if s.workload, err = plan.makeWorkload(); err != nil {
		return nil, err
	}
	if s.options, err = plan.judgeOptions("", new(rundir.Facts)); err != nil {
		return nil, err
	}
	planned, err := o.faults(plan)
	if err != nil {
		return nil, err
	}
	if planned.WatchesLogs() {
		return nil, &UsageError{"schedule", plan.Schedule,
			"a step waits for a line of a log, which simulated nodes do not have: wait for a state or an event of a trace"}
	}
	for i, step := range planned.PossibleSteps() {
		if err := s.checkStep(step); err != nil {
			return nil, &UsageError{"schedule", plan.Schedule, fmt.Sprintf("step %d: %v", i+1, err)}
		}
	}
	if s.schedule, err = planned.ExpandNamed(plan.circumstances(s.groups.Works)); err != nil {
		return nil, err
	}
	for _, step := range s.schedule.Steps {
		if step.Lane == 0 && s.checkStep(step) != nil {
			return nil, &UsageError{"nemesis", step.Entry, "this scenario cannot be simulated: use checker run"}
		}
	}
	return s, nil
}

// drawnRecoveryLimit allows for the backlog that a high rate leaves on the slowest disks and links of the simulator.
const drawnRecoveryLimit = time.Minute

// drawSimulation returns the simulation of a seed, with drawn values for the keys of the plan that are not set.
func drawSimulation(plan Plan, space explore.System, set plankey.Set) (*Simulation, error) {
	if !set[plankey.RecoveryLimit] {
		plan.RecoveryLimit = drawnRecoveryLimit
	}
	space.Checksums = slices.Contains(plan.ProbeFaults, faultspec.ProbeLimits)
	plan, faults := plan.Draw(plan.Seed, space, set)
	plan.ProbeEachNode, plan.StrictNames = false, false // only real runs use them
	nemesis := plan.Nemesis
	if len(faults.Steps) > 0 {
		plan.Nemesis = []string{"none"}
	}
	s, err := NewSimulation(plan)
	if err == nil && len(faults.Steps) > 0 {
		s.plan.Nemesis, s.schedule, s.drawn = nemesis, faults, true
	}
	return s, err
}

// simulatedSpace returns what a search varies in simulations of a plan. The simulator itself varies the settings of
// the nodes, together with the network and the disks that they must suit.
func simulatedSpace(plan *Plan) (explore.System, error) {
	space, err := plan.Space()
	space.Election, space.Latency, space.Works = simulatedElection, 100*time.Millisecond, reference.Works
	space.Settings, space.MaxLinkDelay = nil, 0
	// With the default flags each seed keeps the events that it has had.
	space.Deletes = false
	space.ExtraClients = false
	for _, state := range schedule.States {
		space.Events = append(space.Events, explore.Event{State: state, Count: 4})
	}
	// About how often a node records these events in a test.
	for count, kinds := range [][]string{
		1: {"snapInstall", "truncate", "confAppend"}, 2: {"boot", "leader", "confApply"},
		4: {"campaign", "votePersist", "voteSend"}, 16: {"snapTake", "compact", "append"},
	} {
		for _, kind := range kinds {
			space.Events = append(space.Events, explore.Event{Trace: kind, Count: count})
		}
	}
	return space, err
}

// checkStep returns an error unless virtual time has the fault of a valid step.
func (s *Simulation) checkStep(step schedule.Step) error {
	fault, _ := schedule.Named(step.Fault)
	switch params := fault.About().WithDefaults(step.Params); {
	case !reference.Works(fault, params):
		return fmt.Errorf("the fault %s cannot be simulated with these parameters", step.Fault)
	case !s.groups.Works(fault, params):
		return fmt.Errorf("the fault %s changes the members, which are fixed with several groups", step.Fault)
	}
	return nil
}

// run simulates the plan. trace is as in [reference.Options].
func (s *Simulation) run(ctx context.Context, trace func(node string) io.WriteCloser) reference.Result {
	p := s.plan
	return reference.Run(ctx, reference.Options{
		Seed: p.Seed, Nodes: p.nodeNames(), Workload: s.workload, Clients: p.Concurrency,
		Generator: p.paced(s.workload.NewGenerator(p.Seed, p.Concurrency)),
		TimeLimit: p.TimeLimit, OpTimeout: p.OpTimeout, RecoveryLimit: p.RecoveryLimit, Trace: trace, Schedule: s.schedule,
		Groups: s.groups, Overtime: p.Overtime, ProbeFaults: p.ProbeFaults, ValueSize: int64(p.ValueSize),
		ExtraClients: p.hasExtraClients(),
	})
}

// record returns the run of a result. facts has what depends on where and when it ran.
func (s *Simulation) record(dir Directory, facts rundir.Facts, result *reference.Result) *rundir.Run {
	facts.Nodes, facts.Planned, facts.States, facts.Virtual = s.plan.nodeNames(), len(s.schedule.Steps), true, true
	facts.Groups = s.groups.Count
	facts.Checksums = true
	header := histories.Header{Run: facts.ID, Started: reference.Epoch}
	return &rundir.Run{
		Dir: dir, Facts: facts, Schedule: s.schedule, History: &histories.History{Header: header, Events: result.Events},
		Keys: result.Keys,
	}
}

// Judge simulates the plan and judges it like a run, but writes nothing. It also returns how long the simulation
// lasted in virtual time.
func (s *Simulation) Judge(ctx context.Context) (*Judgement, time.Duration) {
	j := s.judge(ctx)
	return j.Judgement, j.lasted
}

// judged is a simulation that has run.
type judged struct {
	*Judgement
	simulation *Simulation
	lasted     time.Duration // in virtual time
	history    []histories.Event
	hadScript  bool // its seed ran a script before its drawn test, or instead of it
}

func (s *Simulation) judge(ctx context.Context) judged {
	result := s.run(ctx, nil)
	run, options := s.record("", rundir.Facts{Ended: reference.Epoch.Add(result.Lasted)}, &result), s.options
	options.Invariants = &checkers.InvariantsEvidence{
		Nodes: run.Facts.Nodes, Events: result.Traced, Report: result.Invariants,
	}
	judgement := verdict.Judge(ctx, run, options)
	return judged{Judgement: judgement, simulation: s, lasted: result.Lasted, history: result.Events}
}

// Run simulates the plan, writes a run directory and judges it.
func (s *Simulation) Run(ctx context.Context) (*Judgement, *reports.Run, error) {
	now := time.Now()
	dir, err := rundir.Create(s.plan.Runs, s.plan.Name, now)
	if err != nil {
		return nil, nil, err
	}
	defer dir.Lock()() // without the lock, checker clean finds no cluster to remove
	facts := rundir.NewFacts(dir, fmt.Sprintf("simulation-%d", s.plan.Seed), now, nil)
	facts.Promises = new(s.plan.system.promises)
	saved := s.plan.Plan
	if saved.Schedule != "" || s.drawn {
		saved.Schedule = filepath.Base(dir.Schedule()) // the copy in the run directory
	}
	if err := rundir.SavePlan(dir.Plan(), &saved, rundir.PlanCommand(dir.Plan(), true)); err != nil {
		return nil, nil, err
	}
	var problems []error
	result := s.run(ctx, func(node string) io.WriteCloser {
		err := os.MkdirAll(dir.Node(node), 0o755)
		file, createErr := os.Create(filepath.Join(dir.Node(node), "trace.jsonl"))
		problems = append(problems, err, createErr)
		return file
	})
	facts.Ended, facts.Interrupted = time.Now(), ctx.Err() != nil
	if s.replaced != "" {
		facts.Notes = append(facts.Notes, "nothing is drawn, because the drawn test of the seed was undecided: "+s.replaced)
	}
	if result.Broken != "" {
		facts.Notes = append(facts.Notes, "the simulation ended early: "+result.Broken)
	}
	if err := errors.Join(append(problems, s.record(dir, facts, &result).Save(nil))...); err != nil {
		return nil, nil, err
	}
	return Judge(ctx, dir)
}
