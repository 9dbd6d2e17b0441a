package cli

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/commands/hunt"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/reports"
)

// regressFlags are the flags of regress.
type regressFlags struct {
	corpus, save      string
	repeat            int
	verbose, controls bool
	explore           search.Options // without a budget the plans of the bugs are run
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

Exit status: 0 valid, 1 invalid, 2 unknown, 3 the harness failed.

In a repository without saved tests, the command reproduces the known bugs of
released systems instead, which docs/real-bugs.md describes. Its exit status is
then 0 if it finds each bug, and none in the release that has mended it.`,
		Example: `  # Run all saved tests
  checker regress

  # Save the latest run as the test lost-write
  checker regress --save runs/latest lost-write`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			own := filepath.Join(repositoryRoot(), savedTests)
			switch {
			case flags.explore.Budget < 0:
				return harness.InvalidValue("--explore", flags.explore.Budget, "a duration such as 10m")
			case flags.repeat < 1:
				return harness.InvalidValue("--repeat", flags.repeat, "1 or more")
			case flags.save != "":
				return saveTest(cmd, names, flags)
			case flags.corpus == "" && files.Exists(own):
				flags.corpus = own
			}
			if regress.HasSaved(flags.corpus) {
				return runSavedTests(cmd, names, flags, status)
			}
			return runKnownBugs(cmd, names, flags, status)
		},
	}
	f := cmd.Flags()
	f.StringVar(&flags.save, "save", "", "directory of a failed run, to save as the test NAME")
	f.IntVar(&flags.repeat, "repeat", 3, "number of runs of each saved test")
	f.StringVar(&flags.corpus, "corpus", "", "directory of the tests (default "+savedTests+", or Capsize's ci/regress)")
	f.StringVar(&flags.explore.Plan.Runs, "runs", "runs", "directory for the results")
	f.BoolVar(&flags.controls, "controls", true, "also test the controls of known bugs")
	f.DurationVar(&flags.explore.Budget, "explore", 0,
		"time for the variants of each saved test, or to search for each known bug without its plan")
	f.Uint64Var(&flags.explore.Plan.Seed, "seed", 0, "random seed of --explore; 0 chooses one")
	f.BoolVarP(&flags.verbose, "verbose", "v", false, "print the progress of each run")
	addJSONFlag(cmd, "print the results as JSON, and the table on standard error")
	cmd.MarkFlagsMutuallyExclusive("save", "json")
	return cmd
}

// regressResults is what regress prints with --json.
type regressResults struct {
	Expects string          `json:"expects" mask:"-"` // that the bugs are "absent", or that they are "found"
	Status  harness.Status  `json:"status"`
	Tests   []regressResult `json:"tests"`
}

// regressResult is a row of the table: a saved test, a known bug, or the control of one.
type regressResult struct {
	Name    string        `json:"name" mask:"-"`
	Release string        `json:"release,omitempty"`
	Result  string        `json:"result" mask:"-"`
	Passed  bool          `json:"passed"`
	Checker string        `json:"checker,omitempty" mask:"-"`
	Reason  string        `json:"reason,omitempty"`
	Took    time.Duration `json:"took,omitempty"`
	Runs    int           `json:"runs,omitempty"`
	// Variants is the number of variants of a saved test that were decided besides its runs.
	Variants int `json:"variants,omitempty"`
}

func newBugResult(name, release, result string, passed bool, found hunt.Found) regressResult {
	return regressResult{
		Name: name, Release: release, Result: result, Passed: passed, Checker: found.By,
		Reason: cmp.Or(found.Title, found.Headline), Took: found.Took, Runs: found.Runs,
	}
}

// printIfWanted prints the results if the command line has --json.
func (r regressResults) printIfWanted(cmd *cobra.Command) error {
	if !wantsJSON(cmd) {
		return nil
	}
	return printJSON(cmd.OutOrStdout(), "the results", r)
}

func runKnownBugs(cmd *cobra.Command, names []string, flags regressFlags, status *harness.Status) error {
	if flags.corpus == "" {
		root, err := build.SourceRoot()
		if err != nil {
			return fmt.Errorf("find ci/regress: %w; --corpus selects another directory", err)
		}
		flags.corpus = filepath.Join(root, "ci", "regress")
	}
	cases, err := regress.Load(flags.corpus, names)
	if err != nil {
		return err
	}
	var longest time.Duration
	for _, c := range cases {
		longest += cmp.Or(flags.explore.Budget, c.Budget)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "This tests Capsize itself, and expects it to find %s in other systems.\n",
		reports.Plural(len(cases), "known bug"))
	announceWork(cmd, len(cases), "known bug", longest)
	return testKnownBugs(cmd, cases, flags, status)
}

// testKnownBugs prints a row for each bug and each control as soon as it has its result.
func testKnownBugs(cmd *cobra.Command, cases []regress.Case, flags regressFlags, status *harness.Status) error {
	ctx, runs, progress := cmd.Context(), flags.explore.Plan.Runs, io.Discard
	if flags.verbose {
		progress = cmd.ErrOrStderr()
	}
	flags.explore.Out = progress
	*status = harness.StatusValid
	table := newBugTable(textOutput(cmd), cases)
	err := table.printRow("BUG", "RELEASE", "RESULT", "TIME", "RUNS", "CHECKER", "FINDING")
	if err != nil {
		return err
	}
	for _, c := range cases {
		var found hunt.Found
		if flags.explore.Budget > 0 {
			found, err = c.Explore(ctx, flags.explore)
		} else {
			found, err = c.Hunt(ctx, runs, progress)
		}
		if err != nil {
			return err
		}
		result := "detected"
		if !found.Detected {
			result = "MISSED"
			*status = harness.StatusInvalid
		}
		err = table.add(newBugResult(c.Name, c.Plan.SystemVersion, result, found.Detected, found))
		if err != nil {
			return err
		}
		if c.Control == nil || !flags.controls || flags.explore.Budget > 0 {
			continue
		}
		control, err := c.Check(ctx, runs, progress)
		if err != nil {
			return err
		}
		isValid := control.Status == harness.StatusValid
		if !isValid {
			*status = harness.StatusInvalid
		}
		err = table.add(newBugResult(c.Name, c.Control.String(), "control: "+control.Status.String(), isValid, control))
		if err != nil {
			return err
		}
	}
	return regressResults{Expects: "found", Status: *status, Tests: table.rows}.printIfWanted(cmd)
}

// bugTable knows the widths of its columns in advance, because minutes pass between two rows.
type bugTable struct {
	out                                   io.Writer
	nameWidth, releaseWidth, checkerWidth int
	rows                                  []regressResult
}

func newBugTable(out io.Writer, cases []regress.Case) bugTable {
	t := bugTable{out: out, nameWidth: len("BUG"), releaseWidth: len("RELEASE"), checkerWidth: len("CHECKER")}
	for _, c := range cases {
		t.nameWidth = max(t.nameWidth, len(c.Name))
		t.releaseWidth = max(t.releaseWidth, len(c.Plan.SystemVersion))
		if c.Control != nil {
			t.releaseWidth = max(t.releaseWidth, len(c.Control.String()))
		}
		for _, checker := range c.By {
			t.checkerWidth = max(t.checkerWidth, len(checker))
		}
	}
	return t
}

// add prints a result, and keeps it.
func (t *bugTable) add(r regressResult) error {
	t.rows = append(t.rows, r)
	took := fmt.Sprintf("%.0fs", r.Took.Seconds())
	return t.printRow(r.Name, r.Release, r.Result, took, fmt.Sprint(r.Runs), r.Checker, r.Reason)
}

func (t *bugTable) printRow(name, release, result, took, runs, checker, finding string) error {
	_, err := fmt.Fprintf(t.out, "%-*s  %-*s  %-14s  %5s  %4s  %-*s  %s\n",
		t.nameWidth, name, t.releaseWidth, release, result, took, runs, t.checkerWidth, checker, finding)
	return err
}
