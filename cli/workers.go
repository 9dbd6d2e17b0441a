package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// clusterKeys are the keys of a plan that say where the workers run.
var clusterKeys = plankey.Names(plankey.Image, plankey.KubeContext, plankey.KubeNamespace)

// workerKeys are the flags that divide a command among machines, and change none of its tests.
var workerKeys = append([]string{"workers", "worker-cpus", "dry-run", "cron", "shard"}, clusterKeys...)

const maxWorkers = 1000

var cronSchedule = lazy.Compile(`^(@\w+|[\w*?/,-]+( +[\w*?/,-]+){4})$`)

// workerOptions say how a command is divided among machines, and whether this process is one of the parts.
type workerOptions struct {
	count  int // of workers; 0: the command runs here
	cpus   float64
	dryRun bool
	cron   string
	shard  string

	pod *jobs.Worker // in which this command runs; nil outside of a Job
}

// isAlone reports whether the command neither starts workers nor is one.
func (o *workerOptions) isAlone() bool { return o.count == 0 && o.pod == nil }

// addWorkerFlags adds the flags that divide a command among the pods of a Job.
func addWorkerFlags(cmd *cobra.Command, o *workerOptions) {
	f := cmd.Flags()
	f.IntVar(&o.count, "workers", 0, "divide the work among this many pods of a Kubernetes Job")
	f.Float64Var(&o.cpus, "worker-cpus", 1, "processors that each worker requests, with 1 GiB of memory for each")
	f.BoolVar(&o.dryRun, "dry-run", false, "print Kubernetes manifests that run the whole command inside the "+
		"cluster, instead of starting it")
	f.StringVar(&o.cron, "cron", "", "with --dry-run: print a CronJob with this schedule, such as @daily")
	for _, key := range clusterKeys {
		f.Lookup(key).Hidden = false
	}
	cmd.PreRunE = func(*cobra.Command, []string) error { return o.validate(f.Changed) }
}

func (o *workerOptions) validate(isSet func(flag string) bool) error {
	switch {
	case isSet("workers") && (o.count < 1 || o.count > maxWorkers):
		return harness.InvalidValue("--workers", o.count, fmt.Sprint("1 to ", maxWorkers))
	case !(o.cpus >= 0.01 && o.cpus <= 1000):
		return harness.InvalidValue("--worker-cpus", o.cpus, "0.01 to 1000")
	case isSet("cron") && (!o.dryRun || !cronSchedule.MatchString(o.cron)):
		return harness.InvalidValue("--cron", o.cron, "a schedule such as '0 2 * * *' or @daily, and --dry-run")
	case o.count == 0 && (o.dryRun || isSet("worker-cpus")):
		return &harness.UsageError{Reason: "--dry-run and --worker-cpus have no effect without --workers"}
	case o.count > 0 && (isSet("shard") || isSet("resume")):
		return &harness.UsageError{Reason: "--shard and --resume do not work with --workers: omit them"}
	}
	return nil
}

// newWorker returns the command that the pods of a Job run.
func newWorker(status *harness.Status) *cobra.Command {
	return &cobra.Command{
		Use: jobs.Command + " ACTION DIR [FILE]", Short: "Run inside a pod of --workers", Hidden: true,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			*status, err = jobs.Work(cmd.Context(), args, cmd.InOrStdin(), cmd.OutOrStdout(), executeIn)
			return err
		},
	}
}

// executeIn runs a command line in a worker.
func executeIn(ctx context.Context, pod *jobs.Worker, args []string, out io.Writer) (harness.Status, error) {
	var status harness.Status
	root := newRootIn(pod, &status)
	root.SetArgs(args)
	root.SetOut(out)
	err := root.ExecuteContext(ctx)
	return status, err
}

// hasWorkers is for code that all commands share, including those without [workerOptions].
func hasWorkers(cmd *cobra.Command) bool { return cmd.Flags().Changed("workers") }

// division is what differs between the commands that run on workers.
type division struct {
	unit    string        // what the progress counts
	units   uint64        // how many of them there are to divide; 0: any number
	seed    uint64        // that all workers share
	budget  time.Duration // of a worker; 0: none
	collect bool          // the workers continue after a finding
	runs    string
	out     io.Writer // for the progress

	plans, unused []harness.Plan // unused ones are only validated
	matrix, bugs  string         // paths of a matrix and of its known bugs
	nightly       bool           // the command is checker nightly, whose matrix has the plans
	arguments     []string       // that follow the flags
}

// onWorkers runs a command as a Job, and returns what join makes of its results. With --dry-run it returns nil.
func onWorkers[R any](
	cmd *cobra.Command, o *workerOptions, d division, join func(*jobs.Results) (*R, error),
) (*R, error) {
	if o.dryRun {
		d.out = cmd.ErrOrStderr()
	}
	job, err := newJob(cmd, o, d)
	if err != nil {
		return nil, err
	}
	if o.dryRun {
		return nil, printManifests(cmd, job, o.cron, d.budget)
	}
	var joined *R
	err = runJob(job, cmd.Context(), func(results *jobs.Results) (err error) {
		joined, err = join(results)
		return err
	})
	return joined, err
}

func printManifests(cmd *cobra.Command, job *jobs.Job, cron string, budget time.Duration) error {
	if job.Image == harness.DefaultPlan().Image { // it has no checker
		job.Image = "capsize"
	}
	var variables []string
	if to, _ := webhook(cmd); to != nil { // the command has validated it, or has no such flag
		variables = append(variables, notifyVariable)
	}
	// The time allows for retries, and for workers that wait for room in the cluster.
	timeout := 3*cmp.Or(budget, 8*time.Hour) + time.Hour
	return job.Print(cmd.OutOrStdout(), cron, timeout, variables...)
}

func newJob(cmd *cobra.Command, o *workerOptions, d division) (*jobs.Job, error) {
	if d.units > 0 && uint64(o.count) > d.units {
		return nil, harness.InvalidValue("--workers", o.count, fmt.Sprintf("at most %d, one for each %s", d.units, d.unit))
	}
	if err := checkWorkerClusters(cmd, d.plans); err != nil {
		return nil, err
	}
	dir, err := realWorkingDirectory()
	if err != nil {
		return nil, fmt.Errorf("find the working directory: %w", err)
	}
	task := jobs.Task{
		Args: append([]string{cmd.Name()}, forwardedFlags(cmd, o.dryRun, d)...), Env: make(map[string]string),
		Workers: o.count, Collect: d.collect, Dir: dir, Attached: !o.dryRun,
	}
	plan, from, err := configure(cmd)
	if err != nil {
		return nil, err
	}
	config := ""
	if !d.nightly {
		if d.plans[0].Cluster == "kubernetes" { // a pod has no contexts, and knows its namespace
			task.Args = append(task.Args, "--image="+plan.Image, "--kube-context=", "--kube-namespace=")
		}
		config = forwardConfiguration(&task, from)
	}
	if len(d.arguments) > 0 {
		task.Args = slices.Concat(task.Args, []string{"--"}, d.arguments)
	}
	out := progressTo(cmd, d.out)
	job := &jobs.Job{
		Task: task, Client: kubectl.Client{Context: plan.KubeContext, Namespace: plan.KubeNamespace}, Image: plan.Image,
		CPUs: o.cpus, Runs: d.runs, Unit: d.unit, Out: out, Terminal: isTerminal(out),
	}
	if err := job.AddDocuments(cmd.Context(), config, d.matrix); err != nil {
		return nil, err
	}
	if err := job.AddFiles(cmd.Context(), "", d.bugs); err != nil {
		return nil, err
	}
	return job, addPlans(job, cmd.Context(), d.plans, d.unused)
}

// realWorkingDirectory resolves links, so that ".." means the same in the workers.
func realWorkingDirectory() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(dir)
}

// forwardConfiguration gives a task the variables and the configuration file of a plan. It returns the path of that
// file; "" if there is none.
func forwardConfiguration(task *jobs.Task, from *sources) (config string) {
	for _, key := range plankey.All {
		if from.origin(key) == byVariable && !slices.Contains(workerKeys, key.Name) {
			task.Env[variableOf(key.Name)] = os.Getenv(variableOf(key.Name))
		}
	}
	if !files.Exists(from.file) {
		return ""
	}
	dir, _ := filepath.EvalSymlinks(filepath.Dir(from.file)) // as in sources.dir
	config = filepath.Join(dir, filepath.Base(from.file))
	task.Args = append(task.Args, "--config="+config)
	return config
}

// forwardedFlags returns the flags for the workers. Those of a CronJob choose other seeds each time.
func forwardedFlags(cmd *cobra.Command, dryRun bool, d division) (args []string) {
	for _, flag := range givenFlags(cmd, append([]string{"runs", "config", "notify", "base"}, workerKeys...)...) {
		args = append(args, "--"+flag.Name+"="+flagText(flag))
	}
	if dryRun {
		return args
	}
	if !d.nightly { // which returns its result in a file
		args = append(args, "--json")
	}
	return append(args, "--quiet", fmt.Sprint("--seed=", d.seed))
}

// checkWorkerClusters refuses a command of which no test can run in a restricted pod, and warns of single tests.
func checkWorkerClusters(cmd *cobra.Command, tests []harness.Plan) error {
	others := lists.Filter(tests, func(p harness.Plan) bool {
		return !slices.Contains([]string{"local", "kubernetes", plans.Virtual}, p.Cluster)
	})
	reason := "a worker can use only the clusters local and kubernetes"
	first := &tests[0]
	if !slices.ContainsFunc(tests, func(p harness.Plan) bool {
		return p.Cluster != "local" || p.System != first.System || p.SystemFile != first.SystemFile
	}) {
		// The workers report a system that cannot be made.
		if traits, _ := (harness.RunOptions{Installed: true}).TraitsOf(cmd.Context(), first); traits.OneAddress {
			others = tests
			reason = "each node of this system needs its own address, so workers need the cluster kubernetes"
		}
	}
	if len(others) == len(tests) {
		return &harness.UsageError{Reason: reason}
	}
	if len(others) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the harness will fail in %d of the tests, because %s\n", len(others), reason)
	}
	return nil
}
