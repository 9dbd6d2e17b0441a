package cli

import (
	"cmp"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/commands/regress"
)

// regressFlags are the flags of regress.
type regressFlags struct {
	corpus, save, runs string
	repeat             int
	explore            time.Duration
	verbose            bool
}

func newRegress(status *harness.Status) *cobra.Command {
	var flags regressFlags
	cmd := &cobra.Command{
		Use:   "regress [NAME …]",
		Short: "Run your regression tests, or save a failure as one",
		Long: `Run the regression tests of your repository, to show that its mended bugs have
not returned. A test can pass by luck after any edit of your program, so Capsize
also repeats it with other seeds and times. All tests together get about 15
minutes at most, unless --explore sets the time for each test.

To add a test, pass the directory of a failed run to --save. The test is the
directory ` + savedTests + `/NAME in the root of your repository. It is small
and has no secrets, so commit it.

Exit status: 0 valid, 1 invalid, 2 unknown, 3 the harness failed, 64 if there is
no saved test.`,
		Example: `  # Run all saved tests
  checker regress

  # Save the latest run as the test lost-write
  checker regress --save runs/latest lost-write`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			flags.corpus = cmp.Or(flags.corpus, filepath.Join(repositoryRoot(), savedTests))
			switch {
			case flags.explore < 0:
				return harness.InvalidValue("--explore", flags.explore, "a duration such as 10m")
			case flags.repeat < 1:
				return harness.InvalidValue("--repeat", flags.repeat, "1 or more")
			case flags.save != "":
				return saveTest(cmd, names, flags)
			case !regress.HasSaved(flags.corpus):
				return &harness.UsageError{Reason: fmt.Sprintf("%s has no saved test: add one with %s regress --save DIR NAME, "+
					"or see docs/real-bugs.md for the known bugs of other systems", flags.corpus, self.Command())}
			}
			return runSavedTests(cmd, names, flags, status)
		},
	}
	f := cmd.Flags()
	f.StringVar(&flags.save, "save", "", "directory of a failed run, to save as the test NAME")
	f.IntVar(&flags.repeat, "repeat", 3, "number of runs of each saved test")
	f.StringVar(&flags.corpus, "corpus", "", "directory of the tests (default "+savedTests+")")
	f.StringVar(&flags.runs, "runs", "runs", "directory for the results")
	f.DurationVar(&flags.explore, "explore", 0, "time for the variants of each saved test")
	f.BoolVarP(&flags.verbose, "verbose", "v", false, "print the progress of each run")
	addJSONFlag(cmd, "print the results as JSON, and the table on standard error")
	for _, ofRuns := range []string{"json", "repeat", "explore"} {
		cmd.MarkFlagsMutuallyExclusive("save", ofRuns)
	}
	return cmd
}

// regressResults is what regress prints with --json.
type regressResults struct {
	// Expects is always "absent", because the bug of a saved test must not return.
	Expects string           `json:"expects" mask:"-"`
	Status  harness.Status   `json:"status"`
	Tests   []regress.Result `json:"tests"`
}
