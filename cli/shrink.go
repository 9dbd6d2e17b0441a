package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/shrink"
	"github.com/capsize-raft/capsize/reports"
)

func newShrink(status *harness.Status) *cobra.Command {
	options := shrink.Options{}
	cmd := &cobra.Command{
		Use:   "shrink [DIR]",
		Short: "Make a failed test smaller",
		Long: `Repeat the test of an invalid run with fewer and shorter faults, fewer nodes,
clients and operations, as long as the same checker finds the same kind of
violation. Print the smallest test, with its report and the command that runs
it. The default is the latest run.

A test that fails only sometimes is repeated, until it fails or has passed so
often that it would have failed with the probability --confidence.

Exit status: 0 the test fails again, 2 it does not, 3 the harness failed.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if options.Confidence <= 0 || options.Confidence >= 1 {
				return harness.InvalidValue("--confidence", options.Confidence, "more than 0 and less than 1, such as 0.95")
			}
			dir, err := runDirectory(cmd, args)
			if err != nil {
				return err
			}
			if options.Runs, err = configuredRuns(cmd); err != nil {
				return err
			}
			result, err := shrink.Run(cmd.Context(), dir, options, progressTo(cmd, cmd.ErrOrStderr()))
			if errors.Is(err, shrink.ErrNotAgain) {
				*status = harness.StatusUnknown
				_, err = fmt.Fprintln(cmd.OutOrStdout(), err)
				return err
			}
			if err != nil {
				return err
			}
			*status = harness.StatusValid
			_, err = fmt.Fprint(cmd.OutOrStdout(), describeShrunk(result))
			return err
		},
	}
	cmd.Flags().Float64Var(&options.Confidence, "confidence", 0.95,
		"probability of a repetition to detect that a smaller test still fails")
	cmd.Flags().StringVar(&options.Checker, "checker", "",
		"checker that must find a violation (default: the first one that did)")
	cmd.Flags().DurationVar(&options.Budget, "budget", 10*time.Minute, "time for all runs; 0 for no limit")
	cmd.Flags().StringVar(&options.Runs, "runs", "runs", "directory for the results")
	addQuietFlag(cmd)
	return cmd
}

func describeShrunk(result *shrink.Result) string {
	text := fmt.Sprintf("before  %s\nafter   %s\n        %s fails in run %d of this test, after %d runs in total\n",
		result.Before, result.After, result.Checker, result.Runs, result.Trials)
	if result.Otherwise != "" {
		text = fmt.Sprintf("test    %s\n        is not made smaller, because it fails again only in another way: %s\n",
			result.Before, reports.Lines(result.Otherwise))
	}
	if len(result.Needs) > 0 {
		text += fmt.Sprintf("needs   %s\n", reports.Lines(strings.Join(result.Needs, ", ")))
	}
	return text + fmt.Sprintf("report  %s\nrerun   %s\n", result.Report, result.Command)
}
