package cli

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/regress"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// The variants of a saved test are counted, so that a slow machine finds the same bugs unless their budget ends first.
// A real run has never repeated exactly, so a new version changes less for it, and it takes a hundred times as long.
const (
	virtualVariants = 150
	realVariants    = 12
	variantsBudget  = 3 * time.Minute
	// untimedVariants is the number for a search that only --explore ends.
	untimedVariants = 1_000_000
)

// searchVariants adds variants of a test to its tally, if another version has saved it or the user asks for them. It
// returns what is to be added to the reason of the verdict.
func searchVariants(
	cmd *cobra.Command, test regress.Saved, flags regressFlags, counted *tally.Tally,
) (remark string, err error) {
	cause := "an unknown version of Capsize saved it"
	if test.Version != "" {
		cause = "Capsize " + words.Printable(test.Version) + " saved it"
	}
	variants := realVariants
	if test.Plan.Cluster == virtual.Cluster {
		variants = virtualVariants
	}
	switch {
	case flags.explore.Budget > 0:
		variants = untimedVariants
		cause = "--explore asks for them"
	case test.Version == self.Build():
		return "", nil
	case cmd.Flags().Changed("explore"):
		return "; --explore 0 has left out its variants, although " + cause, nil
	}
	fmt.Fprintf(textOutput(cmd), "\n%s, variants with other seeds and times, because %s:\n", test.Name, cause)
	search, err := exploreInChild(cmd, test.Plan, flags, variants)
	if err != nil {
		return "", err
	}
	// An undecided variant does not count, because it was not the user who chose its times.
	violations := countFailed(search.Failures)
	counted.Add(tally.Violation, violations)
	counted.Add(tally.Passed, max(0, search.Decided-violations))
	if cmd.Context().Err() != nil {
		counted.Interrupt()
	}
	if search.Decided == 0 {
		counted.Obstruct(harness.StatusUnknown, "None of its variants was decided")
		return ", which it needs because " + cause, nil
	}
	return fmt.Sprintf(", including %s with other seeds and times, because %s",
		reports.Plural(search.Decided, "variant"), cause), nil
}

// exploreInChild runs variants of a plan, and returns the record of that search.
func exploreInChild(
	cmd *cobra.Command, plan harness.Plan, flags regressFlags, variants int,
) (*reports.Exploration, error) {
	records := filepath.Join(rundir.SearchesName, "*", rundir.SearchRecord)
	earlier := filesIn(plan.Runs, records)
	status, err := runInChild(cmd, plan, flags.verbose, "explore", "--shrink=0", fmt.Sprint("--variants=", variants),
		fmt.Sprint("--budget=", cmp.Or(flags.explore.Budget, variantsBudget)))
	if err != nil {
		return nil, err
	}
	for _, record := range filesIn(plan.Runs, records) {
		if slices.Contains(earlier, record) {
			continue
		}
		search, err := publish.LoadSearch(filepath.Join(plan.Runs, filepath.Dir(record)))
		if err == nil && search.Name == plan.Name { // other searches may share the directory
			return search, nil
		}
	}
	return nil, fmt.Errorf("the search of its variants has ended with the status %d, and without a result", status)
}

func filesIn(dir, pattern string) []string {
	names, _ := fs.Glob(os.DirFS(dir), filepath.ToSlash(pattern)) // the pattern is valid
	return names
}
