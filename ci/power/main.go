// Command power measures which deliberate bugs of the reference node a search finds, and how fast. It also searches
// the correct variants, which must raise no alarm. It runs in the root of the repository, and ci/mutants/README.md
// describes it.
//
//	go run ./ci/power [flags] [NAME ...]
//
// The exit status is 0 if each search has had the expected result, 1 if it has missed a bug or accused a correct
// variant, 2 if it is undecided, and 3 after an error.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/ci/internal/measure"
	"github.com/capsize-raft/capsize/ci/internal/mutants"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search"
)

// measurement has the values of the flags.
type measurement struct {
	patches, runs               string
	isBlind, isReal, isBlackBox bool
	asJSON                      bool
	seed                        uint64
	seeds, parallel             int
	budget, correctBudget       time.Duration
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	status := run(ctx, os.Args[1:], os.Stdout)
	stop()
	os.Exit(int(status))
}

func run(ctx context.Context, args []string, out io.Writer) harness.Status {
	var m measurement
	flags := flag.NewFlagSet("power", flag.ExitOnError)
	flags.StringVar(&m.patches, "patches", "ci/mutants", "`directory` of the mutants")
	flags.StringVar(&m.runs, "runs", "runs", "`directory` below which the source and the searches are kept")
	flags.BoolVar(&m.isBlind, "blind", false, "ignore the workload and the faults that each mutant names")
	flags.BoolVar(&m.isReal, "real", false, "use real processes instead of virtual time")
	flags.BoolVar(&m.isBlackBox, "black-box", false, "like -real, but a system file without traces describes the node")
	flags.BoolVar(&m.asJSON, "json", false, "print a line of JSON for each mutant instead of the table")
	flags.Uint64Var(&m.seed, "seed", 1, "seed of each search")
	flags.IntVar(&m.seeds, "seeds", 0, "maximum `number` of tests in a search, which then has no scripts; 0 for no limit")
	flags.IntVar(&m.parallel, "parallel", 0, "`number` of concurrent tests; 0 keeps the processors busy")
	flags.DurationVar(&m.budget, "budget", 5*time.Minute, "maximum time for a bug that must be found")
	flags.DurationVar(&m.correctBudget, "correct-budget", 30*time.Second, "maximum time for any other patch")
	_ = flags.Parse(args) // It exits after an error.
	status, err := m.run(ctx, flags.Args(), out)
	if err != nil {
		fmt.Fprintln(os.Stderr, "power:", err)
		return harness.StatusFailed
	}
	return status
}

func (m *measurement) run(ctx context.Context, names []string, out io.Writer) (harness.Status, error) {
	corpus, err := m.prepare(ctx, names)
	if err != nil {
		return harness.StatusFailed, err
	}
	var searches []measure.Search
	for _, mutant := range corpus {
		run := func(ctx context.Context) (*results.Exploration, error) {
			return search.Run(ctx, harness.Runner{}, m.options(mutant))
		}
		searches = append(searches, measure.Search{Name: mutant.Name, Expect: expectationOf(mutant), Run: run})
	}
	return measure.Run(ctx, searches, out, m.asJSON)
}

// expectationOf returns what the header of a mutant expects. Any checker may find a bug.
func expectationOf(m mutants.Mutant) results.Expected {
	switch {
	case m.Correct != "":
		return results.ExpectValid
	case m.Expected():
		return results.ExpectInvalid
	}
	return results.ExpectEither
}

// prepare returns the mutants to search for. It writes their source, and makes that the working directory.
func (m *measurement) prepare(ctx context.Context, names []string) (corpus []mutants.Mutant, err error) {
	patches, patchesErr := filepath.Abs(m.patches)
	runs, runsErr := filepath.Abs(filepath.Join(m.runs, "power"))
	if err := errors.Join(patchesErr, runsErr); err != nil {
		return nil, err
	}
	m.runs = runs
	corpus, err = mutants.Load(patches, names)
	if err != nil {
		return nil, err
	}
	// The source always has all mutants, so that a measurement of a few needs no build of its own.
	all, err := mutants.Load(patches, nil)
	if err != nil {
		return nil, err
	}
	if err := mutants.WriteSource(ctx, all, m.source()); err != nil {
		return nil, err
	}
	if err := os.Chdir(m.source()); err != nil {
		return nil, err
	}
	if (m.isReal || m.isBlackBox) && len(names) == 0 {
		corpus = slices.DeleteFunc(corpus, func(one mutants.Mutant) bool { return one.Visible != mutants.ToClients })
	}
	if _, err := build.Command(ctx, m.source(), "raftnode", m.program()); err != nil {
		return nil, err
	}
	return corpus, os.WriteFile(m.program()+".yaml", mutants.BlackBox, 0o644)
}

func (m *measurement) source() string  { return filepath.Join(m.runs, "source") }
func (m *measurement) program() string { return filepath.Join(m.runs, "raftnode") }

// blackBoxWorkloads are the workloads of mutants that [mutants.BlackBox] describes.
var blackBoxWorkloads = []string{"register", "list-append", "contention"}

// options returns the search for a mutant.
func (m *measurement) options(mutant mutants.Mutant) search.Options {
	if m.isBlackBox { // The system file lacks the settings on which these rely.
		mutant.Keys = ""
		mutant.Schedule = ""
	}
	o := mutant.Search(m.isBlind)
	o.Tests = m.seeds
	o.Parallel = m.parallel
	o.Budget = m.budget
	o.Plan.Runs = filepath.Join(m.runs, "searches", mutant.Name)
	o.Plan.Seed = m.seed
	if !mutant.Expected() {
		o.Budget = min(m.budget, m.correctBudget)
	}
	switch {
	case m.isBlackBox:
		o.Plan.Cluster = "local"
		o.Plan.System = plankey.SystemOfFile
		o.Plan.SystemFile = m.program() + ".yaml"
		o.Plan.Groups = 0
		o.Plan.StrictNames = true // The node promises to work on any POSIX file system.
		if !slices.Contains(blackBoxWorkloads, o.Plan.Workload) {
			o.Plan.Workload = blackBoxWorkloads[0]
		}
	case m.isReal || o.Plan.Cluster != plans.Virtual:
		o.Plan.Cluster = "local"
		o.Plan.NodeBinary = m.program()
	}
	return o
}
