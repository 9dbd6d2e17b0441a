package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/compare"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

func newCompare(status *harness.Status) *cobra.Command {
	var options compare.Options
	cmd := &cobra.Command{
		Use:   "compare SYSTEM SYSTEM …",
		Short: "Give several systems the same tests, and compare them",
		Long: `Test several systems with the same workloads, seeds, clients and faults, and
with the rules of Raft. The result is one table with a column for each system.
It begins with their verdicts, and has their availability, recovery, throughput
and latency. The flags are those of checker run. See docs/systems.md.

A SYSTEM is a system file (mine.yaml) or a name (etcd). A name may have a
release (etcd@v3.5.2), a working copy (etcd-raft@../raft) or a program
(etcd=/usr/local/bin/etcd).

The results are in <runs>/comparison/<time>: the page comparison.html,
comparison.json and summary.md.

Exit status: the worst status of any test. 1 is worst, followed by 3, 2 and 0.`,
		Example: `  # Compare two systems in three runs each
  checker compare raftnode etcd --repeat 3

  # Compare your Raft with etcd, in two workloads and all rules
  checker compare mine.yaml etcd --workload register,contention --rules all`,
		Args: cobra.ArbitraryArgs, Annotations: map[string]string{staggersFaults: "true"},
		RunE: func(cmd *cobra.Command, systems []string) error {
			if err := completeComparison(cmd, systems, &options); err != nil {
				return err
			}
			runs := len(options.Systems) * len(options.Workloads) * options.Repeat
			mentionServe(cmd, options.Plan.Runs, time.Duration(runs)*options.Plan.TimeLimit)
			comparison, worst, err := compareRun(cmd.Context(), options, progressTo(cmd, cmd.ErrOrStderr()))
			if err != nil {
				return err
			}
			*status = worst
			return showComparison(cmd, options.Plan.Runs, comparison)
		},
	}
	cmd.Flags().IntVar(&options.Repeat, "repeat", 1, "number of runs of each system and workload, with consecutive seeds")
	cmd.Flags().StringSliceVar(&options.Rules, "rules", nil,
		"also test these rules or topics of checker rules, separated by commas, or all")
	addJSONFlag(cmd, "print as JSON")
	addQuietFlag(cmd)
	addPlanFlags(cmd)
	hideFlags(cmd, plankey.SystemFile)
	refuseAlways(cmd, plankey.Name, plankey.SystemVersion, plankey.NodeBinary) // Each argument has its own.
	system := cmd.Flags().Lookup("system")
	system.Usage, system.DefValue = "a system to compare, which comes before the SYSTEM arguments", ""
	cmd.Flags().Lookup(plankey.Workload.Name).Usage = "workloads, separated by commas; the first one is measured"
	return cmd
}

// completeComparison adds the systems and the plan to the options, and validates them. The plan need not be valid for
// its own system, which is not tested unless the user names it.
func completeComparison(cmd *cobra.Command, systems []string, o *compare.Options) error {
	plan, from, err := configure(cmd)
	if err != nil {
		return err
	}
	o.Plan = plan
	o.Command = rerunCommand(cmd)
	o.Systems = systems
	first := cmp.Or(plan.SystemFile, plan.System)
	if (cmd.Flags().Changed("system") || cmd.Flags().Changed("system-file")) && !slices.Contains(systems, first) {
		o.Systems = slices.Concat([]string{first}, systems)
	}
	for workload := range strings.SplitSeq(plan.Workload, ",") {
		if workload = strings.TrimSpace(workload); !slices.Contains(o.Workloads, workload) {
			o.Workloads = append(o.Workloads, workload)
		}
	}
	plans, err := o.Plans()
	if systemErr, is := errors.AsType[*compare.SystemError](err); is {
		return fmt.Errorf("%s: %w", systemErr.System, from.withOrigin(systemErr.Err))
	}
	if err != nil {
		return from.withOrigin(err)
	}
	for i := range plans {
		if err := refuseInVirtualTime(cmd, &plans[i]); err != nil {
			return err
		}
		printWarnings(cmd, &plans[i])
	}
	clusters := lists.Map(plans, func(p harness.Plan) string { return p.Cluster })
	return cmp.Or(refuseForOtherClusters(cmd, clusters...), checkPlatform(cmd, clusters[0]))
}

// showComparison saves and prints the result of a comparison.
func showComparison(cmd *cobra.Command, runs string, comparison *results.Comparison) error {
	path, err := compare.Save(runs, comparison)
	if err != nil {
		return err
	}
	if wantsJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), "the comparison", comparison)
	}
	if err := reports.WriteText(cmd.OutOrStdout(), comparison, coloured(cmd.OutOrStdout())); err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "\n  rerun   %s\n  report  %s\n", comparison.Command, path)
	return err
}
