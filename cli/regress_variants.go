package cli

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/regress"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// savedTestsTime is shared by the saved tests, so that they fit into the job for a pull request. The jobs that
	// earlier releases have generated end after 30 minutes, which also have to cover the builds and a search of five.
	savedTestsTime = 15 * time.Minute
	// untimedVariants is the number for a search that only --explore ends.
	untimedVariants = 1_000_000
)

// searchVariants adds variants to the tally of a test that has passed, and returns a remark for its verdict.
//
// It need not compare the source with that of the failure. A test that has failed once and passes now has either
// another program or another timing, and in both cases its seed no longer leads to the history that showed the bug.
func searchVariants(
	cmd *cobra.Command, test regress.Saved, flags regressFlags, share time.Duration, counted *tally.Tally,
) (remark string, err error) {
	wanted := variantsOf(&test.Plan, share)
	isTimed := cmd.Flags().Changed("explore")
	if isTimed {
		wanted = variants{untimedVariants, flags.explore.Budget}
	}
	if wanted.budget == 0 {
		return "; --explore 0 has left out its variants, so a bug that needs another timing would pass", nil
	}
	fmt.Fprintf(textOutput(cmd), "\n%s, variants, because the test may have passed by luck:\n", test.Name)
	search, err := exploreInChild(cmd, test.Plan, flags, wanted)
	if err != nil {
		return "", err
	}
	counted.Merge(tallyOfVariants(search))
	if search.Decided > 0 {
		remark = ", including " + reports.Plural(search.Decided, "variant") + " with other seeds and times"
	}
	if !isTimed {
		remark += wanted.shortfall(search)
	}
	return remark, nil
}

// exploreInChild runs variants of a plan, and returns the record of that search.
func exploreInChild(
	cmd *cobra.Command, plan harness.Plan, flags regressFlags, wanted variants,
) (*reports.Exploration, error) {
	records := filepath.Join(rundir.SearchesName, "*", rundir.SearchRecord)
	earlier := filesIn(plan.Runs, records)
	status, err := runInChild(cmd, plan, flags.verbose, "explore", "--shrink=0", fmt.Sprint("--variants=", wanted.count),
		fmt.Sprint("--budget=", wanted.budget))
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
