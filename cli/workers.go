package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/cli/internal/jobs"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/deploy/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// clusterKeys are the keys of a plan that say where the workers run.
var clusterKeys = []string{"image", "kube-context", "kube-namespace"}

// workerKeys are the flags that divide a command among machines, and change none of its tests.
var workerKeys = append([]string{"workers", "worker-cpus", "dry-run", "cron", "shard"}, clusterKeys...)

const maxWorkers = 1000

var cronSchedule = regexp.MustCompile(`^(@\w+|[\w*?/,-]+( +[\w*?/,-]+){4})$`)

func addWorkerFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	workers := f.Int("workers", 0, "divide the work among this many pods of a Kubernetes Job")
	cpus := f.Float64("worker-cpus", 1, "processors that each worker requests, with 1 GiB of memory for each")
	dryRun := f.Bool("dry-run", false, "print manifests that need no checker outside the cluster")
	cron := f.String("cron", "", "with --dry-run: print a CronJob with this schedule, such as @daily")
	for _, key := range clusterKeys {
		if f.Lookup(key) == nil {
			f.String(key, "", usageOf[key])
		}
		f.Lookup(key).Hidden = false
	}
	cmd.PreRunE = func(*cobra.Command, []string) error {
		switch {
		case f.Changed("workers") && (*workers < 1 || *workers > maxWorkers):
			return harness.InvalidValue("--workers", *workers, fmt.Sprint("1 to ", maxWorkers))
		case !(*cpus >= 0.01 && *cpus <= 1000):
			return harness.InvalidValue("--worker-cpus", *cpus, "0.01 to 1000")
		case f.Changed("cron") && (!*dryRun || !cronSchedule.MatchString(*cron)):
			return harness.InvalidValue("--cron", *cron, "a schedule such as '0 2 * * *' or @daily, and --dry-run")
		case *workers == 0 && (*dryRun || f.Changed("worker-cpus")):
			return &harness.UsageError{Reason: "--dry-run and --worker-cpus have no effect without --workers"}
		case *workers > 0 && (f.Changed("shard") || f.Changed("resume")):
			return &harness.UsageError{Reason: "--shard and --resume do not work with --workers: omit them"}
		}
		return nil
	}
}

func hasWorkers(cmd *cobra.Command) bool { return cmd.Flags().Changed("workers") }

// newWorker returns the command that the pods of a Job run.
func newWorker(status *harness.Status) *cobra.Command {
	return &cobra.Command{
		Use: jobs.Command + " ACTION DIR [FILE]", Short: "Run inside a pod of --workers", Hidden: true,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			*status, err = jobs.Work(cmd.Context(), args, cmd.InOrStdin(), cmd.OutOrStdout(),
				func(ctx context.Context, args []string, out io.Writer) (verdict harness.Status, err error) {
					root := newRoot(&verdict)
					root.SetArgs(args)
					root.SetOut(out)
					err = root.ExecuteContext(ctx)
					return verdict, err
				})
			return err
		},
	}
}

// division is what differs between the commands that run on workers.
type division struct {
	unit   string        // what the progress counts
	units  uint64        // how many of them there are to divide; 0: any number
	seed   uint64        // that all workers share
	budget time.Duration // of a worker; 0: none
	runs   string
	out    io.Writer // for the progress

	plans, unused []harness.Plan // unused ones are only validated
	matrix, bugs  string         // paths of a matrix and of its known bugs
}

// onWorkers runs a command as a Job, and returns what join makes of its results. With --dry-run it returns nil.
func onWorkers[R any](cmd *cobra.Command, d division, join func(*jobs.Results) (*R, error)) (joined *R, err error) {
	dryRun, _ := cmd.Flags().GetBool("dry-run") // the flags exist
	if dryRun {
		d.out = cmd.ErrOrStderr()
	}
	job, err := newJob(cmd, d, dryRun)
	if err != nil {
		return nil, err
	}
	if !dryRun {
		err = job.Run(cmd.Context(), func(results *jobs.Results) (err error) {
			joined, err = join(results)
			return err
		})
		return joined, err
	}
	if job.Image == harness.DefaultPlan().Image { // it has no checker
		job.Image = "capsize"
	}
	var variables []string
	if to, _ := webhook(cmd); to != nil { // the command has validated it, or has no such flag
		variables = append(variables, notifyVariable)
	}
	schedule, _ := cmd.Flags().GetString("cron")
	// The time allows for retries, and for workers that wait for room in the cluster.
	return nil, job.Print(cmd.OutOrStdout(), schedule, 3*cmp.Or(d.budget, 8*time.Hour)+time.Hour, variables...)
}

func newJob(cmd *cobra.Command, d division, dryRun bool) (*jobs.Job, error) {
	f, ctx := cmd.Flags(), cmd.Context()
	task := jobs.Task{Args: []string{cmd.Name()}, Env: make(map[string]string), Attached: !dryRun}
	task.Workers, _ = f.GetInt("workers")
	task.Collect, _ = f.GetBool("collect")
	if d.units > 0 && uint64(task.Workers) > d.units {
		return nil, harness.InvalidValue("--workers", task.Workers,
			fmt.Sprintf("at most %d, one for each %s", d.units, d.unit))
	}
	if err := checkWorkerClusters(cmd, d.plans); err != nil {
		return nil, err
	}
	configured := cmd
	if d.matrix != "" { // checker nightly has no plan of its own, but these keys come from the usual places
		configured = new(cobra.Command)
		addPlanFlags(configured)
		for _, key := range lists.Filter(clusterKeys, f.Changed) {
			_ = configured.Flags().Set(key, f.Lookup(key).Value.String()) // any text is valid
		}
	}
	plan, from, err := configure(configured)
	if err != nil {
		return nil, err
	}
	if task.Dir, err = os.Getwd(); err == nil {
		task.Dir, err = filepath.EvalSymlinks(task.Dir) // so that ".." means the same in the workers
	}
	task.Args = append(task.Args, forwardedFlags(f, dryRun, d.seed)...)
	if d.matrix == "" && d.plans[0].Cluster == "kubernetes" { // a pod has no contexts, and knows its namespace
		task.Args = append(task.Args, "--image="+plan.Image, "--kube-context=", "--kube-namespace=")
	}
	config := ""
	if _, missing := os.Stat(from.file); missing == nil && d.matrix == "" {
		dir, _ := filepath.EvalSymlinks(filepath.Dir(from.file)) // as in sources.dir
		config = filepath.Join(dir, filepath.Base(from.file))
		task.Args = append(task.Args, "--config="+config)
	}
	for _, field := range planFields(plan) {
		if from.origin(field.key) == byVariable && d.matrix == "" && !slices.Contains(workerKeys, field.key) {
			task.Env[variableOf(field.key)] = os.Getenv(variableOf(field.key))
		}
	}
	if mutant := os.Getenv(reports.MutantVariable); mutant != "" {
		task.Env[reports.MutantVariable] = mutant
	}
	if d.matrix != "" && !f.Changed("system") && !f.Changed("system-file") {
		task.Args = append(task.Args, "--", d.matrix)
	}
	job := &jobs.Job{
		Task: task, Client: kubectl.Client{Context: plan.KubeContext, Namespace: plan.KubeNamespace}, Image: plan.Image,
		Runs: d.runs, Unit: d.unit, Out: progressTo(cmd, d.out), Terminal: isTerminal(progressTo(cmd, d.out)),
	}
	job.CPUs, _ = f.GetFloat64("worker-cpus")
	return job, cmp.Or(err, job.AddDocument(ctx, config), job.AddDocument(ctx, d.matrix), job.AddFiles(ctx, "", d.bugs),
		job.AddPlans(ctx, d.plans, d.unused))
}

// forwardedFlags returns the flags for the workers. Those of a CronJob choose other seeds each time.
func forwardedFlags(f *pflag.FlagSet, dryRun bool, seed uint64) (args []string) {
	local := append([]string{"runs", "config", "notify"}, workerKeys...)
	f.Visit(func(flag *pflag.Flag) {
		if !slices.Contains(local, flag.Name) {
			args = append(args, "--"+flag.Name+"="+flagText(flag))
		}
	})
	if dryRun {
		return args
	}
	if f.Lookup("json") != nil {
		args = append(args, "--json")
	}
	return append(args, "--quiet", fmt.Sprint("--seed=", seed))
}

// flagText returns the value of a flag as it is written on a command line.
func flagText(flag *pflag.Flag) string {
	if _, isList := flag.Value.(pflag.SliceValue); isList {
		return strings.TrimSuffix(strings.TrimPrefix(flag.Value.String(), "["), "]")
	}
	return flag.Value.String()
}

// checkWorkerClusters refuses a command of which no test can run in a restricted pod, and warns of single tests.
func checkWorkerClusters(cmd *cobra.Command, plans []harness.Plan) error {
	others := lists.Filter(plans, func(p harness.Plan) bool {
		return !slices.Contains([]string{"local", "kubernetes", virtual.Cluster}, p.Cluster)
	})
	reason := "a worker can use only the clusters local and kubernetes"
	first := &plans[0]
	if !slices.ContainsFunc(plans, func(p harness.Plan) bool {
		return p.Cluster != "local" || p.System != first.System || p.SystemFile != first.SystemFile
	}) {
		// The workers report a system that cannot be made.
		if traits, _ := harness.TraitsOf(build.WithInstalled(cmd.Context()), first); traits.OneAddress {
			others, reason = plans, "each node of this system needs its own address, so workers need the cluster kubernetes"
		}
	}
	if len(others) == len(plans) {
		return &harness.UsageError{Reason: reason}
	} else if len(others) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: the harness will fail in %d of the tests, because %s\n", len(others), reason)
	}
	return nil
}
