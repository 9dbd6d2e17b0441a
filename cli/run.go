package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/histories/files"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/search/followup"
	"github.com/capsize-raft/capsize/reports"
)

func newRun(status *harness.Status) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Test a cluster under faults", SuggestFor: []string{"test", "start"},
		Long: `Start a cluster, run clients, inject and heal faults, and check the history.

Every flag is also an environment variable (CAPSIZE_TIME_LIMIT=1m) and a key in
capsize.yaml (time-limit: 1m).

Exit status: 0 valid, 1 invalid, 2 unknown, 3 harness failed, 64 wrong usage.`,
		Example: `  # Test five reference nodes on this machine
  checker run

  # Test the installed etcd with partitions and clock faults
  checker run --system etcd --nemesis partition,clock

  # Run the bank workload in containers for five minutes
  checker run --cluster docker --workload bank --time-limit 5m

  # Test your own Raft (docs/your-own-raft.md)
  checker run --system mine.yaml

  # Repeat the last run, and try variants if it no longer fails
  checker run --config runs/latest/plan.yaml`,
		Args: cobra.NoArgs, Annotations: map[string]string{requiresFaults: "true", staggersFaults: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			// Every saved plan has the number of its clients, so one of an earlier release keeps its meaning.
			if set := plan.Given(); !set[plankey.ExtraClients] {
				plan.ExtraClients = !set[plankey.Concurrency]
			}
			return runTest(cmd, plan, status, runOnce)
		},
	}
	addJSONFlag(cmd, "print the verdict as JSON")
	addQuietFlag(cmd)
	addNotifyFlag(cmd)
	addPlanFlags(cmd)
	return cmd
}

// runTest runs the test of a plan by a function, follows a repetition that passes with variants, and shows the result.
func runTest(
	cmd *cobra.Command, plan harness.Plan, status *harness.Status,
	run func(*cobra.Command, harness.Plan) (*harness.Judgement, *reports.Run, error),
) error {
	to, err := webhook(cmd)
	if err != nil {
		return err
	}
	if done, err := inNamespace(cmd, &plan, to, status); done || err != nil {
		return err
	}
	again := newRerun(cmd, plan)
	judgement, report, err := run(cmd, plan)
	if err != nil {
		return err
	}
	judgement, report, err = again.confirm(judgement, report)
	if err != nil {
		return err
	}
	*status = judgement.Status
	notifyResult(cmd, to, report)
	defer reportToGitHub(cmd, report)
	// A saved plan gets no suggestion, because it is a repetition.
	if judgement.Status == harness.StatusValid && !isQuiet(cmd) && !cmd.Flags().Changed("config") {
		report.Next = suggestNext(&plan)
	}
	if err := show(cmd, judgement, report); err != nil {
		return err
	}
	compareWithRelease(cmd, report)
	return nil
}

func runOnce(cmd *cobra.Command, plan harness.Plan) (*harness.Judgement, *reports.Run, error) {
	mentionServe(cmd, plan.Runs, plan.TimeLimit)
	progress := progressTo(cmd, textOutput(cmd))
	result, err := harnessRun(harness.RunOptions{Out: progress, Terminal: isTerminal(progress)}, cmd.Context(), plan)
	if err == nil {
		fmt.Fprintln(progress) // An empty line separates the progress from the result.
	}
	return result.Judgement, result.Report, err
}

func newCheck(status *harness.Status) *cobra.Command {
	var options harness.FileOptions
	var orders, memory string
	cmd := newDirCommand(status, "check [DIR|FILE]", "Check a recorded run, or a history in a file",
		`Check a recorded run again without a cluster, and write its verdict and reports.
The default is the latest run.

With a FILE, check the history in that file, and write nothing. The file may be
compressed, and may come from Capsize, from Jepsen or from a test with
Porcupine. docs/histories.md lists the formats.

The output says how the file was read. If Capsize does not know what an
operation or a field means, it prints the draft of a mapping. Complete that
draft, and pass it with --mapping.`,
		func(cmd *cobra.Command, path string) (*harness.Judgement, *reports.Run, error) {
			err := options.CheckMemory.UnmarshalText([]byte(memory))
			if err != nil && memory != "" {
				return nil, nil, harness.InvalidValue("--check-memory", memory, "a size with a unit, such as 512MiB or 2GiB")
			}
			options.AllowIncomplete = cmd.Flags().Changed(plankey.RequireComplete.Name) && !options.RequireComplete
			if orders != "" {
				if err := writeOrders(options, cmd.Context(), path, orders); err != nil {
					return nil, nil, err
				}
			}
			if info, err := os.Stat(path); err == nil && !info.IsDir() || files.IsStore(path) {
				return judgeFile(options, cmd.Context(), path)
			}
			if dir := harness.Directory(path); dir.InProgress() {
				return nil, nil, harness.InvalidValue("DIR", path, "a completed run; checker serve shows the progress of this one")
			}
			return options.JudgeRun(cmd.Context(), harness.Directory(path))
		}, true)
	cmd.Flags().StringVar(&orders, "orders", "", "write a linearization of each key, as indices of events, to this file")
	cmd.Flags().StringVar(&options.Workload, "workload", "",
		"workload of a history FILE (default: inferred from its operations)")
	cmd.Flags().StringVar(&options.Consistency, "consistency", "",
		"model that was promised for a history FILE, such as serializable (default: the strictest)")
	cmd.Flags().StringVar(&options.Initial, "initial", "",
		"value that each register or counter has when a history FILE begins, such as 0; nil for an empty store")
	cmd.Flags().BoolVar(&options.NegativeBalances, "allow-negative-balances", false,
		"accept overdrawn accounts in a history FILE")
	cmd.Flags().StringVar(&options.Total, "total", "",
		"sum of the balances of a bank in a history FILE (default: the sum in the first read)")
	cmd.Flags().StringVar(&options.Lease, "lease", "",
		"lease of a lock in a history FILE, such as 2s; the value unknown checks only the lock's fencing tokens")
	cmd.Flags().StringVar(&options.Mapping, "mapping", "",
		"file with the meanings of operations and fields in a history FILE")
	cmd.Flags().StringVar(&options.Model, "model", "",
		"file with a model in Starlark, which alone judges the history; a run keeps its saved verdict")
	cmd.Flags().DurationVar(&options.CheckTimeout, "check-timeout", 0,
		"time limit of the checkers (default: the run's limit, or 1m)")
	cmd.Flags().StringVar(&memory, "check-memory", "",
		"memory limit of the checkers, and of a history FILE (default: the run's limit, or 2GiB)")
	cmd.Flags().BoolVar(&options.RequireComplete, "require-complete", false, plankey.RequireComplete.Help)
	return cmd
}

func newExport() *cobra.Command {
	return &cobra.Command{
		Use: "export DIR FILE", Short: "Export a history for Jepsen or Porcupine",
		Long: `Write the history of a run to a new file, in the format of Jepsen's checkers,
Elle and Knossos. If FILE ends in .json, write Porcupine's events instead, for a
model with the inputs and outputs that docs/histories.md describes.

If FILE ends in a slash, it is a new directory with a file for each key.
Jepsen's checkers need that, since they do not recognise keys in a file.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := runDirectory(cmd, args)
			if err != nil {
				return err
			}
			return harness.Export(dir, args[1])
		},
	}
}

func newReport(status *harness.Status) *cobra.Command {
	cmd := newDirCommand(status, "report [DIR]", "Write the reports of a run again",
		`Write report.html, the pictures, junit.xml and summary.md again from the verdict
of a run, by default the latest, without running the checkers. With --notify,
also send the verdict to a chat.`,
		func(cmd *cobra.Command, dir string) (*harness.Judgement, *reports.Run, error) {
			to, err := webhook(cmd)
			if err != nil {
				return nil, nil, err
			}
			judgement, run, err := harnessRedraw(harness.Directory(dir))
			if err == nil {
				notifyResult(cmd, to, run)
			}
			return judgement, run, err
		}, false)
	addNotifyFlag(cmd)
	return cmd
}

// newDirCommand returns a command for a completed run. If it judges, it also accepts a history file, and reports to
// GitHub.
func newDirCommand(
	status *harness.Status, use, short, long string, do func(
		cmd *cobra.Command, path string,
	) (*harness.Judgement, *reports.Run, error), judges bool,
) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Long: long, Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := runDirectory(cmd, args)
			if judges && len(args) > 0 && err != nil {
				if info, statErr := os.Stat(args[0]); statErr == nil && !info.IsDir() || files.IsStore(args[0]) {
					dir, err = harness.Directory(args[0]), nil
				} else {
					err = harness.InvalidValue("DIR", args[0], "a run directory, such as runs/latest, or a history file")
				}
			}
			if err != nil {
				return err
			}
			judgement, report, err := do(cmd, string(dir))
			if err != nil {
				return err
			}
			*status = judgement.Status
			if judges {
				defer reportToGitHub(cmd, report)
			}
			// Without an argument, the user does not know which run this is.
			if report.Dir != "" && !wantsJSON(cmd) && !isQuiet(cmd) {
				fmt.Fprintln(cmd.OutOrStdout(), mask.Lines(fmt.Sprintf("%s is a test of %s on %s (seed %d)\n", report.Dir,
					report.System, words.Plural(len(report.Nodes), "node"), report.Seed)))
			}
			return show(cmd, judgement, report)
		},
	}
	addJSONFlag(cmd, "print the verdict as JSON")
	return cmd
}

// runDirectory returns the run that the first argument names, or the latest run if there is no argument.
func runDirectory(cmd *cobra.Command, args []string) (harness.Directory, error) {
	if len(args) == 0 {
		runs, err := configuredRuns(cmd)
		if err != nil {
			return "", err
		}
		latest := latestRun(runs)
		if latest == "" {
			return "", harness.InvalidValue("DIR", "", "a run directory, because the directory "+runs+" has no run")
		}
		args = []string{latest}
	}
	dir := harness.Directory(args[0])
	if target, err := filepath.EvalSymlinks(args[0]); err == nil && filepath.Base(args[0]) == "latest" {
		dir = harness.Directory(target) // a report must not name the link, which the next run moves
	}
	for _, file := range []string{dir.Facts(), dir.Plan(), dir.History()} {
		if _, err := os.Stat(file); err == nil || errors.Is(err, fs.ErrPermission) {
			return dir, nil
		}
	}
	return "", harness.InvalidValue("DIR", args[0], "a run directory, such as runs/latest")
}

// latestRun returns the directory of the latest run; "" if there is none. The link runs/latest is missing on Windows
// and in the artifacts of CI, and then the names of the directories, which are times, decide.
func latestRun(runs string) string {
	if target, err := filepath.EvalSymlinks(filepath.Join(runs, "latest")); err == nil {
		return target // the link changes when another run starts
	}
	found, _ := fs.Glob(os.DirFS(runs), "*/*/"+harness.Directory("").Facts()) // the pattern is valid
	if len(found) == 0 {
		return ""
	}
	stamp := func(file string) string { return filepath.Base(filepath.Dir(file)) }
	newest := slices.MaxFunc(found, func(a, b string) int { return strings.Compare(stamp(a), stamp(b)) })
	return filepath.Join(runs, filepath.Dir(newest))
}

// show prints the result of a run.
func show(cmd *cobra.Command, judgement *harness.Judgement, report *reports.Run) error {
	if wantsJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), "the verdict", judgement)
	}
	return printReport(cmd, report)
}

// printReport prints the text of a result, or its brief form.
func printReport[R reports.Tested](cmd *cobra.Command, result R) error {
	write := reports.WriteText[R]
	if isQuiet(cmd) {
		write = reports.WriteBrief[R]
	}
	out := cmd.OutOrStdout()
	var text strings.Builder
	if err := write(&text, result, coloured(out)); err != nil {
		return err
	}
	return printResult(out, text.String())
}

// suggestNext returns the command to try after a valid run, with its purpose as a comment.
func suggestNext(plan *harness.Plan) string {
	next, purpose := self.Command()+" rules", "a short test for each rule of Raft"
	if !harness.HasRules(*plan) {
		next, purpose = self.Command()+" explore", "many different runs"
	}
	if plan.SystemFile != "" {
		next += " --system " + rundir.ShellPath(plan.SystemFile)
	} else if plan.System != harness.DefaultPlan().System {
		next += " --system " + words.Shell(plan.System)
	}
	if plan.SystemVersion != "" {
		next += " --system-version " + words.Shell(plan.SystemVersion)
	}
	return next + "    # " + purpose
}

// printResult prints a text that may have long sentences, which it breaks in a log too.
func printResult(out io.Writer, text string) error {
	if !isTerminal(out) {
		text = reports.Wrap(text, math.MaxInt)
	}
	return printWrapped(out, text)
}

// printWrapped wraps a text at words if out is a terminal. Elsewhere a row of a table remains one line, for scripts.
func printWrapped(out io.Writer, text string) error {
	if isTerminal(out) {
		text = reports.Wrap(text, columns())
	}
	_, err := io.WriteString(out, text)
	return err
}

// isTerminal reports whether lines can be replaced. A terminal called "dumb" cannot do that.
func isTerminal(out io.Writer) bool {
	file, ok := out.(*os.File)
	return ok && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb"
}

// coloured reports whether to use colours. Any value of NO_COLOR disables them (no-color.org).
func coloured(out io.Writer) bool { return isTerminal(out) && os.Getenv("NO_COLOR") == "" }

// printJSON prints a result as indented JSON, without its secrets. An error refers to the value as what.
func printJSON(out io.Writer, what string, value any) error {
	data, err := json.MarshalIndent(mask.Record(value), "", "  ")
	if err != nil {
		return fmt.Errorf("print %s: %w", what, err)
	}
	_, err = out.Write(append(data, '\n'))
	return err
}

// compareWithRelease says whether the release fails the test that a working copy has just failed. It follows the
// verdict, so that nobody has to wait for the build. With --quiet, the user has asked only for the verdict.
func compareWithRelease(cmd *cobra.Command, report *reports.Run) {
	if isQuiet(cmd) {
		return
	}
	answer := followup.OnRelease(cmd.Context(), harness.Runner{}, harness.Directory(report.Dir), cmd.ErrOrStderr())
	if answer != "" {
		_ = printResult(textOutput(cmd), mask.Lines("  release  "+answer)+"\n") // The verdict stands without it.
	}
}
