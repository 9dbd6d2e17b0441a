package cli

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/changes"
	"github.com/capsize-raft/capsize/reports"
)

// maxShrink bounds the default of --shrink.
const maxShrink = 5 * time.Minute

// noBudget is the budget of a search that only the number of its tests ends.
const noBudget = 1000 * time.Hour

// searchFlags are the flags of explore and simulate that are no keys of a plan.
type searchFlags struct {
	sharedFlags
	options search.Options
	seeds   uint64
}

func newExplore(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	f := new(searchFlags)
	f.workers.pod = pod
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

  # Spend at most one more minute on making a failure smaller
  checker explore --system mine.yaml --budget 10m --shrink 1m

  # Collect all failures of etcd, as the second of four machines
  checker explore --system etcd --budget 1h --collect --seed 7 --shard 2/4`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.complete(cmd); err != nil {
				return err
			}
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			return f.explore(cmd, plan, status)
		},
	}
	f.addTo(cmd, 10*time.Minute, 0)
	return cmd
}

// addTo adds the flags of a search and of its plan to a command. If shrink is 0, its default follows the budget.
func (f *searchFlags) addTo(cmd *cobra.Command, budget, shrink time.Duration) {
	all, options := cmd.Flags(), &f.options
	all.Uint64Var(&f.seeds, "seeds", 0, "number of tests (default: as many as the budget allows)")
	all.StringVar(&options.Rule, "rule", "",
		"play only the script of this rule or examination; it runs once unless you pass --seeds or --budget")
	all.IntVar(&options.Tests, "variants", 0,
		"with the --config of a run: run this many tests that differ from it only in their seeds and times")
	shrinkUsage := "extra time for repeating and shrinking failures; 0 for none"
	if shrink == 0 {
		shrinkUsage += " (default: the budget, at most 5m)"
	}
	all.DurationVar(&options.Shrink, "shrink", shrink, shrinkUsage)
	all.StringVar(&options.Base, "base", "",
		"in virtual time: Git commit with which the source is compared to find the changed lines (default: the merge "+
			"base with the main branch)")
	// Only checker nightly passes these flags, to the searches that it starts.
	all.Func("after", "file with the rotation of earlier searches", func(file string) error {
		options.After = new(results.Rotation)
		return rundir.ReadJSON(file, options.After)
	})
	all.BoolVar(&options.NewSeedsOnly, "new-seeds", false, "with --variants: keep the seed of the run in none of them")
	all.Lookup("after").Hidden = true
	all.Lookup("new-seeds").Hidden = true
	addJSONFlag(cmd, "print the result as JSON")
	addQuietFlag(cmd)
	addNotifyFlag(cmd)
	addPlanFlags(cmd)
	hideSearchedDefaults(cmd)
	f.sharedFlags.addTo(cmd, budget)
	for _, other := range []string{"workers", "seeds", "rule"} {
		cmd.MarkFlagsMutuallyExclusive("variants", other)
	}
}

// explore runs the search of a plan, and shows its result.
func (f *searchFlags) explore(cmd *cobra.Command, plan harness.Plan, status *harness.Status) error {
	if f.options.Base != "" && plan.Cluster != plans.Virtual {
		return refuse(cmd, "without --cluster virtual", "base")
	}
	to, err := webhook(cmd)
	if err != nil {
		return err
	}
	workers, options := &f.workers, f.options
	options.Plan = plan
	if workers.isAlone() {
		if done, err := inNamespace(cmd, &options.Plan, to, status); done || err != nil {
			return err
		}
	}
	setProgress(cmd, &options)
	if options.After == nil && workers.isAlone() { // a night has mentioned it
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
	notifyResult(cmd, to, result)
	return showResult(cmd, "the result", result)
}

// setProgress chooses where a search prints its progress.
func setProgress(cmd *cobra.Command, options *search.Options) {
	options.Out = progressTo(cmd, textOutput(cmd))
	options.Terminal = isTerminal(options.Out)
}

// showResult prints the result of a search or a night, and adds it to the CI job. An error refers to it as what.
func showResult[R reports.Tested](cmd *cobra.Command, what string, result R) error {
	defer reportToGitHub(cmd, result)
	if wantsJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), what, result)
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
		return searchRun(cmd.Context(), harness.Runner{}, o)
	}
	changed, err := readChanges(cmd.Context(), o)
	if err != nil {
		return nil, err
	}
	return onWorkers(cmd, workers, division{
		unit: "test", units: uint64(o.Tests), seed: cmp.Or(o.Plan.Seed, plans.NewSeed()), budget: o.Budget + o.Shrink,
		collect: o.Collect, runs: o.Plan.Runs, out: o.Out, plans: []harness.Plan{o.Plan},
	}, func(r *jobs.Results) (*results.Exploration, error) {
		return r.Exploration(changed, cmd.Context().Err() != nil)
	})
}

// complete validates the flags, and derives the other options from them, except for the plan.
func (f *searchFlags) complete(cmd *cobra.Command) error {
	o, hasFlag := &f.options, cmd.Flags().Changed
	shard, err := nightly.ParseShard(cmp.Or(f.workers.shard, "1/1"))
	if err != nil {
		return err
	}
	o.Budget, o.Parallel, o.Collect = f.budget, f.parallel, f.collect
	switch {
	case o.Budget <= 0:
		return harness.InvalidValue("--budget", o.Budget, "more than 0, such as 10m")
	case o.Shrink < 0:
		return harness.InvalidValue("--shrink", o.Shrink, "a duration such as 2m, or 0 for none")
	}
	if err := validateParallel(o.Parallel); err != nil {
		return err
	}
	if !hasFlag("shrink") {
		o.Shrink = cmp.Or(o.Shrink, min(o.Budget, maxShrink))
	}
	if o.Tests < 0 {
		return harness.InvalidValue("--variants", o.Tests, "a number of tests, such as 100")
	}
	o.Near = o.Tests > 0
	o.TriesAllRules = !hasFlag("budget")
	o.Shard, o.Shards = shard.Nth, shard.Of
	if o.Rule != "" {
		ofScript := plankey.Names(append(plankey.Except(plankey.Lacking(plankey.ChoosesFaults)...), plankey.TimeLimit)...)
		if err := refuse(cmd, "with --rule, whose script chooses its faults and its time", ofScript...); err != nil {
			return err
		}
	}
	switch {
	case hasFlag("seeds") && (f.seeds == 0 || f.seeds > math.MaxInt32):
		return harness.InvalidValue("seeds", f.seeds, "1 or more")
	case hasFlag("seeds") && int(f.seeds) < shard.Nth:
		return harness.InvalidValue("seeds", f.seeds, "at least one for each part of --shard")
	case hasFlag("seeds"):
		o.Tests = (int(f.seeds)-shard.Nth)/shard.Of + 1
	case o.Rule != "" && !hasFlag("budget"):
		o.Tests = 1
	}
	if o.Tests > 0 && !o.Near && !hasFlag("budget") {
		o.Budget = noBudget
	}
	return nil
}

func validateParallel(tests int) error {
	if tests < 0 || tests > 1000 {
		return harness.InvalidValue("--parallel", tests, "0 to 1000")
	}
	return nil
}

// readChanges builds a program in virtual time, and returns its changes. It returns nil for real processes.
func readChanges(ctx context.Context, o search.Options) (*changes.Set, error) {
	if o.Plan.Cluster != plans.Virtual {
		return nil, nil
	}
	described, err := describePlan(harness.RunOptions{Out: o.Out, Installed: true}, ctx, o.Plan)
	if err != nil {
		return nil, err
	}
	return search.ReadChanges(ctx, described, o)
}
