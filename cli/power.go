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
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/commands/mutants"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/reports"
)

// powerFlags are the flags of power.
type powerFlags struct {
	patches, runs         string
	seed, seeds           uint64
	real, blind, blackBox bool
	budget                time.Duration
	parallel              int
	markdown, detail      bool
	plan                  *harness.Plan // of checker mutants: see [mutants.Power]
}

func newPower(status *harness.Status) *cobra.Command {
	var flags powerFlags
	cmd := &cobra.Command{
		Use:   "power [NAME …]",
		Short: "Measure which deliberate bugs the checkers detect, and how fast",
		Long: `Measure whether the checkers detect deliberate bugs. A mutant is the reference
node with one such bug. The command tests each mutant in virtual time, and with
--real also with real processes. It prints which checker has detected the bug,
and how many seeds and how much time that took.

The command also tests correct variants of the node, to detect false alarms.
They must be valid for all seeds.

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
			if err := flags.validate(cmd); err != nil {
				return err
			}
			table, err := flags.measure(cmd, names, status)
			if err != nil {
				return err
			}
			defer addToJob(wantsJSON(cmd) || flags.markdown, func(io.Writer) error { return nil }, func(w io.Writer) error {
				return reports.WritePowerMarkdown(w, table)
			})
			page, err := mutants.Save(flags.runs, table)
			if err != nil || wantsJSON(cmd) || flags.markdown {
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
	addJSONFlag(cmd, "print the table as JSON")
	f.BoolVar(&flags.markdown, "markdown", false, "print the table as Markdown")
	f.BoolVarP(&flags.detail, "verbose", "v", false, "print the progress")
	addQuietFlag(cmd)
	return cmd
}

// blindSeeds is higher than the default, since only some blind tests have the workload and the faults that a bug needs.
const blindSeeds = 500

// validate rejects wrong flags of power, and completes the others.
func (f *powerFlags) validate(cmd *cobra.Command) error {
	switch {
	case f.seed == 0:
		return harness.InvalidValue("--seed", f.seed, "1 or more")
	case f.seeds == 0 || f.seeds > 1_000_000:
		return harness.InvalidValue("--seeds", f.seeds, "1 to 1000000")
	case f.budget <= 0:
		return harness.InvalidValue("--budget", f.budget, "more than 0, such as 2m")
	case f.parallel < 0 || f.parallel > 1000:
		return harness.InvalidValue("--parallel", f.parallel, "0 to 1000")
	case wantsJSON(cmd) && f.markdown:
		return &harness.UsageError{Reason: "--json and --markdown exclude each other: omit one"}
	}
	if f.blind && !cmd.Flags().Changed("seeds") {
		f.seeds = blindSeeds
	}
	return nil
}

// measure tests the mutants, prints the table and sets the status.
func (f *powerFlags) measure(cmd *cobra.Command, names []string, status *harness.Status) (*reports.Power, error) {
	out := progressTo(cmd, cmd.ErrOrStderr())
	line := &progress.Line{Out: out, Terminal: isTerminal(out)}
	power, err := f.power(cmd, names, line)
	if err != nil {
		return nil, err
	}
	table, err := power.Run(cmd.Context())
	line.Erase()
	if err != nil {
		return nil, err
	}
	table.Command = rerunCommand(cmd, names, "json", "markdown", "verbose")
	*status = statusOfPower(table)
	if cmd.Context().Err() != nil {
		fmt.Fprintln(cmd.ErrOrStderr(), "interrupted before all mutants were tested")
		*status = status.Worse(harness.StatusUnknown)
	}
	return table, f.print(cmd, table)
}

// power returns the measurement that the flags describe.
func (f *powerFlags) power(cmd *cobra.Command, names []string, line *progress.Line) (*mutants.Power, error) {
	root, err := build.SourceRoot()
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
	var longest time.Duration
	all := time.Duration(len(corpus)) * f.budget
	if f.plan == nil {
		longest += all / time.Duration(cmp.Or(f.parallel, runtime.GOMAXPROCS(0)))
	}
	if f.real || f.blackBox || f.plan != nil {
		longest += all / time.Duration(max(1, f.parallel))
	}
	announceWork(cmd, len(corpus), "mutant", max(longest, f.budget))
	power := &mutants.Power{
		Corpus: corpus, Root: root, Runs: f.runs, Seed: f.seed, Seeds: f.seeds, Budget: f.budget,
		Real: f.real || f.blackBox, Blind: f.blind, BlackBox: f.blackBox, Named: len(names) > 0, Plan: f.plan,
		Parallel: f.parallel, Out: io.Discard,
		Progress: func(done int, m reports.Mutant) {
			if f.detail {
				line.Say(fmt.Sprintf("%d of %d: %s", done, len(corpus), m.String()))
			} else if line.Terminal {
				line.Show(fmt.Sprintf("%d of %d: %s", done, len(corpus), m.Name))
			}
		},
	}
	if f.detail {
		power.Out = line.Out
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

func (f *powerFlags) print(cmd *cobra.Command, table *reports.Power) error {
	out := cmd.OutOrStdout()
	switch {
	case wantsJSON(cmd):
		return printJSON(out, "the table", table)
	case f.markdown:
		return reports.WritePowerMarkdown(out, table)
	default:
		return reports.WritePowerText(out, table)
	}
}
