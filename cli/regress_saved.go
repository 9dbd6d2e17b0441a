package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/harness/regress"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/reports"
)

// savedTests is the directory of a project's regression tests, in the root of its repository.
const savedTests = "capsize-regress"

// saveTest turns a failed run into a regression test.
func saveTest(cmd *cobra.Command, names []string, flags regressFlags) error {
	path := flags.save
	if filepath.Base(path) == harness.Directory("").Plan() { // as the command that repeats a run names it
		path = filepath.Dir(path)
	}
	run, err := runDirectory(cmd, []string{path})
	if err != nil {
		return err
	}
	if len(names) != 1 || names[0] != files.SafeName(names[0], "._-", '_') || strings.HasPrefix(names[0], ".") {
		return harness.InvalidValue("NAME", strings.Join(names, " "),
			"one name for the test, of letters, digits and dashes, such as lost-write")
	}
	dir := filepath.Join(cmp.Or(flags.corpus, filepath.Join(repositoryRoot(), savedTests)), names[0])
	variables, err := regress.Save(run, dir)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "created %s: commit it, and run it with %s regress\n", dir, reports.Program())
	if len(variables) > 0 {
		fmt.Fprintf(cmd.OutOrStdout(), "secrets were left out: set %s for the test\n", strings.Join(variables, ", "))
	}
	return nil
}

// runSavedTests runs each saved test, and then prints a row for each.
func runSavedTests(cmd *cobra.Command, names []string, flags regressFlags, status *harness.Status) error {
	tests, err := regress.LoadSaved(flags.corpus, names)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "This runs %s in %s, and expects the bugs to be absent.\n",
		reports.Plural(len(tests), "saved test"), flags.corpus)
	results := regressResults{Expects: "absent"}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "\nTEST\tRESULT\tREASON")
	*status = harness.StatusValid
	deadline := time.Now().Add(savedTestsTime)
	for i, test := range tests {
		// Equal shares would cut off the variants of a long test, although most tests need little of theirs.
		share := time.Until(deadline) - time.Duration(len(tests)-i-1)*minVariantsTime
		verdict, result := judgeSavedTest(cmd, test, flags, share)
		*status = status.Worse(verdict)
		fmt.Fprintf(table, "%s\t%s\t%s\n", test.Name, result.Result, result.Reason)
		results.Tests = append(results.Tests, result)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := printResult(textOutput(cmd), text.String()); err != nil {
		return err
	}
	results.Status = *status
	return results.printIfWanted(cmd)
}

// judgeSavedTest runs a test, and then its variants for a share of the time, unless it has failed.
func judgeSavedTest(
	cmd *cobra.Command, test regress.Saved, flags regressFlags, share time.Duration,
) (harness.Status, regressResult) {
	began := time.Now()
	test.Plan.Runs = flags.explore.Plan.Runs
	result := regressResult{Name: test.Name}
	var counted tally.Tally
	var remark string
	err := repeatSavedTest(cmd, test, flags, &counted)
	result.Runs = counted.Tests()
	if err == nil && counted.Count(tally.Violation)+counted.Count(tally.Failed) == 0 && cmd.Context().Err() == nil {
		remark, err = searchVariants(cmd, test, flags, share, &counted)
	}
	if cmd.Context().Err() != nil {
		counted.Interrupt()
	}
	verdict := counted.Verdict()
	verdict.Reason += remark
	if err != nil {
		verdict = tally.Verdict{Status: harness.StatusFailed, Reason: err.Error()}
	}
	result.Variants = counted.Tests() - result.Runs
	result.Result = verdict.Status.String()
	result.Passed = verdict.Status == harness.StatusValid
	result.Reason = verdict.Reason
	result.Took = time.Since(began)
	return verdict.Status, result
}

// repeatSavedTest runs a test until it finds a violation, at most as often as the flags say.
func repeatSavedTest(cmd *cobra.Command, test regress.Saved, flags regressFlags, counted *tally.Tally) error {
	plan := test.Plan
	command := "run"
	if plan.Cluster == virtual.Cluster {
		command = "simulate"
	}
	for run := 1; run <= flags.repeat && counted.Count(tally.Violation) == 0; run++ {
		if cmd.Context().Err() != nil {
			break
		}
		fmt.Fprintf(textOutput(cmd), "\n%s, run %d of %d:\n", test.Name, run, flags.repeat)
		status, err := runInChild(cmd, plan, flags.verbose, command)
		if err != nil {
			return err
		}
		counted.Add(tally.OutcomeOf(status), 1)
		judgement, err := rundir.LoadJudgement(rundir.Directory(filepath.Join(plan.Runs, "latest")))
		if err == nil && judgement.Status == status { // without symbolic links only the status is known
			counted.Heed(tally.Classify(judgement))
		}
		if plan.Cluster == virtual.Cluster { // the same seed would give the same run
			plan.Seed++
		}
	}
	return nil
}

// childGrace is how long an interrupted run may take to heal its faults and remove its cluster.
const childGrace = 3 * time.Minute

// runInChild gives a plan to a command of the checker, in a process that can enter a user namespace of its own. No
// variable changes the plan, because the test would then be another one.
func runInChild(cmd *cobra.Command, plan harness.Plan, verbose bool, command ...string) (harness.Status, error) {
	program, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("find this program: %w", err)
	}
	work, err := os.MkdirTemp("", "capsize-regress-")
	if err != nil {
		return 0, fmt.Errorf("write the plan: %w", err)
	}
	defer func() { _ = os.RemoveAll(work) }() // the run directory has a copy of the plan
	config := harness.Directory(work).Plan()
	if err := plan.Save(config); err != nil {
		return 0, err
	}
	args := slices.Concat(command, []string{"--config", config})
	if !verbose {
		args = append(args, "--quiet")
	}
	out := textOutput(cmd)
	if onGitHub() && !wantsJSON(cmd) {
		out = os.Stdout // the child escapes what it prints, except for its own annotations
	}
	_, err = child.Run(cmd.Context(), child.Command{
		Path: program, Args: args, Env: slices.DeleteFunc(os.Environ(), changesPlan), Stop: os.Interrupt, Grace: childGrace,
		Stdout: out, Stderr: out,
	}, 0)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return harness.Status(exit.ExitCode()), nil
	}
	return harness.StatusValid, err
}

// machineKeys are the keys of a plan that say how a machine reaches its cluster. A saved test does not have them.
var machineKeys = plankey.Names(
	plankey.AgentBinary, plankey.SSHKey, plankey.SSHKnownHosts, plankey.SSHConfig, plankey.KubeContext, plankey.KeepData)

// changesPlan reports whether an entry of the environment sets a key of a test.
func changesPlan(entry string) bool {
	return slices.ContainsFunc(plankey.All, func(key *plankey.Key) bool {
		return strings.HasPrefix(entry, variableOf(key.Name)+"=") && !slices.Contains(machineKeys, key.Name)
	})
}
