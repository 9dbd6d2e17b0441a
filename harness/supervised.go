package harness

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/lockstep"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// supervisedTime is the [runner] of any Linux program in virtual time. It starts a copy of this executable under the
// supervisor of package lockstep, which performs an ordinary local run there (see supervisedcopy.go). The build comes
// before that and the verdict after it, so both take place in this process.
type supervisedTime struct{}

// NeedsSupervisor reports whether the plan's system is no Go program whose source Capsize knows. In virtual time it
// then runs under a supervisor, which is far slower than the simulator of Go programs, and needs ptrace.
func NeedsSupervisor(p *Plan) bool {
	if p.HasSystemFile() {
		return fileDefaults(p).Package == ""
	}
	return !HasGoSource(p) || p.NodeBinary != ""
}

func isSupervised(p *Plan) bool {
	return p.Cluster == plans.Virtual && NeedsSupervisor(p)
}

// isSimulatedProgram reports whether the plan runs in the simulator of Go programs.
func isSimulatedProgram(p *Plan) bool {
	return p.Cluster == plans.Virtual && !NeedsSupervisor(p)
}

func (supervisedTime) command(path string) string { return rundir.PlanCommand(path, true) }

const useRealProcesses = "test it with real processes, by checker run or checker explore"

func (supervisedTime) validate(p *resolvedPlan) error {
	refuse := func(reason string) error { return &UsageError{Reason: reason + ": " + useRealProcesses} }
	switch spec := p.system.file; {
	case runtime.GOOS != "linux" || runtime.GOARCH != "amd64":
		return refuse("only a Go program with the key package runs in virtual time here, because any other needs Linux " +
			"on amd64")
	case !slices.Contains(builtInSystems, p.System):
		return refuse("the adapter of " + p.System + " is registered by this program, so it cannot run in virtual time")
	case load.Workloads[p.Workload] == nil && slices.Contains(Workloads(), p.Workload):
		return InvalidValue("workload", p.Workload, "a built-in one, since the clients of a simulation are another process")
	case spec.Image != "":
		return refuse("a program in an image cannot run in virtual time, unless it is in Go and the file has the key " +
			"package")
	case p.UpgradeTo != "":
		return &UsageError{Reason: "upgrade-to cannot be simulated: use checker run"}
	case p.LibrarySnapshots != 0:
		return InvalidValue("library-snapshots", p.LibrarySnapshots, "0, because only a Go program with package has it")
	}
	return nil
}

// builtInSystems are those that the supervised copy knows, because it starts before a program can register others.
var builtInSystems = Systems()

func (supervisedTime) describe(ctx context.Context, p *resolvedPlan, o RunOptions) (Description, error) {
	if err := (RunOptions{}).validateResolved(p); err != nil {
		return Description{}, err
	}
	if _, err := o.makeSystem(ctx, p); err != nil {
		return Description{}, err
	}
	return o.Session.describeSupervised(ctx, p)
}

// describeSupervised asks the agents under a supervisor which faults they support. The system must be built.
func (s *Session) describeSupervised(ctx context.Context, p *resolvedPlan) (described Description, err error) {
	limits := s.startRecord(p).Limits()
	j, err := p.supervisedJob(supervisedTask{Describes: true}, nemesis.Schedule{}, limits.CreatesData)
	if err != nil {
		return described, err
	}
	key := fmt.Sprintf("%q", []any{
		j.Files[systemName], j.Links, p.System, p.SystemVersion, p.NodeBinary, p.Nodes, p.Groups,
	})
	text, err := remembered(&s.supervisedDescriptions, key, func() (string, error) {
		result, err := runSupervised(ctx, j)
		return result.Output, err
	})
	if err != nil {
		return described, err
	}
	if err := json.Unmarshal([]byte(text), &described); err != nil {
		return described, fmt.Errorf("read what the supervised agents support: %w", err)
	}
	for ability, why := range limits.Lacks {
		described.Survey = described.Survey.Without(ability, why)
		described.LeftOut = append(described.LeftOut, ability+" faults, because "+why)
	}
	return described, nil
}

// execute chooses the faults, and lets a supervised copy of this executable run the test.
func (supervisedTime) execute(ctx context.Context, r *run, planned nemesis.Schedule) error {
	facts := &rundir.Program{IsSupervised: true}
	facts.SetReal(r.Dir, "local")
	r.Update(func(f *rundir.Facts) { f.Program = facts })
	r.recordCommit()
	system, err := r.options.makeSystem(ctx, r.plan)
	if err != nil {
		return err
	}
	facts.Checksums, err = r.plan.checksumsOf(ctx, system)
	if err != nil {
		return err
	}
	if err := savePlan(&r.saved, r.Dir.Plan(), rundir.ListChecksums(facts.Checksums)...); err != nil {
		return err
	}
	described, err := r.options.Session.describeSupervised(ctx, r.plan)
	if err != nil {
		return err
	}
	planned.Prepared = r.preparedFor(planned, described.Survey)
	complete, err := r.makeSchedule(planned, described.Survey)
	if err != nil {
		return err
	}
	// A script demands that the nodes are prompt, and so does any test until its first fault.
	const delayEvery = 4
	task := supervisedTask{Failovers: r.failovers()}
	task.DelaysThreads = complete.Script == nil && r.plan.Seed%delayEvery == 0
	if task.DelaysThreads && len(complete.Steps) > 0 {
		r.Note("the seed lets one thread of a node at a time fall behind the others")
	}
	facts.Virtual, err = r.supervise(ctx, task, complete)
	hasFailedStart := slices.ContainsFunc(r.Facts().Failures, func(p rundir.Problem) bool {
		return p.Kind == rundir.NodeFailed
	})
	if err == nil && ctx.Err() == nil {
		r.recordStart(complete, !hasFailedStart, hasFailedStart)
	}
	return err
}

// supervise performs a task in the directory of the run, adds what it has observed to the facts, and returns the
// virtual time that it took.
func (r *run) supervise(ctx context.Context, task supervisedTask, complete nemesis.Schedule) (time.Duration, error) {
	j, err := r.plan.supervisedJob(task, complete, r.limits.CreatesData)
	if err != nil {
		return 0, err
	}
	j.Mounts[runName] = string(r.Dir)
	if !secrets.InUse() { // only the copy could hide them all, and that moves the lines
		j.SavedLogs = filepath.Dir(Directory(filepath.Join(job.Root, runName)).Node(r.plan.NodeNames()[0]))
	}
	j.Trace = os.Getenv(traceVariable)
	j.Inspection = r.inspection
	j.Watch = r.options.watch
	if err := r.Recorder.Close(); err != nil {
		return 0, err
	}
	empty, err := os.ReadFile(r.Dir.History())
	if err != nil {
		return 0, err
	}
	result, err := runSupervised(ctx, j)
	if result.Refused != "" {
		r.Note("these calls have failed under the supervisor, as on a kernel that lacks them: %s", result.Refused)
	}
	if info, statErr := os.Stat(r.Dir.History()); statErr != nil || info.Size() == 0 { // it has ended before the clients
		err = errors.Join(err, files.WriteFile(r.Dir.History(), empty))
	}
	if err != nil {
		return result.Elapsed, err
	}
	observed, err := rundir.LoadFacts(r.Dir)
	if err != nil {
		return result.Elapsed, err
	}
	observed.Moments = result.Moments
	r.Update(func(f *rundir.Facts) { *f = withObservations(*f, observed) })
	return result.Elapsed, nil
}

// withObservations returns the facts of a supervised copy, with those that only its caller knows.
func withObservations(own, observed rundir.Facts) rundir.Facts {
	observed.ID = own.ID
	observed.Started = own.Started
	observed.Version = own.Version
	observed.Release = cmp.Or(own.Release, observed.Release)
	observed.WorkingCopy = own.WorkingCopy
	observed.Job = own.Job
	observed.Environment = own.Environment
	observed.Planned = own.Planned
	observed.Promises = own.Promises
	observed.Program = own.Program
	observed.Notes = slices.Concat(own.Notes, observed.Notes)
	observed.Problems = slices.Concat(own.Problems, observed.Problems)
	observed.Failures = slices.Concat(own.Failures, observed.Failures)
	return observed
}

// startSupervised starts the cluster of the run under a supervisor, removes it, and returns how long that took.
func (r *run) startSupervised(ctx context.Context, prepared nemesis.Schedule) (time.Duration, error) {
	took, err := r.supervise(ctx, supervisedTask{OnlyStarts: true}, prepared)
	failures := r.Facts().Failures
	switch {
	case err != nil || len(failures) == 0:
		return took, err
	case failures[0].Kind == rundir.NodeFailed:
		return took, &launch.NodeError{Node: failures[0].Node, Err: errors.New(failures[0].Text)}
	}
	return took, errors.New(failures[0].Text)
}

// doctorSupervised is [Doctor] for a valid plan without faults.
func (p *resolvedPlan) doctorSupervised(ctx context.Context, o RunOptions) (schedule.Survey, error) {
	described, err := supervisedTime{}.describe(ctx, p, o)
	if err != nil {
		return nil, err
	}
	return described.Survey, o.withTemporaryRun(*p, func(r *run) error {
		_, err := r.startSupervised(ctx, nemesis.Schedule{})
		return err
	})
}

// runSupervised runs a copy of this executable, and returns an error unless that has completed its task.
func runSupervised(ctx context.Context, j job.Job) (job.Result, error) {
	const maxOutput = 2000
	j.OnProgress = announce.MeterOf(ctx).Note
	result, err := lockstep.Run(ctx, j)
	switch {
	case errors.Is(err, lockstep.ErrUnavailable):
		return result, fmt.Errorf("%w. Without it only a Go program with the key package runs in virtual time, so %s",
			err, useRealProcesses)
	case result.HungHost != "":
		return result, &rundir.ProblemError{Kind: rundir.NodeHung, Node: result.HungHost, Err: err}
	case err != nil:
		return result, err
	case result.WasInspected:
		return result, errInspected
	case result.Status == 0:
		return result, nil
	case ctx.Err() != nil:
		return result, ctx.Err()
	}
	return result, fmt.Errorf("the checker has ended with the status %d under the supervisor: %s", result.Status,
		words.Short(strings.TrimSpace(result.Output), maxOutput))
}

// traceVariable names a file for [job.Job.Trace].
const traceVariable = "_CAPSIZE_TRACE_CALLS"

// supervisedDate is the day on which virtual time begins, unless the system file has virtual-date.
var supervisedDate = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// supervisedJob returns the job for a task.
//
// Whatever the copy reads can change the order of its threads. So the job has nothing that differs between a test of a
// search and its repetition from a run directory, a saved test or a report: no name or path of the run or of the
// user's files, and the chosen faults in place of the way in which they were chosen.
func (p *resolvedPlan) supervisedJob(task supervisedTask, complete nemesis.Schedule, createsData bool) (
	j job.Job, err error,
) {
	executable, err := os.Executable()
	if err != nil {
		return j, fmt.Errorf("find this program's file: %w", err)
	}
	j = job.Job{
		Argv: []string{filepath.Join(job.Root, checkerName), self.Argument(supervisedProgram)}, Seed: p.Seed,
		Start: cmp.Or(p.system.file.VirtualStart(), supervisedDate), ServesFUSE: complete.Needs(agent.Disks),
		Files: make(map[string][]byte), Mounts: map[string]string{checkerName: executable}, Links: make(map[string]string),
		Env: supervisedEnvironment(), Hosts: filepath.Join(job.Root, hostsName),
	}
	task.ServesFUSE = j.ServesFUSE
	task.SecretFiles = secrets.Files()
	known, later := splitFuture(complete)
	var errs [5]error
	j.Files[taskName], errs[0] = json.Marshal(task)
	j.Files[planName], errs[1] = yaml.Marshal(p.supervisedPlan(j.Links))
	j.Files[scheduleName], errs[2] = known.Marshal()
	j.Files[futureName], errs[3] = marshalFuture(p.TimeLimit, later)
	if p.HasSystemFile() {
		j.Files[systemName], errs[4] = p.supervisedSystemFile(createsData, j.Links)
	}
	return j, errors.Join(errs[:]...)
}

// linkTo returns a path of a directory that is the same wherever the user keeps it, and adds the link for that to
// links. Paths that begin there may lead up by the given number of levels.
func linkTo(dir string, levels int, name string, links map[string]string) string {
	top := dir
	for range levels {
		top = filepath.Dir(top)
	}
	links[name] = top
	return filepath.Join(job.LinkRoot, name, strings.TrimPrefix(dir, top))
}

// upwards matches the part of a relative path that leads up.
var upwards = lazy.Compile(`(\.\./)*\.\.`)

// supervisedSystemFile returns the text of the system file, without comments and without its origin.
func (p *resolvedPlan) supervisedSystemFile(createsData bool, links map[string]string) ([]byte, error) {
	spec := *p.system.file
	spec.CopyOf = new(command.Origin)
	if createsData {
		spec.CreatesData = new(true)
	}
	dir, err := os.MkdirTemp("", "capsize-system-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // what remains only takes space
	path := filepath.Join(dir, systemName)
	marshal := func() ([]byte, error) {
		if err := spec.Save(path); err != nil {
			return nil, err
		}
		return os.ReadFile(path)
	}
	text, err := marshal()
	if err != nil || len(secrets.Files()) > 0 { // these are known by their real paths
		return text, err
	}
	levels := 0
	for _, up := range upwards.FindAllString(string(text), -1) {
		levels = max(levels, strings.Count(up, ".."))
	}
	spec.Directory = linkTo(spec.Directory, levels, "system", links)
	return marshal()
}

// supervisedPlan returns the plan of the copy, and adds the links that it needs.
func (p *resolvedPlan) supervisedPlan(links map[string]string) Plan {
	usual := DefaultPlan()
	plan := withRelease(p.Plan)
	plan.Name = "supervised"
	plan.Runs = job.Root
	plan.Cluster = "local"
	plan.TimeLimit = usual.TimeLimit // the true one is a part of the future
	plan.BasePort = 0
	plan.KeepData = false
	plan.Hold = 0
	plan.AgentBinary = ""
	plan.Nemesis = nil
	plan.NemesisInterval = usual.NemesisInterval
	plan.NemesisOverlap = usual.NemesisOverlap
	plan.Swarm = false
	plan.Stagger = false
	plan.OptionalFaults = nil
	plan.OutageLimit = 0
	plan.Schedule = filepath.Join(job.Root, scheduleName)
	if plan.HasSystemFile() {
		plan.SystemFile = filepath.Join(job.Root, systemName)
	}
	if plan.NodeBinary != "" && files.Exists(plan.NodeBinary) {
		program, _ := filepath.Abs(plan.NodeBinary) // it exists, so there is a working directory
		plan.NodeBinary = filepath.Join(linkTo(filepath.Dir(program), 0, "program", links), filepath.Base(program))
	}
	return plan
}

// inheritedVariables say where programs and their libraries are. The other variables of the environment stay outside,
// because they differ between two shells.
var inheritedVariables = []string{
	"PATH", "HOME", "XDG_CACHE_HOME", "LD_LIBRARY_PATH", "JAVA_HOME", "CLASSPATH", "PYTHONPATH", "PYTHONHOME",
	"PYENV_ROOT", "PYENV_VERSION", "VIRTUAL_ENV", "NODE_PATH", "GEM_HOME", "GEM_PATH", "DOTNET_ROOT", "ERL_LIBS",
}

func supervisedEnvironment() (environment []string) {
	variables := map[string]string{
		"TZ": "UTC", "LANG": "C.UTF-8",
		// Otherwise a node could not rename a temporary file into its own directory.
		"TMPDIR": filepath.Dir(job.Root),
		// Otherwise the second run would find files that the first one lacked.
		"PYTHONDONTWRITEBYTECODE": "1",
		"UV_USE_IO_URING":         "0",
		"OPENSSL_ia32cap":         "~0x4000000000000010:~0x40000", // no rdrand, rdtsc or rdseed
	}
	for _, name := range slices.Concat(inheritedVariables, secrets.Variables()) {
		if value := secrets.Getenv(name); value != "" {
			variables[name] = value
		} else { // the number of variables would change the random numbers of Go's runtime
			variables["_UNSET_"+name] = ""
		}
	}
	variables["PATH"] = supervisedPath(variables["PATH"])
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		environment = append(environment, name+"="+variables[name])
	}
	return environment
}

// supervisedPath returns a PATH that finds the same programs as the given one. It always has the same length, unless it
// is very long, because that length moves the stack and the heap of every process.
func supervisedPath(given string) string {
	const length, filler = 2048, "/nonexistent"
	var dirs []string
	for _, dir := range filepath.SplitList(given) {
		entries, err := os.ReadDir(dir)
		isUseless := filepath.IsAbs(dir) && (errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0)
		if !isUseless && !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	path := strings.Join(append(dirs, filler), string(filepath.ListSeparator))
	return path + strings.Repeat("/", length-len(path)%length)
}

// checksumsOf returns the checksums of the files that each node gets, and of the interpreter that a file starts.
func (p *resolvedPlan) checksumsOf(ctx context.Context, system systems.System) (map[string]string, error) {
	copied, err := system.Files(ctx)
	if err != nil {
		return nil, fmt.Errorf("prepare %s: %w", system.Name(), err)
	}
	paths := make(map[string]string)
	for _, file := range copied {
		paths[file.Name] = file.Local
	}
	if start := p.system.file.Start; len(start) > 0 && filepath.IsAbs(start[0]) {
		paths[start[0]] = start[0]
	}
	return rundir.ChecksumsOf(paths), nil
}
