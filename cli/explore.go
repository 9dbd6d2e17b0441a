package cli

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search"
)

// maxShrink bounds the default of --shrink.
const maxShrink = 5 * time.Minute

func newExplore(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	var options search.Options
	workers := &workerOptions{pod: pod}
	cmd := &cobra.Command{
		Use:   "explore",
		Short: "Search for bugs with many different tests",
		Long: `Measure the system, and then run many short, different tests until one finds a
violation or the budget is used up. Repeat and shrink each failure, and print
its report and the command that runs it. Without --budget, the search first
tries every rule of Raft, however long that takes. See docs/explore.md.

checker simulate is this search in virtual time. checker nightly --search is
this search with a memory of the failures of earlier nights.

The tests differ in workload, nodes, clients, settings and faults. Options that
you set stay fixed, and all others vary. You can set any option of checker run,
also in the environment or in capsize.yaml. --nemesis lists the allowed faults.

The results are in <runs>/explore/<time>: the page index.html, explore.json,
junit.xml and summary.md.

Exit status: 0 valid, 1 invalid, 2 too little was tested, 3 harness failed, 64
wrong usage.`,
		Example: `  # Search your own Raft for ten minutes
  checker explore --system mine.yaml --budget 10m

  # Collect all failures of etcd, as the second of four machines
  checker explore --system etcd --budget 1h --collect --seed 7 --shard 2/4`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := completeExploration(cmd, workers, &options); err != nil {
				return err
			}
			to, err := webhook(cmd)
			if err != nil {
				return err
			}
			if workers.count == 0 && pod == nil {
				done, err := inNamespace(cmd, &options.Plan, to, status)
				if done || err != nil {
					return err
				}
			}
			return explore(cmd, workers, options, func(e *results.Exploration) { notifyResult(cmd, to, e) }, status)
		},
	}
	f := cmd.Flags()
	f.IntVar(&options.Tests, "variants", 0,
		"with the --config of a run: run this many tests that differ from it only in their seeds and times")
	f.DurationVar(&options.Shrink, "shrink", 0,
		"extra time for repeating and shrinking failures; 0 for none (default: the budget, at most 5m)")
	// Only checker nightly passes these flags, to the searches that it starts.
	f.Func("after", "file with the rotation of earlier searches", func(file string) error {
		options.After = new(results.Rotation)
		return rundir.ReadJSON(file, options.After)
	})
	f.BoolVar(&options.NewSeedsOnly, "new-seeds", false, "with --variants: keep the seed of the run in none of them")
	f.Lookup("after").Hidden = true
	f.Lookup("new-seeds").Hidden = true
	addJSONFlag(cmd, "print the result as JSON")
	addQuietFlag(cmd)
	addNotifyFlag(cmd)
	addPlanFlags(cmd)
	hideSearchedDefaults(cmd)
	shared := sharedFlags{
		budget: &options.Budget, parallel: &options.Parallel, collect: &options.Collect, workers: workers,
	}
	shared.addTo(cmd, 10*time.Minute)
	cmd.MarkFlagsMutuallyExclusive("variants", "workers")
	return cmd
}

// explore runs a search, and shows its result.
func explore(
	cmd *cobra.Command, workers *workerOptions, options search.Options, notify func(*results.Exploration),
	status *harness.Status,
) error {
	setProgress(cmd, &options)
	if options.After == nil && workers.count == 0 && workers.pod == nil { // a night has mentioned it
		mentionServe(cmd, options.Plan.Runs, options.Budget)
	}
	result, err := runExploration(cmd, workers, options)
	if result == nil || err != nil && len(result.Failures) == 0 {
		return err
	}
	if err != nil { // such as a Job that could not be removed
		result.Notes = append(result.Notes, mask.Lines(err.Error()))
	}
	result.Notes = append(result.Notes, nightly.Recognize(options.Plan.Runs, result)...)
	*status = harness.Status(result.Status)
	notify(result)
	return showExploration(cmd, result)
}

// setProgress chooses where a search prints its progress.
func setProgress(cmd *cobra.Command, options *search.Options) {
	options.Out = progressTo(cmd, textOutput(cmd))
	options.Terminal = isTerminal(options.Out)
}

// showExploration prints the result of a search, and adds it to the CI job.
func showExploration(cmd *cobra.Command, result *results.Exploration) error {
	defer reportToGitHub(cmd, result)
	if wantsJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), "the result", result)
	}
	return printReport(cmd, result)
}

// runExploration runs a search here or on workers. With --dry-run it returns nil.
func runExploration(cmd *cobra.Command, workers *workerOptions, o search.Options) (*results.Exploration, error) {
	if workers.count == 0 {
		o.Progress = func(tests, failures int) {
			workers.pod.Report(jobs.Progress{Done: tests, Findings: failures})
		}
		if o.After != nil && wantsJSON(cmd) {
			// The night that has started this search reads the results so far. If it has ended, nobody needs them.
			o.Interim = func(e *results.Exploration) { _ = printJSON(cmd.OutOrStdout(), "the result so far", e) }
		}
		return search.Run(cmd.Context(), o)
	}
	changed, err := search.ReadChanges(cmd.Context(), o)
	if err != nil {
		return nil, err
	}
	return onWorkers(cmd, workers, division{
		unit: "test", units: uint64(o.Tests), seed: cmp.Or(o.Plan.Seed, harness.NewSeed()), budget: o.Budget + o.Shrink,
		collect: o.Collect, runs: o.Plan.Runs, out: o.Out, plans: []harness.Plan{o.Plan},
	}, func(r *jobs.Results) (*results.Exploration, error) {
		return r.Exploration(changed, cmd.Context().Err() != nil)
	})
}

// completeExploration validates the flags of explore, and adds the plan to the options.
func completeExploration(cmd *cobra.Command, workers *workerOptions, o *search.Options) error {
	shard, err := workers.part()
	if err != nil {
		return err
	}
	if err := validateExploration(o); err != nil {
		return err
	}
	if !cmd.Flags().Changed("shrink") {
		o.Shrink = min(o.Budget, maxShrink)
	}
	if o.Tests < 0 {
		return harness.InvalidValue("--variants", o.Tests, "a number of tests, such as 100")
	}
	o.Near = o.Tests > 0
	o.TriesAllRules = !cmd.Flags().Changed("budget")
	o.Shard, o.Shards = shard.Nth, shard.Of
	plan, err := resolve(cmd)
	o.Plan = plan
	return err
}

func validateExploration(o *search.Options) error {
	switch {
	case o.Budget <= 0:
		return harness.InvalidValue("--budget", o.Budget, "more than 0, such as 10m")
	case o.Shrink < 0:
		return harness.InvalidValue("--shrink", o.Shrink, "a duration such as 2m, or 0 for none")
	}
	return validateParallel(o.Parallel)
}

func validateParallel(tests int) error {
	if tests < 0 || tests > 1000 {
		return harness.InvalidValue("--parallel", tests, "0 to 1000")
	}
	return nil
}
