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
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/commands/repeat"
	"github.com/capsize-raft/capsize/internal/run/plankey"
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
	variables, err := regress.Save(run, dir)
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
	suite := repeat.Suite{Corpus: flags.corpus, Runs: flags.runs, Repeat: flags.repeat, Out: textOutput(cmd)}
	suite.Checker = func(_ context.Context, plan harness.Plan, command ...string) (harness.Status, error) {
		return runInChild(cmd, plan, flags.verbose, command...)
	}
	if cmd.Flags().Changed("explore") {
		suite.Explore = &flags.explore
	}
	results := regressResults{Expects: "absent"}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "\nTEST\tRESULT\tREASON")
	*status = harness.StatusValid
	for i, r := range suite.Run(cmd.Context(), tests) {
		*status = status.Worse(r.Status)
		fmt.Fprintf(table, "%s\t%s\t%s\n", tests[i].Name, r.Status, r.Reason)
		results.Tests = append(results.Tests, regressResult{
			Name: tests[i].Name, Result: r.Status.String(), Passed: r.Status == harness.StatusValid, Reason: r.Reason,
			Took: r.Took, Runs: r.Runs, Variants: r.Variants,
		})
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := printResult(textOutput(cmd), text.String()); err != nil {
		return err
	}
	if !wantsJSON(cmd) {
		return nil
	}
	results.Status = *status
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
	work, err := os.MkdirTemp("", "capsize-regress-")
	if err != nil {
		return 0, fmt.Errorf("write the plan: %w", err)
	}
	defer func() { _ = os.RemoveAll(work) }() // the run directory has a copy of the plan
	config := harness.Directory(work).Plan()
	if err := harness.SavePlan(&plan, config); err != nil {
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
		Stdout: out, Stderr: out, IsLeashed: true,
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
