package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/command"
)

// isVirtual reports whether the nodes are a Go program in virtual time.
func (p *Plan) isVirtual() bool { return p.Cluster == virtual.Cluster }

// wrappers are programs that start the real one, which a simulation would take for its command line.
var wrappers = []string{"sh", "bash", "env", "go", "nice", "taskset"}

// validateVirtual rejects what a program cannot do in virtual time.
func (p *Plan) validateVirtual() error {
	if !p.isVirtual() {
		return nil
	}
	if p.SystemFile == "" {
		return InvalidValue("system", p.System, "a system file with the key package, to simulate a Go program")
	}
	spec, err := p.systemSpec()
	if err != nil {
		return err
	}
	var reason string
	switch {
	case spec.Package == "":
		reason = `the key package is missing: name the Go main package of a node, such as "package: ./cmd/node"`
	case len(spec.Client.Program) > 0:
		reason = "client.program is a process in real time, which cannot reach simulated nodes: describe HTTP requests"
	case slices.ContainsFunc(spec.Form, func(step command.Step) bool { return len(step.Command) > 0 }):
		reason = "a command of form is a child process, which cannot be simulated: describe an HTTP request"
	case len(spec.Start) == 0:
		reason = "start must be the command line of the Go program, because a simulation does not read the image"
	case slices.Contains(wrappers, filepath.Base(spec.Start[0])):
		reason = "start must be the command line of the Go program itself, not of " + spec.Start[0]
	case load.Workloads[p.Workload] == nil && slices.Contains(Workloads(), p.Workload):
		return InvalidValue("workload", p.Workload, "a built-in one, since the clients of a simulation are another process")
	case p.StrictNames || p.UpgradeTo != "":
		return &UsageError{Reason: "strict-names and upgrade-to cannot be simulated: use checker run"}
	default:
		return nil
	}
	return &UsageError{"system-file", p.SystemFile, reason}
}

// buildVirtual builds the program of a valid plan, and returns what its system can do in virtual time.
func (p *Plan) buildVirtual(ctx context.Context) (*virtual.Program, *command.Spec, systems.Capabilities, error) {
	spec, err := p.systemSpec()
	if err != nil {
		return nil, nil, systems.Capabilities{}, err
	}
	spec.Install = nil // it builds the real program
	system, err := command.New(ctx, spec)
	if err != nil {
		return nil, nil, systems.Capabilities{}, err
	}
	can := systems.CapabilitiesOf(system)
	can.StatusCommand = nil // it would be a child process
	built, err := virtual.Build(ctx, spec.Directory, spec.Package)
	if err != nil && ctx.Err() == nil {
		err = &UsageError{"system-file", p.SystemFile, fmt.Sprintf("package %s: %v", spec.Package, err)}
	}
	return built, spec, can, err
}

// describeVirtual is [Describe] for a program in virtual time.
func (p *Plan) describeVirtual(ctx context.Context) (Description, error) {
	_, spec, can, err := p.buildVirtual(ctx)
	if err != nil {
		return Description{}, err
	}
	traits := Traits{ReportsLeader: can.ReportsLeader()}
	return Description{Traits: traits, Name: p.systemName(), Durable: spec.Data != ""}, nil
}

// simulate is [run.execute] in virtual time.
func (r *run) simulate(ctx context.Context) error {
	p := &r.plan
	built, spec, can, err := p.buildVirtual(ctx)
	if err != nil {
		return err
	}
	can.Groups = max(can.Groups, len(spec.Layout().Names))
	r.recordCapabilities(can)
	real := p.DefaultCluster()
	if spec.OneAddress && real == "local" {
		real = "netns" // a local cluster could not be partitioned
	}
	facts := &rundir.Program{Limits: slices.Clone(built.Limits)}
	facts.SetReal(r.dir, real)
	if spec.Status != nil && can.Status == nil {
		facts.Limits = append(facts.Limits, "status.command is a child process, which cannot be simulated")
	}
	r.update(func(f *Facts) { f.Virtual, f.Program = true, facts })
	if err := r.planVirtualFaults(); err != nil {
		return err
	}
	job := virtual.Job{
		ID: r.facts.ID, System: r.dir.System(), Settings: p.Settings, NodeEnv: p.NodeEnv, Schedule: r.dir.Schedule(),
		Workload: p.Workload, Load: p.loadOptions(), Pace: p.pace(), Clients: p.Concurrency, OpTimeout: p.OpTimeout,
		ReadyLimit: p.ReadyLimit, RecoveryLimit: p.RecoveryLimit, LinkDelay: p.LinkDelay, History: r.dir.History(),
		NodeDir: make(map[string]string), ProbeLimit: p.probeLimit(),
		ProbeEachNode: p.ProbeEachNode && p.Nodes > 2 && p.quorumServes().Bound > 0,
	}
	for _, node := range p.nodeNames() {
		job.NodeDir[node] = r.dir.Node(node)
	}
	if p.promisesEventual() {
		job.Convergence = consistency.Convergence
	}
	result, err := built.Run(ctx, job)
	facts.Virtual, facts.Limits = result.Virtual, append(facts.Limits, result.Limits...)
	r.update(func(f *Facts) { f.Notes = append(f.Notes, facts.Limits...) })
	if result.Stacks != "" {
		const name = "goroutines.txt"
		r.note("a node did not answer its final reads: %s has the stacks of all nodes", name)
		err = errors.Join(err, rundir.WriteFile(filepath.Join(string(r.dir), name), []byte(result.Stacks)))
	}
	switch {
	case result.Node != "":
		return withKind(rundir.NodeFailed, result.Node, errors.New(result.Problem))
	case result.Problem != "":
		return errors.New(result.Problem)
	}
	return err
}

// planVirtualFaults saves the schedule of a simulated program.
func (r *run) planVirtualFaults() error {
	planned, err := r.plan.faults()
	if err != nil {
		return err
	}
	complete, err := planned.ExpandNamed(r.plan.circumstances(virtual.Simulates))
	if err != nil {
		return err
	}
	for i, step := range complete.Steps {
		if fault, _ := schedule.Named(step.Fault); !virtual.Simulates(fault, fault.About().WithDefaults(step.Params)) {
			return fmt.Errorf("step %d: the fault %s cannot be simulated with these parameters: use checker run", i+1,
				cmp.Or(step.Entry, step.Fault))
		}
	}
	r.update(func(f *Facts) { f.Planned = len(complete.Steps) })
	return complete.Save(r.dir.Schedule())
}
