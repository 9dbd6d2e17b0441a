package cli

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/replay"
	"github.com/capsize-raft/capsize/internal/virtual"
)

// addForProgram adds the flags that only the simulation of a program has.
func (f *simulateFlags) addForProgram(cmd *cobra.Command) {
	all := cmd.Flags()
	all.DurationVar(&f.shrink, "shrink", 30*time.Second,
		"with --system: extra real time for shrinking a failure; 0 for none")
	all.StringVar(&f.base, "base", "",
		"with --system: Git commit since which lines count as changed (default: the merge base with the main branch)")
	all.BoolVar(&f.debug, "debug", false,
		"with the --config of a program's run: repeat it under Delve, or stop it for gdb if the file has no package")
	all.DurationVar(&f.debugAt, "debug-at", 0,
		"with --debug and gdb: time of the history at which the nodes stop (default: that of the violation)")
	all.StringVar(&f.debugNode, "debug-node", "",
		"with --debug and gdb: the node to examine (default: the one that the report blames)")
}

// noBudget is the budget of a search that only --seeds ends.
const noBudget = 1000 * time.Hour

// simulateProgram searches a program in virtual time, or repeats a run of it.
func (f *simulateFlags) simulateProgram(cmd *cobra.Command, status *harness.Status) error {
	if err := rejectUnused(cmd, plankey.InProgram); err != nil {
		return err
	}
	plan, from, err := configure(cmd)
	if err != nil {
		return err
	}
	shard, err := f.workers.part()
	if err != nil {
		return err
	}
	hasFlag := cmd.Flags().Changed
	repeats := plan.Cluster == virtual.Cluster && plan.Seed != 0 &&
		!slices.ContainsFunc([]string{"seeds", "budget", "shard", "workers"}, hasFlag)
	// capsize.yaml may have the cluster of real runs.
	plan.Cluster = virtual.Cluster
	plan.Hosts = nil
	plan.BasePort = 0
	if err := plan.Validate(); err != nil {
		return from.withOrigin(err)
	}
	printWarnings(cmd, &plan)
	o := search.Options{
		Plan: plan, Shard: shard.Nth, Shards: shard.Of, Budget: f.budget, Shrink: f.shrink,
		Parallel: f.parallel, Collect: f.collect, Base: f.base, TriesAllRules: !hasFlag("budget"),
	}
	switch {
	case f.debug && !repeats:
		return &harness.UsageError{Reason: "--debug repeats one run: pass only its plan.yaml with --config"}
	case f.debug && plan.NeedsSupervisor():
		return f.debugSupervised(cmd, plan, status)
	case hasFlag("debug-at") || hasFlag("debug-node"):
		return &harness.UsageError{Reason: "--debug-at and --debug-node need --debug, and a system file without package"}
	case f.debug:
		return debugProgram(cmd, plan, status)
	case repeats:
		return repeatProgram(cmd, plan, status)
	case f.seeds == 0 || f.seeds > math.MaxInt32:
		return harness.InvalidValue("seeds", f.seeds, "1 or more")
	case hasFlag("seeds") && int(f.seeds) < shard.Nth:
		return harness.InvalidValue("seeds", f.seeds, "at least one for each part of --shard")
	case hasFlag("seeds"):
		o.Tests = (int(f.seeds)-shard.Nth)/shard.Of + 1
		if !hasFlag("budget") {
			o.Budget = noBudget
		}
	}
	if err := validateExploration(&o); err != nil {
		return err
	}
	return explore(cmd, &f.workers, o, func(*results.Exploration) {}, status)
}

// maxRepetitions is how often a saved plan runs at most, if its history differs each time.
const maxRepetitions = 20

// repeatProgram runs the plan of a run directory until it fails, or until two runs have the same history.
func repeatProgram(cmd *cobra.Command, plan harness.Plan, status *harness.Status) error {
	progress := progressTo(cmd, cmd.ErrOrStderr())
	ctx := cmd.Context()
	again := newRerun(cmd, plan)
	var before replay.Record
	for run := 1; ; run++ {
		judgement, report, err := harness.Run(ctx, plan, progress, false)
		if err != nil {
			return err
		}
		if run == 1 {
			warnOfOtherPrograms(cmd, rundir.Directory(report.Dir))
		}
		record := replay.RecordOf(report.History)
		same := run > 1 && slices.Equal(record, before)
		switch {
		case same:
			fmt.Fprintf(progress, "run %d: %s, with the history of run %d\n", run, judgement.Verdict, run-1)
		case run > 1:
			fmt.Fprintf(progress, "run %d of at most %d: %s, with another history\n", run, maxRepetitions, judgement.Verdict)
		}
		failed := judgement.Status == harness.StatusInvalid || judgement.Status == harness.StatusFailed
		if failed || same || run == maxRepetitions || ctx.Err() != nil {
			judgement, report, err = again.confirm(judgement, report)
			if err != nil {
				return err
			}
			*status = judgement.Status
			defer compareWithRelease(cmd, report)
			return show(cmd, judgement, report)
		}
		if err := os.RemoveAll(report.Dir); err != nil {
			return fmt.Errorf("remove a run that did not fail: %w", err)
		}
		before = record
	}
}

// debugProgram runs the plan of a run directory under Delve.
func debugProgram(cmd *cobra.Command, plan harness.Plan, status *harness.Status) error {
	if err := virtual.UseDelve(); err != nil {
		return err
	}
	judgement, report, err := harness.Run(cmd.Context(), plan, progressTo(cmd, cmd.ErrOrStderr()), false)
	if err != nil {
		return err
	}
	*status = judgement.Status
	return show(cmd, judgement, report)
}

// warnOfOtherPrograms warns if a run has had other programs than the one whose plan it repeats.
func warnOfOtherPrograms(cmd *cobra.Command, repetition rundir.Directory) {
	facts, err := rundir.LoadFacts(repetition)
	if err != nil || facts.Program == nil {
		return
	}
	if changed := rundir.ChangedPrograms(cmd.Flag("config").Value.String(), facts.Program.Checksums); len(changed) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: the checksum of %s differs from that in the saved test, so the history "+
			"may differ too\n", mask.Lines(strings.Join(changed, ", ")))
	}
}

// warnOfOtherVersion warns if another version of Capsize has saved the configuration file of a simulation.
func warnOfOtherVersion(cmd *cobra.Command, file string) {
	written, saved := rundir.PlanVersion(file)
	if warning := replay.VersionWarning(written, self.Build()); saved && warning != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), warning)
	}
}
