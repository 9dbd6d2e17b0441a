package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/reports"
)

func newConform(status *harness.Status) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "conform",
		Short: "Test whether a system file or an adapter is correct",
		Long: `Start a system, and test that its system file or Go adapter describes it
correctly, because a wrong description leads to wrong verdicts. For example, a
timeout must count as an unknown result, and no request may be sent twice. If a
system file lacks rules for some answers, the output ends with the lines to add.

Exit status: 0 all guarantees are kept, 1 one is broken, 3 the system could not
be tested, 64 wrong usage.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := resolveConform(cmd)
			if err != nil {
				return err
			}
			report := func(f conform.Finding) { writeFinding(cmd, f) }
			if wantsJSON(cmd) {
				report = func(conform.Finding) {}
			}
			findings, err := conformRun(cmd.Context(), plan, progressTo(cmd, cmd.ErrOrStderr()), report)
			if err != nil {
				return err
			}
			count := make(map[conform.Outcome]int)
			for _, f := range findings {
				count[f.Outcome]++
			}
			*status = harness.StatusValid
			if count[conform.Broken] > 0 {
				*status = harness.StatusInvalid
			}
			if wantsJSON(cmd) {
				return printJSON(cmd.OutOrStdout(), "the findings", findings)
			}
			warnings := ""
			if n := count[conform.Warning]; n > 0 {
				warnings = fmt.Sprintf(", %d with a warning", n)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "\n%d guarantees kept, %d broken, %d untested%s\n", count[conform.Kept],
				count[conform.Broken], count[conform.Untested], warnings)
			return err
		},
	}
	addJSONFlag(cmd, "print as JSON")
	addQuietFlag(cmd)
	addPlanFlags(cmd)
	// The tests of conform choose their own load and faults.
	used := append(plankey.In(plankey.SystemGroup, plankey.ClusterGroup), plankey.Runs, plankey.Seed, plankey.Workload,
		plankey.Consistency, plankey.Keys, plankey.OpsPerKey, plankey.KeyDistribution, plankey.RecoveryLimit, plankey.Nemesis)
	refuseAlways(cmd, append(plankey.Except(used...), plankey.LinkDelay)...)
	hideFlags(cmd, plankey.Nemesis)
	return cmd
}

// resolveConform is like [resolve], but leaves out the faults and the virtual time that other commands may be
// configured to use.
func resolveConform(cmd *cobra.Command) (harness.Plan, error) {
	return resolve(cmd, func(plan *harness.Plan, from *sources) error {
		if from.origin(plankey.Nemesis) == byFlag && !slices.Equal(plan.Nemesis, []string{"none"}) {
			return harness.InvalidValue("--nemesis", strings.Join(plan.Nemesis, ","),
				"none, because conform chooses its own faults")
		}
		plan.Nemesis = []string{"none"}
		plan.Schedule = ""
		if plan.Cluster != plans.Virtual {
			return nil
		}
		if from.origin(plankey.Cluster) == byFlag {
			return harness.InvalidValue("--cluster", plan.Cluster,
				"one of "+strings.Join(harness.Clusters(), ", ")+", because conform tests real processes")
		}
		plan.Cluster = harness.DefaultCluster(plan)
		fmt.Fprintf(cmd.ErrOrStderr(), "note: conform tests real processes, so it uses the cluster %s instead of %s\n",
			plan.Cluster, plans.Virtual)
		return nil
	})
}

// writeFinding prints a finding, and for a broken guarantee what it requires and where its report is.
func writeFinding(cmd *cobra.Command, f conform.Finding) {
	outcome := string(f.Outcome)
	if f.Outcome == conform.Broken || f.Outcome == conform.Warning {
		outcome = strings.ToUpper(outcome)
	}
	rows := [][]string{{outcome, f.Guarantee, f.Seen}}
	if f.Outcome == conform.Broken {
		rows = append(rows, []string{"", "", "required: " + f.Meaning})
	}
	if f.Report != "" {
		rows = append(rows, []string{"", "", "report: " + f.Report})
	}
	_ = printResult(cmd.OutOrStdout(), reports.Table(rows, 8, 21)) // the summary after it reports an error
	if f.Lines != "" {
		// YAML must not be wrapped.
		_, _ = fmt.Fprint(cmd.OutOrStdout(), "\nReplace these lists in the system file, and run checker conform again:\n\n",
			f.Lines)
	}
}
