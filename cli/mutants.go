package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
)

// newMutants returns the real runs of power, with the flags of a run.
func newMutants(status *harness.Status) *cobra.Command {
	var flags powerFlags
	cmd := &cobra.Command{
		Use:   "mutants [NAME …]",
		Short: "Test whether real runs detect the deliberate bugs",
		Long: `Add one deliberate bug at a time to the reference node, and test it until a
checker detects the bug or the budget is used up. Each mutant has its own
workload and faults; the other flags are those of checker run. As in
checker explore, options that you do not set vary between the tests.

Exit status: 0 all expected bugs were detected, 1 one was missed, 2 a search had
no verdict, 3 the harness failed.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if flags.budget < 0 {
				return harness.InvalidValue("--budget", flags.budget, "0 or more, such as 2m")
			}
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			flags.plan = &plan
			_, err = flags.measure(cmd, names, status)
			return err
		},
	}
	cmd.Flags().StringVar(&flags.patches, "corpus", "", "directory of the mutants (default ci/mutants in the source tree)")
	cmd.Flags().DurationVar(&flags.budget, "budget", 5*time.Minute, "maximum time for one mutant")
	cmd.Flags().BoolVarP(&flags.detail, "verbose", "v", false, "print the progress of each run")
	addPlanFlags(cmd)
	hideFlags(cmd, plankey.Name, plankey.System, plankey.SystemVersion, plankey.SystemFile, plankey.NodeBinary,
		plankey.Workload, plankey.Nemesis, plankey.Schedule, plankey.UpgradeTo)
	return cmd
}
