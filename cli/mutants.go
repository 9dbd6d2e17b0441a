package cli

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/mutants"
)

func newMutants(status *harness.Status) *cobra.Command {
	var corpus string
	var budget time.Duration
	var verbose bool
	cmd := &cobra.Command{
		Use:   "mutants [NAME …]",
		Short: "Test whether real runs detect the deliberate bugs",
		Long: `Add one deliberate bug at a time to the reference node, and test it until a
checker detects the bug or the budget is used up. Each mutant has its own
workload and faults; the other flags are those of "checker run". The search is
that of "checker explore": it varies the values that have their default.

Exit status: 0 all expected bugs were detected, 1 one was missed, 3 the harness
failed.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if budget < 0 {
				return harness.InvalidValue("--budget", budget, "0 or more, such as 2m")
			}
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			root, err := harness.SourceRoot()
			if err != nil {
				return fmt.Errorf("build the mutants: %w", err)
			}
			corpus = cmp.Or(corpus, filepath.Join(root, "ci", "mutants"))
			all, err := mutants.Load(corpus, names)
			if err != nil {
				return err
			}
			announceWork(cmd, len(all), "mutant", time.Duration(len(all))*budget)
			progress := io.Discard
			if verbose {
				progress = cmd.ErrOrStderr()
			}
			*status = harness.StatusValid
			table := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
			defer func() { _ = table.Flush() }() // an error of standard output cannot be reported
			fmt.Fprintln(table, "MUTANT\tRESULT\tTIME\tRUNS\tCHECKER\tFINDING")
			for _, mutant := range all {
				hunt, err := mutant.Hunt(cmd.Context(), plan, budget, root, progress)
				if err != nil {
					return err
				}
				fmt.Fprintf(table, "%s\t%s\t%.0fs\t%d\t%s\t%s\n", mutant.Name, outcome(hunt), hunt.Took.Seconds(),
					hunt.Runs, hunt.By, finding(hunt))
				if err := table.Flush(); err != nil {
					return err
				}
				if !hunt.Detected && mutant.Expected() {
					*status = harness.StatusInvalid
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&corpus, "corpus", "", "directory of the mutants (default ci/mutants in the source tree)")
	cmd.Flags().DurationVar(&budget, "budget", 5*time.Minute, "maximum time for one mutant")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "print the progress of each run")
	addPlanFlags(cmd)
	hideFlags(cmd, "name", "system", "system-version", "system-file", "node-binary", "workload", "nemesis", "schedule",
		"upgrade-to")
	return cmd
}

func outcome(h mutants.Hunt) string {
	switch {
	case h.Detected:
		return "detected"
	case h.Mutant.Expected():
		return "MISSED"
	default:
		return "not detected (expected)"
	}
}

func finding(h mutants.Hunt) string {
	if h.Detected {
		return h.Title
	}
	return h.Mutant.Needs
}
