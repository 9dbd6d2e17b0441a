package cli

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search"
)

func newRules(status *harness.Status) *cobra.Command {
	var options search.Options
	var list bool
	cmd := &cobra.Command{
		Use:   "rules [RULE|TOPIC...]",
		Short: "Test a Raft against each rule of the paper",
		Long: `Run a short script for each rule of Raft, which leads the cluster into the
situation for which the rule exists, and print a checklist. Each rule ends as
held, violated, not reached or not applicable, or as unconfirmed if Capsize
cannot see whether its situation occurred. See docs/rules.md.

The scripts choose the nodes, the operations and the faults. With --cluster
virtual, the system runs in virtual time.

After the calibration it estimates how long the scripts will take. If --budget
ends first, it lists the rules that are left.

The results are in <runs>/explore/<time>, like those of checker explore.

Exit status: 0 valid, 1 invalid, 2 too few rules were reached, 3 harness failed,
64 wrong usage.`,
		Example: `  # Test your own Raft against all rules
  checker rules --system mine.yaml

  # Test etcd against the rules of reads, and against figure 8 of the paper
  checker rules --system etcd reads old-entries-not-counted`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if list {
				return listRules(cmd.OutOrStdout(), names)
			}
			if err := completeRules(cmd, &options); err != nil {
				return err
			}
			done, err := inNamespace(cmd, &options.Plan, nil, status)
			if done || err != nil {
				return err
			}
			setProgress(cmd, &options)
			if len(names) == 0 { // all rules take minutes
				mentionServe(cmd, options.Plan.Runs, cmp.Or(options.RulesBudget, time.Hour))
			}
			result, err := searchRules(cmd.Context(), harness.Runner{}, options, names)
			if err != nil {
				return err
			}
			*status = harness.Status(result.Status)
			return showResult(cmd, "the result", result)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&list, "list", false,
		"print the rules instead of testing them; for a rule that you name, print its script too")
	f.DurationVar(&options.RulesBudget, "budget", 0, "time for all tests, including the first runs that measure the "+
		"system; 0 for no limit")
	f.IntVar(&options.Parallel, "parallel", 0, "number of concurrent tests; 0 chooses enough to keep the processors busy")
	addJSONFlag(cmd, "print the result as JSON")
	cmd.MarkFlagsMutuallyExclusive("list", "json")
	addQuietFlag(cmd)
	addPlanFlags(cmd)
	// The script of each rule chooses these values.
	refuseAlways(cmd, plankey.Nodes, plankey.Workload, plankey.Nemesis, plankey.Schedule, plankey.TimeLimit,
		plankey.UpgradeTo, plankey.NemesisInterval, plankey.NemesisOverlap, plankey.Swarm, plankey.OptionalFaults,
		plankey.MinOK, plankey.Stagger)
	return cmd
}

// completeRules validates the flags of rules, and adds the plan to the options.
func completeRules(cmd *cobra.Command, o *search.Options) error {
	if o.RulesBudget < 0 {
		return harness.InvalidValue("--budget", o.RulesBudget, "a duration such as 2m, or 0 for no limit")
	}
	if err := validateParallel(o.Parallel); err != nil {
		return err
	}
	plan, err := resolve(cmd)
	o.Plan = plan
	return err
}
