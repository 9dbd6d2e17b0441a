package cli

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/hunt"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/replay"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// programKeys are the keys among [realOnly] that the simulation of a Go program uses.
var programKeys = []string{
	"system", "system-file", "node-env", "ready-limit", "log-pattern", "log-ignore", "link-delay", "settings",
}

func addProgramFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Duration("budget", time.Minute, "with --system: real time for the tests; no limit if only --seeds is set")
	f.Duration("shrink", 30*time.Second, "with --system: real time for shrinking a failure after that; 0 for none")
	f.Int("parallel", 0, "with --system: number of concurrent tests; 0 for one for each processor")
	f.Bool("debug", false, "with the --config of a program's run: repeat it under the debugger Delve")
	f.Lookup("system").Hidden = false
}

// simulateProgram searches the Go program of a system file in virtual time, or repeats a run of it.
func simulateProgram(cmd *cobra.Command, status *harness.Status) error {
	f := cmd.Flags()
	for _, key := range realOnly {
		if f.Changed(key) && !slices.Contains(programKeys, key) && !(hasWorkers(cmd) && slices.Contains(clusterKeys, key)) {
			return &harness.UsageError{Reason: "--" + key + " has no effect in a simulation: omit it"}
		}
	}
	plan, from, err := configure(cmd)
	shard, shardErr := shardOf(cmd)
	if err = cmp.Or(err, shardErr); err != nil {
		return err
	}
	repeats := plan.Cluster == virtual.Cluster && plan.Seed != 0 &&
		!slices.ContainsFunc([]string{"seeds", "budget", "shard", "workers"}, f.Changed)
	plan.Cluster, plan.Hosts, plan.BasePort = virtual.Cluster, nil, 0 // capsize.yaml may have those of real runs
	if err := plan.Validate(); err != nil {
		return from.withOrigin(err)
	}
	o := hunt.Exploration{Plan: plan, IsSet: userSet(cmd), Shard: shard.Nth, Shards: shard.Of}
	// The flags exist.
	o.Budget, _ = f.GetDuration("budget")
	o.Shrink, _ = f.GetDuration("shrink")
	o.Parallel, _ = f.GetInt("parallel")
	o.Collect, _ = f.GetBool("collect")
	asJSON, _ := f.GetBool("json")
	seeds, _ := f.GetUint64("seeds")
	debugs, _ := f.GetBool("debug")
	switch {
	case debugs && !repeats:
		return &harness.UsageError{Reason: "--debug repeats one run: pass only its plan.yaml with --config"}
	case debugs:
		return debugProgram(cmd, plan, asJSON, status)
	case repeats:
		return repeatProgram(cmd, plan, asJSON, status)
	case seeds == 0 || seeds > math.MaxInt32:
		return harness.InvalidValue("seeds", seeds, "1 or more")
	case f.Changed("seeds") && int(seeds) < shard.Nth:
		return harness.InvalidValue("seeds", seeds, "at least one for each part of --shard")
	case f.Changed("seeds"):
		if o.Tests = (int(seeds)-shard.Nth)/shard.Of + 1; !f.Changed("budget") {
			o.Budget = 1000 * time.Hour
		}
	}
	if err := validateExploration(&o); err != nil {
		return err
	}
	return explore(cmd, o, asJSON, func(*reports.Run) {}, status)
}

// maxRepetitions is how often a saved plan runs at most, if its history differs each time.
const maxRepetitions = 20

// repeatProgram runs the plan of a run directory until it fails, or until two runs have the same history.
func repeatProgram(cmd *cobra.Command, plan harness.Plan, asJSON bool, status *harness.Status) error {
	progress := progressTo(cmd, cmd.ErrOrStderr())
	ctx := virtual.WithProgress(cmd.Context(), progress)
	var before replay.Record
	for run := 1; ; run++ {
		judgement, report, err := harness.Run(ctx, plan, io.Discard, false)
		if err != nil {
			return err
		}
		*status = judgement.Status
		record := replay.RecordOf(report.History)
		same := run > 1 && slices.Equal(record, before)
		switch {
		case same:
			fmt.Fprintf(progress, "run %d: %s, with the same history\n", run, judgement.Verdict)
		case run > 1:
			fmt.Fprintf(progress, "run %d of at most %d: %s, with another history\n", run, maxRepetitions, judgement.Verdict)
		}
		failed := *status == harness.StatusInvalid || *status == harness.StatusFailed
		if failed || same || run == maxRepetitions || ctx.Err() != nil {
			return show(cmd.OutOrStdout(), judgement, report, asJSON)
		}
		if err := os.RemoveAll(report.Dir); err != nil {
			return fmt.Errorf("remove a run that did not fail: %w", err)
		}
		before = record
	}
}

// debugProgram runs the plan of a run directory under Delve.
func debugProgram(cmd *cobra.Command, plan harness.Plan, asJSON bool, status *harness.Status) error {
	if err := virtual.UseDelve(); err != nil {
		return err
	}
	ctx := virtual.WithProgress(cmd.Context(), progressTo(cmd, cmd.ErrOrStderr()))
	judgement, report, err := harness.Run(ctx, plan, io.Discard, false)
	if err != nil {
		return err
	}
	*status = judgement.Status
	return show(cmd.OutOrStdout(), judgement, report, asJSON)
}

// warnOfOtherVersion warns if another version of Capsize has saved the configuration file of a simulation.
func warnOfOtherVersion(cmd *cobra.Command, file string) {
	written, saved := rundir.PlanVersion(file)
	if warning := replay.VersionWarning(written, self.Version()); saved && warning != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), warning)
	}
}
