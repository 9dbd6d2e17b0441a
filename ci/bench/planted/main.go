// Command planted compares how well builds of the checker find bugs that were planted in hashicorp/raft and etcd-raft.
// It commits each bug on a branch of its library, and searches that working copy as a maintainer would.
//
//	go run ./ci/bench/planted [-bugs FILE] [-run REGEXP] [-seeds 5] [-budget 1m] [-rename] [-out DIR] CHECKER...
//
// It prints a row for each search, whose name has the bug and the numbers of the checker and the seed. The seconds end
// with the first finding, or with the last test if none counts. They exclude the builds, and a search runs one test at
// a time, so on an idle machine they are its processor time. A last table has the checkers side by side. A finding
// counts only if the same test has no violation
// without the bug.
//
// A file of bugs maps each name to a system and an edit, which replaces the first occurrence of a text. The ten bugs of
// each library were split between development.yaml and set-aside.yaml by a seeded shuffle. rare.yaml has further bugs,
// which are harder to find. Another 24 bugs come from public reports about many implementations of Raft, and were
// chosen without running a search. A seeded shuffle split them between public.yaml, which may be studied, and
// public-set-aside.yaml, which is only for measuring.
//
// fixed.yaml, which is also only for measuring, puts back ten bugs that the two libraries have fixed. They were chosen
// from the commit logs without running a search, as the newest ones that meet three conditions. The mistake can be made
// again in the release, and is reachable through Capsize's node. It causes a wrong answer, a crash, or an outage of far
// more than a few election timeouts. No other planted bug, mutant or real bug of this repository has its mechanism.
//
// With -bisect it instead hides each bug among 15 harmless commits, searches the last commit with one seed after the
// other until it finds the bug, and lets checker bisect find the commit:
//
//	go run ./ci/bench/planted -bisect [-bugs FILE,...] [-run REGEXP] [-seeds 3] [-out DIR] CHECKER
//
// The seconds are then those of checker bisect. It fails if an answer is wrong. This mode also takes real.yaml, whose
// bugs are mutants of the reference node, which a system file builds and runs as real processes.
//
// With -nights it runs the generated job for ten nights of five minutes, with 30 harmless commits and the four bugs
// that -run selects, and prints when each bug was found, traced to its commit and called gone:
//
//	go run ./ci/bench/planted -nights [-bugs FILE,...] -run REGEXP [-out DIR] CHECKER
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/ci/internal/measure"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// allBugs names the files with the bugs of the libraries.
const allBugs = "ci/bench/planted/development.yaml,ci/bench/planted/set-aside.yaml,ci/bench/planted/rare.yaml," +
	"ci/bench/planted/public.yaml,ci/bench/planted/public-set-aside.yaml,ci/bench/planted/fixed.yaml"

var (
	bugFile = flag.String("bugs", allBugs, "`files` with the bugs, separated by commas")
	pattern = flag.String("run", "", "search only the bugs whose name or system matches this `regexp`")
	seeds   = flag.Int("seeds", 5, "`number` of searches for each bug and checker")
	budget  = flag.Duration("budget", time.Minute, "`duration` of each search of a library")
	renames = flag.Bool("rename", false, "also rename all local variables and unexported functions of the library")
	bisects = flag.Bool("bisect", false, "hide each bug among harmless commits, and measure checker bisect")
	nights  = flag.Bool("nights", false, "play ten nights with four bugs, and measure checker nightly")
	outDir  = flag.String("out", "runs/planted", "`directory` that keeps the working copies, the output and the runs")
)

func main() {
	flag.Parse()
	benchmark.Run("planted", "", func(ctx context.Context, _ string) (bool, error) {
		return true, run(ctx)
	})
}

func run(ctx context.Context) error {
	checkers, err := findCheckers(flag.Args())
	if err != nil {
		return err
	}
	*outDir, err = filepath.Abs(*outDir) // The checkers run in the working copies.
	if err != nil {
		return err
	}
	selected, err := regexp.Compile(*pattern)
	if err != nil {
		return err
	}
	bugs := make(map[string]bug)
	for path := range strings.SplitSeq(*bugFile, ",") {
		more, err := readBugs(path)
		if err != nil {
			return err
		}
		maps.Copy(bugs, more)
	}
	maps.DeleteFunc(bugs, func(name string, b bug) bool {
		return !selected.MatchString(name) && !selected.MatchString(b.System)
	})
	if len(checkers) == 0 || len(bugs) == 0 || *seeds < 1 {
		return errors.New("want at least one checker, one bug that matches -run, and one seed")
	}
	if *nights {
		return playNights(ctx, bugs, checkers)
	}
	if *bisects {
		return bisectAll(ctx, bugs, checkers)
	}
	return searchAll(ctx, bugs, checkers)
}

// findCheckers returns absolute paths, because the checkers run in the working copies.
func findCheckers(names []string) ([]string, error) {
	var paths []string
	for _, name := range names {
		path, err := exec.LookPath(name)
		if err != nil {
			return nil, err
		}
		path, err = filepath.Abs(path)
		if err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// searchAll searches for each bug with each seed and checker. The checkers take turns, so that a change in the
// machine's load affects them all. It goes on after a search has failed, and returns the errors in the end.
func searchAll(ctx context.Context, bugs map[string]bug, checkers []string) error {
	var searches []measure.Search
	var failures []error
	times := make(findings)
	for _, name := range slices.Sorted(maps.Keys(bugs)) {
		b := bugs[name]
		workingCopy := filepath.Join(*outDir, name, "raft")
		if err := b.plant(ctx, workingCopy); err != nil {
			return fmt.Errorf("plant %s: %w", name, err)
		}
		for seed := 1; seed <= *seeds; seed++ {
			for i, checker := range checkers {
				label := fmt.Sprintf("%s/checker%d-seed%d", name, i+1, seed)
				s := search{checker: checker, system: b.System, seed: seed, workingCopy: workingCopy, isReal: b.isReal()}
				s.dir = filepath.Join(*outDir, label)
				s.endsAtFinding = true
				run := func(ctx context.Context) (*results.Exploration, error) {
					found, err := s.measure(ctx, "--shrink", "0", "--parallel", "1")
					if err != nil {
						failures = append(failures, fmt.Errorf("%s: %w", s.dir, err))
						found = &results.Exploration{Status: int(harness.StatusFailed)}
					}
					times.add(name, i, found)
					return found, nil
				}
				searches = append(searches, measure.Search{Name: label, Expect: results.ExpectEither, Run: run})
			}
		}
	}
	_, err := measure.Run(ctx, searches, os.Stdout, false)
	fmt.Print("\n", times.table(len(checkers), *seeds))
	return errors.Join(append(failures, err)...)
}
