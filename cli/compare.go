package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/compare"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/reports"
)

func newCompare(status *harness.Status) *cobra.Command {
	var repeat int
	cmd := &cobra.Command{
		Use:   "compare SYSTEM SYSTEM …",
		Short: "Compare systems under the same faults",
		Long: `Test several systems with the same seeds, clients and faults, and compare their
verdicts, availability, recovery, throughput and latency. The flags are those of
"checker run".

A SYSTEM is a system file (mine.yaml) or a name (etcd), which may have a release
(etcd@v3.5.2) or a program (etcd=/usr/local/bin/etcd).

  checker compare raftnode etcd hashicorp-raft --repeat 3

Exit status: that of the worst run, in the order 1, 3, 2, 0.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, systems []string) error {
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			options := compare.Options{
				Systems: systems, Plan: plan, Repeat: repeat, Command: rerunCommand(cmd, systems, "seed", "json"),
			}
			first := cmp.Or(plan.SystemFile, plan.System)
			if (cmd.Flags().Changed("system") || cmd.Flags().Changed("system-file")) && !slices.Contains(systems, first) {
				options.Systems = slices.Concat([]string{first}, systems)
			}
			comparison, worst, err := compare.Run(cmd.Context(), options, progressTo(cmd, cmd.ErrOrStderr()))
			if err != nil {
				return err
			}
			*status = worst
			path, err := compare.Save(plan.Runs, comparison)
			if err != nil {
				return err
			}
			if wantsJSON(cmd) {
				return printJSON(cmd.OutOrStdout(), "the comparison", comparison)
			}
			if err := reports.WriteComparisonText(cmd.OutOrStdout(), comparison); err != nil {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "\n  report  %s\n  rerun   %s\n", path, comparison.Command)
			return err
		},
	}
	cmd.Flags().IntVar(&repeat, "repeat", 1, "number of runs of each system, with consecutive seeds")
	addJSONFlag(cmd, "print as JSON")
	addQuietFlag(cmd)
	addPlanFlags(cmd)
	hideFlags(cmd, plankey.Name, plankey.SystemVersion, plankey.SystemFile, plankey.NodeBinary)
	system := cmd.Flags().Lookup("system")
	system.Usage, system.DefValue = "first SYSTEM, before those of the arguments", ""
	return cmd
}

// rerunCommand returns the command line without some of its flags.
func rerunCommand(cmd *cobra.Command, arguments []string, omit ...string) string {
	words := append([]string{reports.Program(), cmd.Name()}, arguments...)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !slices.Contains(omit, f.Name) {
			words = append(words, fmt.Sprintf("--%s=%s", f.Name, strings.Trim(f.Value.String(), "[]")))
		}
	})
	return strings.Join(words, " ")
}
