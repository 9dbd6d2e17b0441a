package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/simulation/reference"
	"github.com/capsize-raft/capsize/workloads"
)

// Simulation is a plan for reference nodes in virtual time. Its seed determines the run completely.
type Simulation struct {
	plan     Plan
	workload workloads.Workload
	schedule nemesis.Schedule
}

// minVirtualOpTimeout: some seeds have a network or a disk with which no operation is faster.
const minVirtualOpTimeout = 500 * time.Millisecond

// NewSimulation returns the simulation of a valid plan. It returns a [UsageError] for what cannot be simulated.
func NewSimulation(plan Plan) (*Simulation, error) {
	plan.applyDefaults()
	if plan.System != "raftnode" || plan.NodeBinary != "" || len(plan.NodeArgs) > 0 {
		return nil, InvalidValue("system", plan.System,
			"raftnode, the reference node of this program: only it can be simulated")
	}
	if plan.OpTimeout < minVirtualOpTimeout {
		return nil, InvalidValue("op-timeout", plan.OpTimeout,
			fmt.Sprintf("at least %s in a simulation, since the network of some seeds is slow", minVirtualOpTimeout))
	}
	s := &Simulation{plan: plan}
	var err error
	if s.workload, err = workloadsByName.get(plan.Workload)(&plan); err != nil {
		return nil, err
	}
	planned, err := plan.faults()
	if err != nil {
		return nil, err
	}
	if planned.WatchesLogs() {
		return nil, &UsageError{"schedule", plan.Schedule,
			"a step waits for a line of a log, which simulated nodes do not have: wait for a state or an event of a trace"}
	}
	for i, step := range planned.Steps {
		if !simulates(step) {
			return nil, &UsageError{"schedule", plan.Schedule,
				fmt.Sprintf("step %d: the fault %s cannot be simulated with these parameters", i+1, step.Fault)}
		}
	}
	s.schedule = planned.Expand(schedule.Circumstances{Nodes: plan.nodeNames(), TimeLimit: plan.TimeLimit,
		Works: reference.Works})
	for _, step := range s.schedule.Steps {
		if step.Lane == 0 && !simulates(step) {
			return nil, &UsageError{"nemesis", step.Entry, "this scenario cannot be simulated: use checker run"}
		}
	}
	return s, nil
}

// simulates reports whether virtual time has the fault of a valid step.
func simulates(step schedule.Step) bool {
	fault, _ := schedule.Named(step.Fault)
	return reference.Works(fault, fault.About().WithDefaults(step.Params))
}

// run simulates the plan. trace is as in [reference.Options].
func (s *Simulation) run(ctx context.Context, trace func(node string) io.WriteCloser) reference.Result {
	p := &s.plan
	return reference.Run(ctx, reference.Options{
		Seed: p.Seed, Nodes: p.nodeNames(), Workload: s.workload, Clients: p.Concurrency,
		Generator: p.paced(s.workload.NewGenerator(p.Seed, p.Concurrency)),
		TimeLimit: p.TimeLimit, OpTimeout: p.OpTimeout, RecoveryLimit: p.RecoveryLimit, Trace: trace, Schedule: s.schedule,
	})
}

func (s *Simulation) header() histories.Header {
	return histories.Header{Run: fmt.Sprintf("simulation-%d", s.plan.Seed), Started: reference.Epoch}
}

func (s *Simulation) facts() Facts {
	return Facts{
		ID: s.header().Run, Nodes: s.plan.nodeNames(), Version: Version(), Environment: environment(),
		Planned: len(s.schedule.Steps), States: true, Virtual: true,
	}
}

// Judge simulates the plan and judges it like a run, but writes nothing. It also returns how long the simulation
// lasted in virtual time.
func (s *Simulation) Judge(ctx context.Context) (*Judgement, time.Duration) {
	result := s.run(ctx, nil)
	r := &recorded{
		plan: s.plan, facts: Facts{Ended: reference.Epoch.Add(result.Lasted), Nodes: s.plan.nodeNames(),
			Planned: len(s.schedule.Steps), States: true, Virtual: true},
		history: &histories.History{Header: s.header(), Events: result.Events}, workload: s.workload,
		invariants: &checkers.InvariantsEvidence{Nodes: s.plan.nodeNames(), Events: result.Traced, Report: result.Invariants},
	}
	return r.judge(ctx), result.Lasted
}

// Run simulates the plan, writes a run directory and judges it.
func (s *Simulation) Run(ctx context.Context) (*Judgement, *reports.Run, error) {
	now := time.Now()
	dir, err := newDirectory(s.plan.Runs, s.plan.Name, now)
	if err != nil {
		return nil, nil, err
	}
	defer dir.Lock()()
	facts := s.facts()
	facts.Started, facts.Job = now, reports.JobOf(os.Getenv, string(dir))
	saved := s.plan
	if saved.Schedule != "" {
		saved.Schedule = filepath.Base(dir.Schedule()) // the copy in the run directory
	}
	if err := errors.Join(saved.saveFor("simulate", dir.Plan()), s.schedule.Save(dir.Schedule())); err != nil {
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
	if len(result.WarmUp) > 0 {
		const name = "warm-up.log"
		facts.Notes = append(facts.Notes, "a warm-up injected and healed faults before the clients began, at times below 0: "+
			name+" lists them")
		text := strings.Join(result.WarmUp, "\n") + "\n"
		problems = append(problems, os.WriteFile(filepath.Join(string(dir), name), []byte(text), 0o644))
	}
	if result.Broken != "" {
		facts.Notes = append(facts.Notes, "the simulation ended early: "+result.Broken)
	}
	if err := errors.Join(append(problems, s.writeHistory(dir, result.Events), facts.Save(dir))...); err != nil {
		return nil, nil, err
	}
	return Judge(ctx, dir)
}

func (s *Simulation) writeHistory(dir Directory, events []histories.Event) error {
	file, err := os.Create(dir.History())
	if err != nil {
		return fmt.Errorf("write the history: %w", err)
	}
	out, err := histories.NewWriter(file, s.header())
	for i := range events {
		if err == nil {
			err = out.Write(&events[i])
		}
	}
	if err == nil {
		err = out.Flush()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("write %s: %w", dir.History(), err)
	}
	return nil
}
