package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// simulateFlags are the flags of simulate that are no keys of a plan.
type simulateFlags struct {
	searchFlags
	debug     bool
	debugAt   time.Duration
	debugNode string
}

func newSimulate(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	f := new(simulateFlags)
	f.workers.pod = pod
	cmd := &cobra.Command{
		Use:   "simulate",
		Short: "Search in virtual time, where a seed repeats a failure",
		Long: `Run the search of checker explore in virtual time, where a seed repeats a
failure exactly. If the system file names a Go program with the key package, all
nodes run in one process, much faster than in real time. Any other Linux program
runs under a supervisor, one thread at a time.

--system names your system file or a built-in system, which runs unchanged.
Without --budget, the search tries every rule of Raft, however long that
takes, or runs all of --seeds if you set that. Its page is
<runs>/explore/<time>/index.html. See docs/virtual-time.md.

With the --config of a simulated run, the command repeats that run.

Exit status: 0 valid, 1 invalid, 2 unknown, 3 harness failed, 64 wrong usage.
Several seeds are decided like any search, which docs/verdicts.md describes.`,
		Example: `  # Try the rules on your own program, and search it for about a minute
  checker simulate --system mine.yaml

  # Search a release of etcd
  checker simulate --system etcd --system-version v3.6.7

  # Run 100 different tests of the reference node
  checker simulate --seeds 100`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.simulate(cmd, status) },
	}
	f.addTo(cmd, time.Minute, 30*time.Second)
	hideFlags(cmd, lists.Filter(plankey.Lacking(plankey.InProgram), func(key *plankey.Key) bool {
		return !slices.Contains(clusterKeys, key.Name) // These place the workers.
	})...)
	all := cmd.Flags()
	all.BoolVar(&f.debug, "debug", false,
		"with the --config of a run: repeat that run under Delve; if the system file has no key package, stop the "+
			"nodes for gdb instead")
	all.DurationVar(&f.debugAt, "debug-at", 0,
		"with --debug and gdb: time of the history at which the nodes stop (default: the time of the violation)")
	all.StringVar(&f.debugNode, "debug-node", "",
		"with --debug and gdb: the node to examine (default: the one that the report blames)")
	return cmd
}

// simulate searches a program in virtual time, or repeats a run of it.
func (f *simulateFlags) simulate(cmd *cobra.Command, status *harness.Status) error {
	hasFlag := cmd.Flags().Changed
	var repeats bool
	plan, err := resolve(cmd, func(plan *harness.Plan, from *sources) error {
		searches := slices.ContainsFunc([]string{"seeds", "rule", "variants", "budget", "shard", "workers"}, hasFlag)
		repeats = namesSavedRun(cmd, plan, from) && !searches
		// capsize.yaml may have the cluster of real runs.
		plan.Cluster = plans.Virtual
		plan.Hosts = nil
		plan.BasePort = 0
		return refuse(cmd, "in a simulation", plankey.Cluster.Name)
	})
	if err == nil && repeats {
		err = refuse(cmd, "on the repetition of a run", "shrink", "collect", "base", "after", "new-seeds")
	}
	if err == nil && f.debug {
		err = refuse(cmd, "with --debug", "parallel", "notify")
	}
	switch {
	case err != nil:
		return err
	case f.debug && !repeats:
		return &harness.UsageError{Reason: "--debug repeats one run: pass only its plan.yaml with --config"}
	case f.debug && harness.NeedsSupervisor(&plan):
		return f.debugSupervised(cmd, plan, status)
	case hasFlag("debug-at") || hasFlag("debug-node"):
		return &harness.UsageError{Reason: "--debug-at and --debug-node need --debug, and a system file without package"}
	case f.debug:
		return debugProgram(cmd, plan, status)
	case repeats:
		return runTest(cmd, plan, status, repeatProgram)
	}
	if err := f.complete(cmd); err != nil {
		return err
	}
	return f.explore(cmd, plan, status)
}

// namesSavedRun reports whether a plan is that of one run. It warns if the history of that run cannot be repeated.
func namesSavedRun(cmd *cobra.Command, plan *harness.Plan, from *sources) bool {
	saved, isSaved := rundir.ProvenanceOf(from.file)
	if isSaved && plan.Cluster != plans.Virtual && plan.System == harness.DefaultPlan().System {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: this plan is from real processes or from the former simulator of the "+
			"reference node, so the history differs from that of its run")
		return true
	}
	if warning := trial.VersionWarning(saved.Version, self.Build()); isSaved && warning != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), warning)
	}
	return plan.Cluster == plans.Virtual && plan.Seed != 0
}

// maxRepetitions is how often a saved plan runs at most, if its history differs each time.
const maxRepetitions = 20

// repeatProgram runs the plan of a run directory until it fails, or until two runs have the same history.
func repeatProgram(cmd *cobra.Command, plan harness.Plan) (*harness.Judgement, *reports.Run, error) {
	progress := progressTo(cmd, cmd.ErrOrStderr())
	ctx := cmd.Context()
	options := harness.RunOptions{Session: new(harness.Session), Out: progress}
	defer options.Session.Close()
	var before trial.Record
	for run := 1; ; run++ {
		result, err := harnessRun(options, ctx, plan)
		if err != nil {
			return nil, nil, err
		}
		judgement, report := result.Judgement, result.Report
		if run == 1 {
			warnOfOtherPrograms(cmd, rundir.Directory(report.Dir))
		}
		record := trial.RecordOf(report.History)
		same := run > 1 && slices.Equal(record, before)
		switch {
		case same:
			fmt.Fprintf(progress, "run %d: %s, with the history of run %d\n", run, judgement.Verdict, run-1)
		case run > 1:
			fmt.Fprintf(progress, "run %d of at most %d: %s, with another history\n", run, maxRepetitions, judgement.Verdict)
		}
		failed := judgement.Status == harness.StatusInvalid || judgement.Status == harness.StatusFailed
		if failed || same || run == maxRepetitions || ctx.Err() != nil {
			return judgement, report, nil
		}
		if err := os.RemoveAll(report.Dir); err != nil {
			return nil, nil, fmt.Errorf("remove a run that did not fail: %w", err)
		}
		before = record
	}
}

// debugProgram runs the plan of a run directory under Delve.
func debugProgram(cmd *cobra.Command, plan harness.Plan, status *harness.Status) error {
	session, err := newDebugSession()
	if err != nil {
		return err
	}
	defer session.Close()
	options := harness.RunOptions{Session: session, Out: progressTo(cmd, cmd.ErrOrStderr())}
	result, err := harnessRun(options, cmd.Context(), plan)
	if err != nil {
		return err
	}
	*status = result.Judgement.Status
	return show(cmd, result.Judgement, result.Report)
}

// warnOfOtherPrograms warns if a run has had other programs than the one whose plan it repeats.
func warnOfOtherPrograms(cmd *cobra.Command, repetition rundir.Directory) {
	facts, err := rundir.LoadFacts(repetition)
	if err != nil || facts.Program == nil {
		return
	}
	saved, _ := rundir.ProvenanceOf(cmd.Flag("config").Value.String())
	if changed := saved.ChangedPrograms(facts.Program.Checksums); len(changed) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the checksum of %s differs from that in the saved test, so the history "+
			"may differ too\n", mask.Lines(strings.Join(changed, ", ")))
	}
}
