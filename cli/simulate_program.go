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
	switch {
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

// maxRepetitions is how often a saved plan runs at most, since its seed does not determine the order of goroutines.
const maxRepetitions = 20

// repeatProgram runs the plan of a run directory until it is invalid.
func repeatProgram(cmd *cobra.Command, plan harness.Plan, asJSON bool, status *harness.Status) error {
	progress := progressTo(cmd, cmd.ErrOrStderr())
	ctx := virtual.WithProgress(cmd.Context(), progress)
	for run := 1; ; run++ {
		judgement, report, err := harness.Run(ctx, plan, io.Discard, false)
		if err != nil {
			return err
		}
		fmt.Fprintf(progress, "run %d of at most %d: %s\n", run, maxRepetitions, judgement.Verdict)
		*status = judgement.Status
		if *status == harness.StatusInvalid || *status == harness.StatusFailed || run == maxRepetitions || ctx.Err() != nil {
			return show(cmd.OutOrStdout(), judgement, report, asJSON)
		}
		if err := os.RemoveAll(report.Dir); err != nil {
			return err
		}
	}
}
