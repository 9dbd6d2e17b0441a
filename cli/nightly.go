package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads/register"
)

// nightFlags are the flags of nightly.
type nightFlags struct {
	budget   time.Duration
	repeat   int
	parallel int
	seed     uint64
	runs     string
	keepDays int
	only     []string
	resume   bool
	list     bool
	collect  bool
	system   string
	search   bool
	// plan has the flags of a run, from which --search reads its plan.
	plan    *cobra.Command
	workers workerOptions
}

const nightlyHelp = `With --search, run the search of checker explore on one system for the whole
budget, with any options of checker run. Otherwise run the tests of a matrix, a
YAML file, which also has the default budget. Without a MATRIX, each workload of
--system runs under partitions, pauses and kills. Order and seeds depend on the
date. See docs/nightly.md.

A night first repeats the failures of the last one in <runs>, and says which are
new, still there or gone. It looks for the commit of each new failure.

The results are in <runs>/nightly/<time>: index.html, junit.xml, summary.md and
nightly.json. They have each failure as soon as it is found.

  checker nightly --search --system mine.yaml --budget 1h
  checker nightly matrix.yaml --only 'etcd-*' --budget 1h
  checker nightly matrix.yaml --resume
  checker nightly matrix.yaml --shard 3/10
  checker nightly merge part-*/runs    # when all shards have run

Exit status: that of the worst test, in the order 1, 3, 2, 0. It is 1 until each
earlier failure is gone. Quarantined tests are ignored.`

func newNightly(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	flags := nightFlags{workers: workerOptions{pod: pod}, plan: new(cobra.Command)}
	cmd := &cobra.Command{
		Use:   "nightly [MATRIX]",
		Short: "Run a night of tests, and say which failures are new",
		Long:  nightlyHelp,
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := flags.completeSystem(cmd, args); err != nil {
				return err
			}
			matrix, err := loadMatrix(cmd, args, flags)
			if err != nil {
				return err
			}
			if flags.list {
				return listTests(cmd.OutOrStdout(), matrix, flags)
			}
			to, err := webhook(cmd)
			if err != nil {
				return err
			}
			night, dir, err := runNight(cmd, matrix, flags)
			if err != nil || night == nil {
				return incompleteNight(cmd, night, err, status)
			}
			notifyResult(cmd, to, night)
			return reportNight(cmd, night, dir, status)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&flags.system, "system", "",
		"system or system file to test instead of a MATRIX (default that of checker run)")
	f.BoolVar(&flags.search, "search", false,
		"instead of a MATRIX, search the system for the whole budget, also in virtual time if it can run there")
	f.StringVar(&flags.system, "system-file", "", "")
	hideFlags(cmd, plankey.SystemFile)
	f.StringSliceVar(&flags.only, "only", nil, "run only the tests that match these patterns, such as 'etcd-*'")
	f.IntVar(&flags.repeat, "repeat", 0, "how often a failure is repeated (default that of the matrix)")
	f.Uint64Var(&flags.seed, "seed", 0, "seed of the order and the runs (default the date)")
	f.StringVar(&flags.runs, "runs", "runs", "directory for the results")
	f.IntVar(&flags.keepDays, "keep-days", 0,
		"days until a valid run is reduced to its reports; 0 for at the end (default that of the matrix)")
	f.BoolVar(&flags.resume, "resume", false, "resume the last nightly run, which was interrupted")
	f.BoolVar(&flags.list, "list", false, "print the tests and exit")
	shared := sharedFlags{
		budget: &flags.budget, parallel: &flags.parallel, collect: &flags.collect, workers: &flags.workers,
	}
	shared.addTo(cmd, 0)
	addJSONFlag(cmd, "print nightly.json instead of the summary")
	cmd.MarkFlagsMutuallyExclusive("list", "json")
	addQuietFlag(cmd)
	addNotifyFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("search", "workers")
	addSearchFlags(cmd, flags.plan)
	cmd.AddCommand(newMerge(status))
	return cmd
}

func newMerge(status *harness.Status) *cobra.Command {
	var runs string
	cmd := &cobra.Command{
		Use:   "merge DIR...",
		Short: "Join the parts of a nightly run",
		Long: `Join the results of checker nightly --shard into one nightly run, with one page,
junit.xml and summary.md. Each DIR is the --runs directory of a part, or a
directory that contains several of them. The directories of the runs are copied.

Exit status: as for checker nightly; at least 2 if a part is missing.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := webhook(cmd)
			if err != nil {
				return err
			}
			night, dir, err := nightly.Merge(runs, args)
			if err != nil {
				return incompleteNight(cmd, night, err, status)
			}
			notifyResult(cmd, to, night)
			return reportNight(cmd, night, dir, status)
		},
	}
	cmd.Flags().StringVar(&runs, "runs", "runs", "directory for the results")
	addJSONFlag(cmd, "print nightly.json instead of the summary")
	addNotifyFlag(cmd)
	return cmd
}

// incompleteNight returns the error that has ended a nightly run, whose record may be nil. If a test had failed before,
// it shows that, and keeps its status.
func incompleteNight(cmd *cobra.Command, night *results.Night, err error, status *harness.Status) error {
	if night != nil && harness.Status(night.Status) == harness.StatusInvalid {
		*status = harness.StatusInvalid
		_ = reports.WriteText(textOutput(cmd), night, false) // the first error is the one to report
	}
	return err
}

func reportNight(cmd *cobra.Command, night *results.Night, dir string, status *harness.Status) error {
	*status = harness.Status(night.Status)
	night.Page = filepath.Join(dir, "index.html")
	defer reportToGitHub(cmd, night)
	if wantsJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), "the nightly run", night)
	}
	return printReport(cmd, night)
}

// completeSystem chooses the system of checker run for a night that has neither a matrix, a system nor --search.
func (f *nightFlags) completeSystem(cmd *cobra.Command, args []string) error {
	if f.search || len(args) > 0 || cmd.Flags().Changed("system") || cmd.Flags().Changed("system-file") {
		return nil
	}
	plan, _, err := configure(f.plan)
	f.system = cmp.Or(plan.SystemFile, plan.System)
	return err
}

// matrixOfSystem returns a matrix in which each workload of a system runs under the default faults.
func matrixOfSystem(system string) (*nightly.Matrix, error) {
	// A correct system may fail local-reads, and members-register differs only while the members change.
	workloads := slices.DeleteFunc(harness.Workloads(), func(name string) bool {
		return name == register.LocalReads || name == register.Members
	})
	text, _ := json.Marshal(map[string]any{"tests": []any{map[string]any{ // only strings
		"systems": []string{system}, "workloads": workloads,
		"faults": []string{"partition", "pause", "kill", "partition pause kill"},
	}}})
	matrix, err := nightly.Parse("--system", text)
	if err != nil {
		return nil, err
	}
	matrix.AllowsUnusedWorkloads = true
	return matrix, nil
}

func loadMatrix(cmd *cobra.Command, args []string, flags nightFlags) (*nightly.Matrix, error) {
	matrix, err := chooseMatrix(cmd, args, flags)
	if err != nil {
		return nil, err
	}
	if cmd.Flags().Changed("budget") {
		matrix.Budget = flags.budget
	}
	if matrix.Shard, err = nightly.ParseShard(flags.workers.shard); err != nil {
		return nil, err
	}
	if cmd.Flags().Changed("repeat") {
		matrix.Repeat = flags.repeat
	}
	if cmd.Flags().Changed("keep-days") {
		matrix.Keep.Days = flags.keepDays
	}
	if flags.parallel < 0 || flags.parallel > 1000 {
		return nil, harness.InvalidValue("--parallel", flags.parallel, "0 to 1000")
	}
	return matrix, matrix.Validate()
}

// seedOf returns the seed of the command line, or the date.
func (f nightFlags) seedOf() uint64 {
	if f.seed != 0 {
		return f.seed
	}
	year, month, day := time.Now().UTC().Date()
	return uint64(year*10000 + int(month)*100 + day)
}

// runNight runs a matrix here or on workers. With --dry-run it returns nil.
func runNight(cmd *cobra.Command, matrix *nightly.Matrix, flags nightFlags) (*results.Night, string, error) {
	if flags.workers.count > 0 {
		return nightOnWorkers(cmd, matrix, flags)
	}
	program, err := os.Executable()
	if err != nil {
		return nil, "", fmt.Errorf("find the program of the checker: %w", err)
	}
	if flags.workers.pod == nil {
		mentionServe(cmd, flags.runs, matrix.Budget)
	}
	ctx, stop := context.WithCancel(cmd.Context())
	defer stop()
	return nightly.Run(ctx, nightly.Options{
		Matrix: matrix, Runs: flags.runs, Only: flags.only, Seed: flags.seedOf(), Parallel: flags.parallel,
		Resume: flags.resume, Checker: program, IsWorker: flags.workers.pod != nil,
		Command: rerunNightly(cmd, flags), Run: nightly.Process(program), Out: progressTo(cmd, textOutput(cmd)),
		Prepare: func(ctx context.Context, plan *harness.Plan) error {
			if plan.Cluster == "docker" && !flags.search { // the output of a single run is not shown
				deploy.AnnounceRemains(ctx)
			}
			if plan.Cluster == plans.Virtual { // it needs the simulator, and not the program of real nodes
				_, err := harness.Describe(ctx, *plan)
				return err
			}
			_, err := harness.TraitsOf(ctx, plan)
			return err
		},
		Progress: func(night *results.Night) {
			failed := len(lists.Filter(night.Tests, func(t results.NightTest) bool { return t.Red() }))
			flags.workers.pod.Report(jobs.Progress{Done: night.Ran(), Findings: failed})
			if flags.workers.pod != nil && failed > 0 && !flags.collect {
				stop()
			}
		},
	})
}

func nightOnWorkers(cmd *cobra.Command, matrix *nightly.Matrix, flags nightFlags) (*results.Night, string, error) {
	flags.seed = flags.seedOf() // the date may change meanwhile
	tests, _, err := nightly.Tests(matrix, flags.only, flags.seed)
	if err != nil {
		return nil, "", err
	}
	all, _, err := matrix.Expand()
	if err != nil {
		return nil, "", err
	}
	plan := func(t nightly.Test) harness.Plan { return t.Plan }
	d := division{
		unit: "test", units: uint64(len(tests)), seed: flags.seed, budget: matrix.Budget, runs: flags.runs,
		out: textOutput(cmd), plans: lists.Map(tests, plan), unused: lists.Map(all, plan),
		nightly: true, collect: flags.collect,
	}
	d.matrix, d.bugs = matrix.Files()
	if flags.system == "" {
		d.arguments = []string{d.matrix}
	}
	var dir string
	night, err := onWorkers(cmd, &flags.workers, d, func(r *jobs.Results) (night *results.Night, err error) {
		night, dir, err = r.Night(rerunNightly(cmd, flags))
		return night, err
	})
	return night, dir, err
}

// rerunNightly returns the command line that repeats the nightly run.
func rerunNightly(cmd *cobra.Command, flags nightFlags) string {
	line := append([]string{self.Command(), cmd.Name()}, lists.Map(cmd.Flags().Args(), words.Shell)...)
	for _, pattern := range flags.only {
		line = append(line, "--only='"+strings.ReplaceAll(pattern, "'", "")+"'")
	}
	if flags.system != "" {
		line = append(line, "--system="+words.Shell(flags.system))
	}
	if flags.search {
		line = append(line, searchArguments(cmd, flags.plan)...)
	}
	if flags.workers.shard != "" {
		line = append(line, "--shard="+flags.workers.shard)
	}
	return strings.Join(append(line, "--seed="+strconv.FormatUint(flags.seedOf(), 10)), " ")
}

func listTests(out io.Writer, matrix *nightly.Matrix, flags nightFlags) error {
	tests, leftOut, err := nightly.Tests(matrix, flags.only, flags.seedOf())
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	var total time.Duration
	for _, t := range tests {
		fmt.Fprintf(table, "%s\tseed %d\t%s\n", t.Name, t.Plan.Seed, t.Plan.TimeLimit)
		total += t.Plan.TimeLimit
	}
	if err := table.Flush(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out,
		"%s with a total time limit of %s; %s skipped, not supported by the system\n",
		words.Plural(len(tests), "test"), total, words.Plural(leftOut, "combination"))
	return err
}
