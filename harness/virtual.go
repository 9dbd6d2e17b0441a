package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/run/load"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/systems/command"
)

// virtualTime is the [runner] of a Go program in virtual time.
type virtualTime struct{}

func (virtualTime) command(path string) string { return rundir.PlanCommand(path, true) }

// wrappers are programs that start the real one, which a simulation would take for its command line.
var wrappers = []string{"sh", "bash", "env", "go", "nice", "taskset"}

// validate rejects what a program cannot do in virtual time.
func (virtualTime) validate(p *Plan) error {
	if p.SystemFile == "" {
		return InvalidValue("system", p.System, "a system file with the key package, to simulate a Go program")
	}
	spec, err := p.systemSpec()
	if err != nil {
		return err
	}
	formStep := slices.IndexFunc(spec.Form, func(step command.Step) bool {
		return len(step.Command) > 0 && !virtual.HasPackage(spec, step.Command)
	})
	var reason string
	switch {
	case spec.Package == "":
		reason = `the key package is missing: name the Go main package of a node, such as "package: ./cmd/node"`
	case len(spec.Client.Program) > 0 && !virtual.HasPackage(spec, spec.Client.Program):
		reason = needsPackage("client.program", spec.Client.Program)
	case formStep >= 0:
		reason = needsPackage("a command of form", spec.Form[formStep].Command)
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

// needsPackage explains that a command line cannot be simulated as it is.
func needsPackage(key string, argv []string) string {
	return fmt.Sprintf("%s is a child process, which cannot be simulated: describe HTTP requests, or name its "+
		`Go package, as in "packages: {%s: ./cmd/tool}"`, key, filepath.Base(argv[0]))
}

// buildVirtual builds the program of a valid plan, and returns what its system can do in virtual time.
func (p *Plan) buildVirtual(
	ctx context.Context, progress io.Writer,
) (*virtual.Program, *command.Spec, systems.Capabilities, error) {
	spec, err := p.systemSpec()
	if err != nil {
		return nil, nil, systems.Capabilities{}, err
	}
	options := virtual.BuildOptions{Progress: progress, Install: spec.Install, Helpers: spec.Packages}
	spec.Install = nil // it builds the real program
	system, err := command.New(ctx, spec)
	if err != nil {
		return nil, nil, systems.Capabilities{}, err
	}
	can := systems.CapabilitiesOf(system)
	if can.StatusCommand != nil && !virtual.HasPackage(spec, spec.Status.Command) {
		can.StatusCommand = nil
	}
	built, err := virtual.Build(ctx, spec.Directory, spec.Package, options)
	if err != nil && ctx.Err() == nil {
		err = &UsageError{"system-file", p.SystemFile, fmt.Sprintf("package %s: %v", spec.Package, err)}
	}
	return built, spec, can, err
}

func (virtualTime) describe(ctx context.Context, p *Plan, o RunOptions) (Description, error) {
	_, spec, can, err := p.buildVirtual(ctx, o.Out)
	if err != nil {
		return Description{}, err
	}
	traits := Traits{ReportsLeader: can.ReportsLeader()}
	return Description{
		Traits: traits, Name: p.systemName(), Durable: spec.Data != "", simulates: virtual.FaultsOf(spec),
	}, nil
}

// execute lets a simulator run the plan. It asks Git for no commit, which would take longer than some simulations.
func (virtualTime) execute(ctx context.Context, r *run, planned nemesis.Schedule) error {
	p := &r.plan
	built, spec, can, err := p.buildVirtual(ctx, r.options.Out)
	if err != nil {
		return err
	}
	r.DescribeSystem(can, len(spec.Layout().Names))
	real := p.DefaultCluster()
	if spec.OneAddress && real == "local" {
		real = "netns" // a local cluster could not be partitioned
	}
	facts := &rundir.Program{Limits: slices.Clone(built.Limits)}
	facts.SetReal(r.Dir, real)
	if spec.Status != nil && !can.ReportsLeader() {
		facts.Limits = append(facts.Limits, needsPackage("status.command", spec.Status.Command))
	}
	r.Update(func(f *Facts) {
		f.Virtual = true
		f.Program = facts
	})
	complete, err := r.planVirtualFaults(planned, virtual.FaultsOf(spec))
	if err != nil {
		return err
	}
	result, err := built.Run(ctx, r.virtualJob(complete))
	facts.Virtual = result.Virtual
	facts.Limits = append(facts.Limits, result.Limits...)
	r.Update(func(f *Facts) { f.Notes = slices.Concat(f.Notes, result.Notes, facts.Limits) })
	if result.Stacks != "" {
		const name = "goroutines.txt"
		r.Note("a node did not answer its final reads: %s has the stacks of all nodes", name)
		r.reportProblem(rundir.WriteFile(filepath.Join(string(r.Dir), name), []byte(result.Stacks)))
	}
	switch {
	case result.Node != "":
		return &phases.NodeError{Node: result.Node, Err: errors.New(result.Problem)}
	case result.Problem != "":
		return errors.New(result.Problem)
	}
	return err
}

// virtualJob returns the job of a run whose schedule has no random parts.
func (r *run) virtualJob(complete nemesis.Schedule) virtual.Job {
	p := &r.plan
	job := virtual.Job{
		Plan: p.phasesPlan(), System: r.Dir.System(), Settings: p.Settings, SecretFiles: secrets.Files(),
		Schedule: complete, LinkDelay: p.LinkDelay, Workload: p.Workload, Load: p.loadOptions(), Pace: p.pace(),
		History: r.Dir.History(), NodeDir: make(map[string]string),
	}
	job.Disturbed = len(complete.Steps) > 0
	for _, node := range job.Nodes {
		job.NodeDir[node] = r.Dir.Node(node)
	}
	return job
}

// planVirtualFaults generates the random steps of a simulated program, and saves the result.
func (r *run) planVirtualFaults(
	planned nemesis.Schedule, works func(schedule.Fault, schedule.Params) bool,
) (nemesis.Schedule, error) {
	complete, err := planned.ExpandNamed(r.plan.circumstances(works))
	if err != nil {
		return complete, err
	}
	for i, step := range complete.Steps {
		if fault, _ := schedule.Named(step.Fault); !works(fault, fault.About().WithDefaults(step.Params)) {
			return complete, fmt.Errorf("step %d: the fault %s cannot be simulated with these parameters and this "+
				"system file: use checker run", i+1, cmp.Or(step.Entry, step.Fault))
		}
	}
	r.Update(func(f *Facts) { f.Planned = len(complete.Steps) })
	return complete, complete.Save(r.Dir.Schedule())
}
