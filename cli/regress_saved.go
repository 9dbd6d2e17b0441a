package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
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
	dir := filepath.Join(flags.corpus, names[0])
	variables, err := regressSave(run, dir)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "created %s: commit it, and run it with %s regress\n", dir, self.Command())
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
		words.Plural(len(tests), "saved test"), flags.corpus)
	saved := regress.Suite{Corpus: flags.corpus, Runs: flags.runs, Repeat: flags.repeat, Out: textOutput(cmd)}
	saved.Checker = func(_ context.Context, plan harness.Plan, command ...string) (harness.Status, error) {
		return runInChild(cmd, plan, flags.verbose, command...)
	}
	if cmd.Flags().Changed("explore") {
		saved.Explore = &flags.explore
	}
	results := regressResults{Expects: "absent"}
	results.Tests, results.Status = saved.Run(cmd.Context(), tests)
	*status = results.Status
	rows := [][]string{{}, {"TEST", "RESULT", "REASON"}}
	for _, r := range results.Tests {
		rows = append(rows, []string{r.Name, r.Result, r.Reason})
	}
	if err := printResult(textOutput(cmd), reports.Table(rows)); err != nil || !wantsJSON(cmd) {
		return err
	}
	return printJSON(cmd.OutOrStdout(), "the results", results)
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
	call := suite.Call{
		Checker: program, Args: command, Env: slices.DeleteFunc(os.Environ(), changesPlan), Grace: childGrace,
		Files: map[string]func(string) error{"config": func(path string) error { return harness.SavePlan(&plan, path) }},
	}
	if !verbose {
		call.Args = append(call.Args, "--quiet")
	}
	out := textOutput(cmd)
	if onGitHub() && !wantsJSON(cmd) {
		out = os.Stdout // the child escapes what it prints, except for its own annotations
	}
	err = showCall(call, cmd.Context(), out)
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
