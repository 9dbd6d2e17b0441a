package cli

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// debugSupervised runs a saved plan to find its violation, and then again up to that moment. It hands a node to gdb if
// there is a terminal, and writes its core file otherwise.
func (f *simulateFlags) debugSupervised(cmd *cobra.Command, plan harness.Plan, status *harness.Status) error {
	gdb, err := exec.LookPath("gdb")
	if err != nil {
		return &harness.UsageError{Reason: "--debug needs gdb for a system file without package: install it"}
	}
	if f.debugAt < 0 {
		return harness.InvalidValue("debug-at", f.debugAt, "a time of the history, such as 2.5s")
	}
	out := cmd.ErrOrStderr()
	result, err := harnessRun(harness.RunOptions{Out: progressTo(cmd, out)}, cmd.Context(), plan)
	if err != nil {
		return err
	}
	judgement, report := result.Judgement, result.Report
	*status = judgement.Status
	dir := rundir.Directory(report.Dir)
	warnOfOtherPrograms(cmd, dir)
	if err := show(cmd, judgement, report); err != nil || judgement.Status == harness.StatusFailed {
		return err
	}
	cause := report.Cause()
	if len(report.Moments) > 0 { // The report has named this call.
		cause.Began, cause.Affected = report.Moments[0].At, report.Moments[0].Node
	}
	at := f.debugAt
	if !cmd.Flags().Changed("debug-at") {
		at = cmp.Or(cause.Began, cause.At)
		if judgement.Status != harness.StatusInvalid || at == 0 {
			return &harness.UsageError{Reason: "this run has no violation with a time: choose one with --debug-at"}
		}
	}
	history, err := histories.ReadFile(dir.History())
	if err != nil {
		return err
	}
	node := cmp.Or(f.debugNode, cause.Affected, report.Nodes[0])
	fmt.Fprintf(out, "repeating the test up to %s, where %s stops for gdb\n", at, node)
	moment := history.Header.Started.Add(at)
	if term.IsTerminal(int(os.Stdin.Fd())) && !wantsJSON(cmd) {
		return harnessInspect(cmd.Context(), plan, moment, node, []string{gdb, "-quiet", "-p"})
	}
	core := filepath.Join(dir.Node(node), "core")
	stacks := filepath.Join(dir.Node(node), "stacks.txt")
	// The shell keeps the paths out of gdb's own commands, which have no quoting.
	const script = `cd "$0" && exec "$1" -batch -ex 'thread apply all bt' -ex 'gcore core' -p "$2" >stacks.txt 2>&1`
	command := []string{"sh", "-c", script, dir.Node(node), gdb}
	if err := harnessInspect(cmd.Context(), plan, moment, node, command); err != nil {
		return err
	}
	fmt.Fprintf(out, "stacks  %s\ncore    gdb PROGRAM %s\n", words.Shell(stacks), words.Shell(core))
	return nil
}
