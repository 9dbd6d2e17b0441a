package cli

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/mutants"
	"github.com/capsize-raft/capsize/reports"
)

// powerFlags are the flags of power.
type powerFlags struct {
	patches, runs            string
	seed, seeds              uint64
	real, blind, blackBox    bool
	budget                   time.Duration
	parallel                 int
	asJSON, markdown, detail bool
}

func newPower(status *harness.Status) *cobra.Command {
	var flags powerFlags
	cmd := &cobra.Command{
		Use:   "power [NAME …]",
		Short: "Measure which deliberate bugs the checkers detect, and how fast",
		Long: `Test the reference node with one deliberate bug after the other in virtual time,
and with --real in real runs too. Print which checker detects each bug, after
how many seeds, and the time. Test the correct variants of the node with the
same checkers: each must be valid for all seeds.

The table, its history and the programs are in <runs>/power.

Exit status: 0 all expected bugs were detected and all correct variants are
valid, 1 otherwise, 2 a search had no verdict, 3 a mutant could not be tested.`,
		Example: `  # Measure all mutants in virtual time
  checker power

  # Measure what a search finds that knows nothing of the bugs
  checker power --blind

  # Measure mutants of your own
  checker power --patches my-mutants`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			power, err := flags.power(cmd, names)
			if err != nil {
				return err
			}
			table, err := power.Run(cmd.Context())
			if err != nil {
				return err
			}
			table.Command = rerunCommand(cmd, names, "json", "markdown", "verbose")
			*status = statusOfPower(table)
			if cmd.Context().Err() != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), "interrupted before all mutants were tested")
				*status = status.Worse(harness.StatusUnknown)
			}
			defer addToJob(flags.asJSON || flags.markdown, func(io.Writer) error { return nil }, func(w io.Writer) error {
				return reports.WritePowerMarkdown(w, table)
			})
			if err := flags.print(cmd.OutOrStdout(), table); err != nil {
				return err
			}
			page, err := mutants.Save(flags.runs, table)
			if err != nil || flags.asJSON || flags.markdown {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "\n  report  %s\n", page)
			return err
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&flags.patches, "patches", "", "directory of the mutants (default ci/mutants in the source tree)")
	f.BoolVar(&flags.real, "real", false, "test the mutants that clients can see in real runs too")
	f.BoolVar(&flags.blind, "blind", false, "ignore the workload and the faults that each mutant names")
	f.BoolVar(&flags.blackBox, "black-box", false, "like --real, but a system file without traces describes the node")
	f.Uint64Var(&flags.seeds, "seeds", 100, "maximum number of seeds for a mutant in virtual time; 500 with --blind")
	f.Uint64Var(&flags.seed, "seed", 1, "first seed")
	f.DurationVar(&flags.budget, "budget", 5*time.Minute, "maximum time for a mutant in virtual time, and in real runs")
	f.IntVar(&flags.parallel, "parallel", 0,
		"number of concurrent searches; 0: one on each processor in virtual time, and one on all of them in real runs")
	f.StringVar(&flags.runs, "runs", "runs", "directory for the results")
	f.BoolVar(&flags.asJSON, "json", false, "print the table as JSON")
	f.BoolVar(&flags.markdown, "markdown", false, "print the table as Markdown")
	f.BoolVarP(&flags.detail, "verbose", "v", false, "print the progress")
	addQuietFlag(cmd)
	return cmd
}

// blindSeeds is higher than the default, since only some blind tests have the workload and the faults that a bug needs.
const blindSeeds = 500

// power returns the measurement that the flags describe.
func (f *powerFlags) power(cmd *cobra.Command, names []string) (*mutants.Power, error) {
	switch {
	case f.seed == 0:
		return nil, harness.InvalidValue("--seed", f.seed, "1 or more")
	case f.seeds == 0 || f.seeds > 1_000_000:
		return nil, harness.InvalidValue("--seeds", f.seeds, "1 to 1000000")
	case f.budget <= 0:
		return nil, harness.InvalidValue("--budget", f.budget, "more than 0, such as 2m")
	case f.parallel < 0 || f.parallel > 1000:
		return nil, harness.InvalidValue("--parallel", f.parallel, "0 to 1000")
	case f.asJSON && f.markdown:
		return nil, &harness.UsageError{Reason: "--json and --markdown exclude each other: omit one"}
	}
	if f.blind && !cmd.Flags().Changed("seeds") {
		f.seeds = blindSeeds
	}
	root, err := harness.SourceRoot()
	if err != nil {
		return nil, fmt.Errorf("build the mutants: %w", err)
	}
	f.patches = cmp.Or(f.patches, filepath.Join(root, "ci", "mutants"))
	patches, err := filepath.Abs(f.patches) // simulations run in another directory
	if err != nil {
		return nil, fmt.Errorf("find the mutants: %w", err)
	}
	corpus, err := mutants.Load(patches, names)
	if err != nil {
		return nil, err
	}
	longest := time.Duration(len(corpus)) * f.budget / time.Duration(cmp.Or(f.parallel, runtime.GOMAXPROCS(0)))
	if f.real || f.blackBox {
		longest += time.Duration(len(corpus)) * f.budget / time.Duration(max(1, f.parallel))
	}
	announceWork(cmd, len(corpus), "mutant", max(longest, f.budget))
	progress := progressTo(cmd, cmd.ErrOrStderr())
	power := &mutants.Power{
		Corpus: corpus, Root: root, Runs: f.runs, Seed: f.seed, Seeds: f.seeds, Budget: f.budget,
		Real: f.real || f.blackBox, Blind: f.blind, BlackBox: f.blackBox,
		Parallel: f.parallel, Out: io.Discard,
		Progress: func(done int, m reports.Mutant) {
			if isTerminal(progress) {
				fmt.Fprintf(progress, "\r\033[K%d of %d: %s", done, len(corpus), m.Name)
			} else if f.detail {
				fmt.Fprintf(progress, "%d of %d: %s\n", done, len(corpus), m.String())
			}
		},
	}
	if f.detail {
		power.Out = progress
	}
	return power, nil
}

func statusOfPower(table *reports.Power) harness.Status {
	status := harness.StatusValid
	for i := range table.Mutants {
		switch m := &table.Mutants[i]; {
		case m.Wrong():
			status = status.Worse(harness.StatusInvalid)
		case m.Problem != "":
			status = status.Worse(harness.StatusFailed)
		case m.Undecided():
			status = status.Worse(harness.StatusUnknown)
		}
	}
	return status
}

func (f *powerFlags) print(out io.Writer, table *reports.Power) error {
	switch {
	case f.asJSON:
		return printJSON(out, "the table", table)
	case f.markdown:
		return reports.WritePowerMarkdown(out, table)
	default:
		return reports.WritePowerText(out, table)
	}
}
