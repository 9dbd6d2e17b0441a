package cli

import (
	"fmt"
	"io"
	"path/filepath"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/regress"
)

func newRegress(status *harness.Status) *cobra.Command {
	var corpus, runs string
	var verbose, controls bool
	cmd := &cobra.Command{
		Use:   "regress [NAME …]",
		Short: "Test whether known bugs in released systems are detected",
		Long: `Test a release with each known bug until a checker detects the bug or the budget
is used up. Then test a control once, a release or a setting without the bug,
which must be valid. Releases are downloaded or built once.

Exit status: 0 all bugs were detected and all controls are valid, 1 otherwise, 3
the harness failed.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if corpus == "" {
				root, err := harness.SourceRoot()
				if err != nil {
					return fmt.Errorf("find ci/regress: %w; --corpus selects another directory", err)
				}
				corpus = filepath.Join(root, "ci", "regress")
			}
			cases, err := regress.Load(corpus, names)
			if err != nil {
				return err
			}
			var longest time.Duration
			for _, c := range cases {
				longest += c.Budget
			}
			announceWork(cmd, len(cases), "known bug", longest)
			progress := io.Discard
			if verbose {
				progress = cmd.ErrOrStderr()
			}
			*status = harness.StatusValid
			table := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
			defer func() { _ = table.Flush() }() // an error of standard output cannot be reported
			fmt.Fprintln(table, "BUG\tRELEASE\tRESULT\tTIME\tRUNS\tCHECKER\tFINDING")
			for _, c := range cases {
				found, err := c.Hunt(cmd.Context(), runs, progress)
				if err != nil {
					return err
				}
				result := "detected"
				if !found.Detected {
					result, *status = "MISSED", harness.StatusInvalid
				}
				fmt.Fprintf(table, "%s\t%s\t%s\t%.0fs\t%d\t%s\t%s\n", c.Name, c.Plan.SystemVersion, result, found.Took.Seconds(),
					found.Runs, found.By, found.Headline)
				if err := table.Flush(); err != nil {
					return err
				}
				if c.Control == nil || !controls {
					continue
				}
				control, err := c.Check(cmd.Context(), runs, progress)
				if err != nil {
					return err
				}
				if control.Status != harness.StatusValid {
					*status = harness.StatusInvalid
				}
				fmt.Fprintf(table, "%s\t%s\tcontrol: %s\t%.0fs\t%d\t%s\t%s\n", c.Name, c.Control, control.Status,
					control.Took.Seconds(), control.Runs, control.By, control.Headline)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&corpus, "corpus", "", "directory of the known bugs (default ci/regress in the source tree)")
	cmd.Flags().StringVar(&runs, "runs", "runs", "directory for the results")
	cmd.Flags().BoolVar(&controls, "controls", true, "also test the controls")
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "print the progress of each run")
	return cmd
}
