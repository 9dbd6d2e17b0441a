package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// virtualTime is the [runner] of a Go program in virtual time.
type virtualTime struct{}

func (virtualTime) command(path string) string { return rundir.PlanCommand(path, true) }

// wrappers are programs that start the real one, which a simulation would take for its command line.
var wrappers = []string{"sh", "bash", "env", "go", "nice", "taskset"}

// validate rejects what a program cannot do in virtual time.
func (virtualTime) validate(p *resolvedPlan) error {
	if p.HasSystemFile() {
		if err := p.validateVirtualFile(); err != nil {
			return err
		}
	}
	switch {
	case load.Workloads[p.Workload] == nil && slices.Contains(Workloads(), p.Workload):
		return InvalidValue("workload", p.Workload, "a built-in one, since the clients of a simulation are another process")
	case p.LibrarySnapshots < 0:
		return InvalidValue("library-snapshots", p.LibrarySnapshots, "a number of entries, or 0")
	case p.UpgradeTo != "":
		return &UsageError{Reason: "upgrade-to cannot be simulated: use checker run"}
	}
	return nil
}

// HasGoSource reports whether the plan names an adapter whose system can run in virtual time: see [System].Source.
func HasGoSource(p *Plan) bool {
	system := systemsByName.get(p.System)
	return system.Source != nil && system.Simulated != nil
}

func (p *resolvedPlan) validateVirtualFile() error {
	spec := p.system.file
	commands := spec.RequiredCommands()
	lacking := lists.Filter(slices.Sorted(maps.Keys(commands)), func(key string) bool {
		return !protocol.HasPackage(spec, commands[key])
	})
	var reason string
	switch {
	case len(spec.Client.Program) > 0 && !protocol.HasPackage(spec, spec.Client.Program):
		reason = protocol.NeedsPackage("client.program", spec.Client.Program)
	case len(lacking) > 0:
		reason = protocol.NeedsPackage(lacking[0], commands[lacking[0]])
	case len(spec.Start)+len(spec.Args) == 0:
		reason = "start must be the command line of the Go program, because a simulation does not read the image"
	case len(spec.Start) > 0 && slices.Contains(wrappers, filepath.Base(spec.Start[0])):
		reason = "start must be the command line of the Go program itself, not of " + spec.Start[0]
	default:
		return nil
	}
	return invalid("system-file", p.SystemFile, reason)
}

// buildVirtual returns the system of a valid plan in virtual time, and builds its program.
func (o RunOptions) buildVirtual(ctx context.Context, p *resolvedPlan) (*protocol.System, *virtual.Program, error) {
	if p.HasSystemFile() {
		return o.buildVirtualFile(ctx, p)
	}
	registered := p.system
	setup := protocol.SetupOf(&p.Plan)
	setup.Version = cmp.Or(setup.Version, registered.simulatedVersion, registered.release)
	system, err := protocol.NewSystem(registered.Simulated, setup, p.NodeNames())
	if err != nil {
		return nil, nil, err
	}
	// The source can depend on the working directory. Without one, the build reports the error.
	dir, _ := os.Getwd()
	input := virtual.Input{
		Name: p.System + " " + setup.Version + " " + dir, Adapter: registered.Simulated,
		WritesTraces: system.WritesTraces,
		Source:       func(ctx context.Context) (systems.Source, error) { return registered.Source(ctx, setup.Version) },
	}
	built, err := o.Session.simulators.Build(ctx, input, o.Out)
	if err != nil {
		return nil, nil, fmt.Errorf("build %s for virtual time: %w", p.systemName(), err)
	}
	return system, built, nil
}

func (o RunOptions) buildVirtualFile(ctx context.Context, p *resolvedPlan) (*protocol.System, *virtual.Program, error) {
	spec := new(*p.system.file)
	input := virtual.InputOfFile(spec)
	system, err := protocol.NewSystemOfFile(ctx, spec, p.NodeNames())
	if err != nil {
		return nil, nil, err
	}
	input.WritesTraces = system.WritesTraces
	built, err := o.Session.simulators.Build(ctx, input, o.Out)
	if err != nil && ctx.Err() == nil {
		err = invalid("system-file", p.SystemFile, fmt.Sprintf("package %s: %v", spec.Package, err))
	}
	return system, built, err
}

// BuildSimulator builds the program that runs a valid plan in virtual time, for machines without a compiler. It returns
// the file, and what the build has left out.
func (o RunOptions) BuildSimulator(ctx context.Context, plan Plan) (path string, limits []string, err error) {
	defer o.inSession()()
	resolved, err := resolve(plan)
	if err != nil {
		return "", nil, err
	}
	if NeedsSupervisor(&plan) {
		return "", nil, &UsageError{Reason: "only a Go program whose source is known has a simulator that can be built " +
			"for other machines: run the search on this machine, or with real processes"}
	}
	_, built, err := o.buildVirtual(ctx, resolved)
	if err != nil {
		return "", nil, err
	}
	return built.Path(), built.Limits, nil
}

func (virtualTime) describe(ctx context.Context, p *resolvedPlan, o RunOptions) (Description, error) {
	system, built, err := o.buildVirtual(ctx, p)
	if err != nil {
		return Description{}, err
	}
	sources, err := built.Sources()
	if err != nil {
		return Description{}, err
	}
	traits := Traits{ReportsLeader: system.Can.ReportsLeader()}
	return Description{
		Traits: traits, Name: p.systemName(), Durable: system.Data != "", Survey: p.virtualSurvey(system),
		Checksums: system.Can.Checksums, Sources: sources,
	}, nil
}

// virtualSurvey returns what a system supports in virtual time. Only the reference node loses the faults that need
// several groups if it has one, because the stored seeds of the other systems must keep their schedules.
func (p *resolvedPlan) virtualSurvey(system *protocol.System) schedule.Survey {
	if p.system.isReference {
		return p.surveyFor(nemesis.Schedule{}, system.Survey())
	}
	return system.Survey()
}

// execute lets a simulator run the plan. It asks Git for no commit, which would take longer than some simulations.
func (virtualTime) execute(ctx context.Context, r *run, planned nemesis.Schedule) error {
	p := r.plan
	system, built, err := r.options.buildVirtual(ctx, p)
	if err != nil {
		return err
	}
	if step := planned.NeedingTrace(); step > 0 && !system.WritesTraces {
		return fmt.Errorf("step %d waits for an event of a trace, but %s writes none", step, p.systemName())
	}
	r.DescribeSystem(system.Can, len(system.Groups.Names))
	facts := &rundir.Program{
		Limits: slices.Concat(built.Limits, system.Limits), LostChecks: built.LostChecks, Unobserved: built.Unobserved,
	}
	r.Update(func(f *rundir.Facts) {
		f.Virtual = true
		f.Release = cmp.Or(f.Release, built.Release, p.SystemVersion)
		f.Program = facts
	})
	complete, err := r.planVirtualFaults(planned, p.virtualSurvey(system))
	if err != nil {
		return err
	}
	if cluster, err := system.RealCluster(DefaultCluster(&p.Plan), complete); err != nil {
		r.Note("real processes cannot repeat this test, because %v", err)
	} else if p.LibrarySnapshots == 0 {
		facts.SetReal(r.Dir, cluster)
	}
	// A message takes time, so the times in the reference node's traces put each event after its causes.
	r.Update(func(f *rundir.Facts) { f.SharedClock = p.system.isReference && !complete.Needs(faultspec.Clocks) })
	r.recordCommit()
	result, err := built.Run(ctx, r.virtualJob(complete))
	r.code = result.Code
	err = cmp.Or(err, addSource(result.Moments, built))
	facts.Go = result.Go
	facts.Virtual = result.Virtual
	facts.Observed = result.Observed
	facts.HasMachines = result.HasMachines
	facts.Limits = append(facts.Limits, result.Limits...)
	r.Update(func(f *rundir.Facts) {
		f.Notes = slices.Concat(f.Notes, result.Notes, facts.Limits)
		f.SetupFailed = result.SetupFailed
		f.Moments = result.Moments
	})
	if result.Stacks != "" {
		const name = "goroutines.txt"
		r.Note("%s has the stacks of the running nodes at the first check that failed or timed out", name)
		r.reportProblem(files.WriteFile(filepath.Join(string(r.Dir), name), []byte(result.Stacks)))
	}
	switch {
	case result.HasHung:
		return &rundir.ProblemError{Kind: rundir.NodeHung, Node: result.Node, Err: errors.New(result.Problem)}
	case result.Node != "":
		return &launch.NodeError{
			Node: result.Node, Leaderless: result.Leaderless, BriefLeaders: result.BriefLeaders, Err: errors.New(result.Problem),
		}
	case result.Problem != "":
		return errors.New(result.Problem)
	}
	return err
}

// virtualJob returns the job of a run whose schedule has no random parts.
func (r *run) virtualJob(complete nemesis.Schedule) protocol.Job {
	p := r.plan
	job := protocol.Job{
		Plan: r.phasesPlan(), Faults: complete, WorkloadOptions: p.loadOptions(), Start: p.system.file.VirtualStart(),
		SecretFiles: secrets.Files(), History: r.Dir.History(), NodeDir: make(map[string]string), Watch: r.options.watch,
	}
	if p.HasSystemFile() {
		job.SystemFile = r.Dir.System()
	}
	job.RecoveryLimit += p.startAllowance()
	if job.ServeWithin > 0 {
		job.ServeWithin += p.startAllowance()
	}
	job.WorkloadOptions.Placement = nil
	job.Disturbed = complete.HasFaults()
	for _, node := range job.Nodes {
		job.NodeDir[node] = r.Dir.Node(node)
	}
	return job
}

// planVirtualFaults generates the random steps of a simulated program, and saves the result.
func (r *run) planVirtualFaults(planned nemesis.Schedule, survey schedule.Survey) (nemesis.Schedule, error) {
	c := r.plan.Circumstances(survey.Works)
	c.Survey = survey
	complete, err := planned.ExpandNamed(c)
	if err != nil {
		return complete, err
	}
	complete, err = r.plan.withCustomNames(complete)
	if err != nil {
		return complete, err
	}
	for i, step := range complete.PossibleSteps() {
		about := step.About()
		if support := survey.Support(about, about.WithDefaults(step.Params)); !support.Works {
			return complete, fmt.Errorf("step %d: the fault %s: %s", i+1, cmp.Or(step.Entry, step.Fault), support.Why)
		}
	}
	r.Update(func(f *rundir.Facts) { f.Planned = len(complete.Steps) })
	return complete, complete.Save(r.Dir.Schedule())
}
