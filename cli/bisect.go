package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/reports"
)

// bisectStatus has the exit status of each outcome.
var bisectStatus = map[bisect.Outcome]harness.Status{
	bisect.Found:         harness.StatusValid,
	bisect.Older:         harness.StatusInvalid,
	bisect.Range:         harness.StatusUnknown,
	bisect.NotReproduced: harness.StatusUnknown,
}

func newBisect(status *harness.Status) *cobra.Command {
	var options bisect.Options
	cmd := &cobra.Command{
		Use:   "bisect [DIR]",
		Short: "Find the commit that has introduced a failure",
		Long: `Find the commit since --good that has introduced the failure of an invalid run.
The default is the latest run. Each commit is built in a separate work tree, and
gets variants of the failed test. Your checkout is not changed.

  checker bisect runs/latest --good v1.4.0

A commit is named only if the later commits fail in the same way, and its parent
passes so many variants that chance cannot explain the difference. Otherwise the
result is a range of commits.

Exit status: 0 the commit was found, 1 the good commit fails too, 2 several
commits remain possible or the bad commit does not fail, 3 the harness failed.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if options.Good == "" {
				return harness.InvalidValue("--good", "", "a commit without the bug, such as a tag or HEAD~20")
			}
			if options.Budget <= 0 {
				return harness.InvalidValue("--budget", options.Budget, "more than 0, such as 20m")
			}
			options.Run, err = runDirectory(cmd, args)
			if err != nil {
				return err
			}
			options.Out = progressTo(cmd, cmd.ErrOrStderr())
			result, err := bisectRun(cmd.Context(), options)
			if err != nil {
				return err
			}
			*status = bisectStatus[result.Outcome]
			if result.Outcome == bisect.Found {
				if err := bisect.AddToReports(options.Run, mask.Lines(result.String())); err != nil {
					result.Notes = append(result.Notes, "the reports of the run do not name the commit: "+err.Error())
				}
			}
			if wantsJSON(cmd) {
				return printJSON(cmd.OutOrStdout(), "the result", result)
			}
			return printResult(cmd.OutOrStdout(), describeBisection(result))
		},
	}
	cmd.Flags().StringVar(&options.Good, "good", "", "commit that does not have the bug")
	cmd.Flags().StringVar(&options.Bad, "bad", "", "commit that has the bug (default: the one that the run has tested)")
	cmd.Flags().DurationVar(&options.Budget, "budget", bisect.DefaultBudget, "time for all builds and tests")
	// Only checker nightly passes this flag.
	cmd.Flags().DurationVar(&options.BuildTime, "build-time", 0, "time for builds that does not count towards --budget")
	cmd.Flag("build-time").Hidden = true
	addJSONFlag(cmd, "print the result as JSON")
	addQuietFlag(cmd)
	return cmd
}

// maxListedCommits is the number of commits of a range that the text lists. The JSON has all of them.
const maxListedCommits = 20

func describeBisection(result *bisect.Result) string {
	var rows [][]string
	line := func(label string, value any) { rows = append(rows, []string{label, mask.Lines(fmt.Sprint(value))}) }
	line("result", result.Evidence)
	label := "suspect"
	if result.Outcome == bisect.Found {
		label = "commit"
	}
	listed := min(len(result.Commits), maxListedCommits)
	for _, commit := range result.Commits[:listed] {
		line(label, commit)
	}
	if listed < len(result.Commits) {
		line("", fmt.Sprintf("and %d more", len(result.Commits)-listed))
	}
	for _, note := range result.Notes {
		line("note", note)
	}
	return reports.Table(rows, len("suspect"))
}
