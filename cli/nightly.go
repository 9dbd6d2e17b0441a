package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/workloads/register"
)

// nightFlags are the flags of nightly.
type nightFlags struct {
	sharedFlags
	repeat   int
	seed     uint64
	runs     string
	keepDays int
	only     []string
	resume   bool
	list     bool
	search   bool
}

const nightlyHelp = `Run many tests, and compare their failures with those of the last night. There
are three ways to choose the tests:

  --search   runs the search of checker explore on one system, for the whole
             budget and with any options of checker run
  MATRIX     names a YAML file with tests, which also has the default budget
  neither    runs each workload of --system under partitions, pauses and kills

The order and the seeds depend on the date. See docs/nightly.md.

A night first repeats the failures of the last one in <runs>, and says which are
new, still there or gone. It looks for the commit of each new failure.

The results are in <runs>/nightly/<time>: index.html, junit.xml, summary.md and
nightly.json. They have each failure as soon as it is found.

Exit status: the worst status of any test. 1 is worst, followed by 3, 2 and 0.
The status stays 1 until every failure of an earlier night is gone. Quarantined
tests are ignored.`

const nightlyExamples = `  checker nightly --search --system mine.yaml --budget 1h
  checker nightly matrix.yaml --only 'etcd-*' --budget 1h
  checker nightly matrix.yaml --resume
  checker nightly matrix.yaml --shard 3/10
  checker nightly merge part-*/runs    # when all shards have run`

func newNightly(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	flags := nightFlags{workers: workerOptions{pod: pod}}
	cmd := &cobra.Command{
		Use:   "nightly [MATRIX]",
		Short: "Run a night of tests, and say which failures are new",
		Long:  nightlyHelp, Example: nightlyExamples,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			// A night has its own defaults for these keys, so it takes them only from the flags.
			flags.seed, _ = cmd.Flags().GetUint64(plankey.Seed.Name)
			flags.runs, _ = cmd.Flags().GetString(plankey.Runs.Name)
			flags.seed = cmp.Or(flags.seed, seedOfToday())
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
			return reportNight(cmd, to, night, dir, err, status)
		},
	}
	f := cmd.Flags()
	addPlanFlags(cmd)
	showOnly(cmd, plankey.System, plankey.Seed, plankey.Runs)
	f.Lookup("config").Hidden = true
	f.Lookup("system").Usage = "system or system file to test instead of a MATRIX (default: as in checker run)"
	f.Lookup("system").DefValue = ""
	f.Lookup("image").DefValue = ""
	f.Lookup("seed").Usage = "seed of the order and the runs (default the date)"
	f.BoolVar(&flags.search, "search", false,
		"spend the whole budget on searching for bugs, instead of on a MATRIX; also uses virtual time if the system "+
			"supports it")
	f.StringSliceVar(&flags.only, "only", nil, "run only the tests that match these patterns, such as 'etcd-*'")
	f.IntVar(&flags.repeat, "repeat", 0, "how often a failed test is repeated (default: repeat in the matrix)")
	f.IntVar(&flags.keepDays, "keep-days", 0,
		"days until a valid run is reduced to its reports; 0 reduces it when the night ends (default: keep.days in "+
			"the matrix)")
	f.BoolVar(&flags.resume, "resume", false, "resume the last nightly run, which was interrupted")
	f.BoolVar(&flags.list, "list", false, "print the tests and exit")
	flags.addTo(cmd, 0)
	addJSONFlag(cmd, "print nightly.json instead of the summary")
	cmd.MarkFlagsMutuallyExclusive("list", "json")
	addQuietFlag(cmd)
	addNotifyFlag(cmd)
	cmd.MarkFlagsMutuallyExclusive("search", "workers")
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
			night, dir, err := mergeNights(runs, args)
			return reportNight(cmd, to, night, dir, err, status)
		},
	}
	cmd.Flags().StringVar(&runs, "runs", "runs", "directory for the results")
	addJSONFlag(cmd, "print nightly.json instead of the summary")
	addNotifyFlag(cmd)
	return cmd
}

// reportNight sends and prints the record of a night, which may be nil. If an error has ended the night after a test
// had failed, it still shows that, and keeps its status.
func reportNight(
	cmd *cobra.Command, to *url.URL, night *results.Night, dir string, ended error, status *harness.Status,
) error {
	if night == nil || ended != nil && harness.Status(night.Status) != harness.StatusInvalid {
		return ended
	}
	*status = harness.Status(night.Status)
	if ended != nil {
		_ = reports.WriteText(textOutput(cmd), night, false) // the first error is the one to report
		return ended
	}
	notifyResult(cmd, to, night)
	night.Page = filepath.Join(dir, "index.html")
	return showResult(cmd, "the nightly run", night)
}

// chooseMatrix returns the searches that --search asks for, the matrix of the argument, or one for the system.
func chooseMatrix(cmd *cobra.Command, args []string, isSearch bool) (*nightly.Matrix, error) {
	if isSearch && len(args) > 0 {
		return nil, &harness.UsageError{Reason: "--search replaces a MATRIX, in which the key explore asks for a search"}
	}
	if isSearch {
		plan, err := resolve(cmd)
		return nightly.Searches(plan), cmp.Or(err, refuse(cmd, "with --search, which runs variants instead", "repeat"))
	}
	ofSearch := plankey.Names(plankey.Except(plankey.System, plankey.SystemFile, plankey.Seed, plankey.Runs)...)
	if hasWorkers(cmd) {
		ofSearch = lists.Filter(ofSearch, func(name string) bool { return !slices.Contains(clusterKeys, name) })
	}
	const when = "without --search, because a matrix has such options under its key plan"
	if err := refuse(cmd, when, append(ofSearch, "config")...); err != nil {
		return nil, err
	}
	if len(args) > 0 {
		if err := refuse(cmd, "beside a MATRIX, which names its own systems", "system", "system-file"); err != nil {
			return nil, err
		}
		return nightly.Load(args[0])
	}
	plan, _, err := configure(cmd)
	if err != nil {
		return nil, err
	}
	system := cmp.Or(plan.SystemFile, plan.System)
	if !cmd.Flags().Changed("system") && !cmd.Flags().Changed("system-file") {
		// The workers and the command that repeats the night do not get the configuration. Any text is valid.
		_ = cmd.Flags().Set("system", system)
	}
	return matrixOfSystem(system)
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
	if flags.workers.isAlone() {
		if err := refuse(cmd, "without --workers, because such a night always continues", "collect"); err != nil {
			return nil, err
		}
	}
	matrix, err := chooseMatrix(cmd, args, flags.search)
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
	return matrix, cmp.Or(validateParallel(flags.parallel), matrix.Validate())
}

// seedOfToday returns the date as a number.
func seedOfToday() uint64 {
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
	return nightlyRun(ctx, nightly.Options{
		Matrix: matrix, Runs: flags.runs, Only: flags.only, Seed: flags.seed, Parallel: flags.parallel,
		Resume: flags.resume, Checker: program, IsWorker: flags.workers.pod != nil,
		Command: rerunNightly(cmd, flags), Run: nightly.Process(program), Out: progressTo(cmd, textOutput(cmd)),
		Prepare: func(ctx context.Context, plan *harness.Plan) error {
			if plan.Cluster == "docker" && !flags.search { // the output of a single run is not shown
				deploy.AnnounceRemains(ctx)
			}
			if plan.Cluster == plans.Virtual { // it needs the simulator, and not the program of real nodes
				_, err := harness.RunOptions{}.Describe(ctx, *plan)
				return err
			}
			_, err := harness.RunOptions{}.TraitsOf(ctx, plan)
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
	if cmd.Flags().NArg() > 0 {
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
	omit := []string{"runs", "quiet", "resume", "keep-days", "parallel", "collect", "workers", "worker-cpus"}
	if !flags.search {
		omit = append(omit, clusterKeys...) // They place the workers.
	}
	return fmt.Sprintf("%s --seed=%d", rerunCommand(cmd, omit...), flags.seed)
}

func listTests(out io.Writer, matrix *nightly.Matrix, flags nightFlags) error {
	tests, leftOut, err := nightly.Tests(matrix, flags.only, flags.seed)
	if err != nil {
		return err
	}
	var rows [][]string
	var total time.Duration
	for _, t := range tests {
		rows = append(rows, []string{t.Name, fmt.Sprint("seed ", t.Plan.Seed), t.Plan.TimeLimit.String()})
		total += t.Plan.TimeLimit
	}
	_, err = fmt.Fprintf(out, "%s%s with a total time limit of %s; %s skipped, not supported by the system\n",
		reports.Table(rows), words.Plural(len(tests), "test"), total, words.Plural(leftOut, "combination"))
	return err
}
