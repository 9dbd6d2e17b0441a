// Package cli is the command line of Capsize. Another program can use it with further systems, workloads, faults and
// checkers:
//
//	func main() {
//		harness.RegisterSystem("store", adapter.System)
//		cli.Main()
//	}
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/lists"
	"github.com/capsize-raft/capsize/reports"
	"github.com/capsize-raft/capsize/systems/maelstrom"
)

// Main runs the command line of this process, and exits with its status.
func Main() {
	// Crash with SIGABRT: after a fatal error the runtime would exit with status 2, which reads as the verdict unknown.
	debug.SetTraceback("crash")
	os.Exit(int(execute(os.Args[1:])))
}

// execute runs the command line and returns the exit status.
func execute(args []string) harness.Status {
	ctx, stop := interruptible()
	if len(args) > 0 && args[0] == "serve" { // it has no run to stop, so the first Ctrl-C ends it without a message
		stop()
		ctx, stop = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	}
	if len(args) > 0 && args[0] == "check" { // nothing needs to be healed
		stop()
		ctx, stop = endedBySignals()
	}
	defer stop()
	status := harness.StatusValid
	out, errOut := outputs()
	root := newRoot(&status)
	setArguments(root, args)
	root.SetOut(out)
	root.SetErr(errOut)
	err := root.ExecuteContext(ctx)
	if err == nil {
		return status
	}
	fmt.Fprintln(errOut, "checker:", reports.Lines(err.Error()))
	if errors.As(err, new(*harness.UsageError)) {
		return harness.StatusUsage
	}
	return harness.StatusFailed
}

// setArguments passes a command line to the root command. It may have been written for Maelstrom.
func setArguments(root *cobra.Command, args []string) {
	root.SetArgs(maelstrom.Arguments(args, harness.DefaultPlan().Nodes))
	if maelstrom.IsMaelstromCommandLine(args) {
		root.Annotations = map[string]string{forMaelstrom: "true"}
	}
}

func newRoot(status *harness.Status) *cobra.Command {
	root := &cobra.Command{
		Use:   "checker",
		Short: "Test the consistency of Raft clusters",
		Long: `Test whether a Raft cluster remains consistent while it fails. Capsize starts a
cluster, runs concurrent clients, injects faults, records every operation, and
checks the history.

  checker run                     five nodes on this machine, for 30 seconds
  checker run --cluster docker    the same in containers
  checker check runs/latest       check the last run again

Exit status: 0 valid, 1 invalid, 2 unknown (a checker could not decide, or a
fault did not take effect), 3 the harness failed, 64 wrong usage.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	// pflag wraps the descriptions of flags only if it knows the width.
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages",
		fmt.Sprintf(".FlagUsagesWrapped %d", columns())))
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usageError(cmd, err, suggestFlag(cmd, err))
	})
	root.AddCommand(newRun(status), newSimulate(status), newCheck(status), newReport(status), newTrace(), newConfig(),
		newFaults(), newDoctor(status), newClean(),
		newExport(), newMutants(status), newPower(status), newRegress(status), newConform(status), newCompare(status),
		newServe(), newNightly(status), newVersion(), newInit(status), newShrink(status))
	for _, cmd := range root.Commands() {
		cmd.Args = usageArgs(cmd.Args)
	}
	root.Args = usageArgs(cobra.NoArgs)
	return root
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "Capsize %s, %s, %s/%s\n", harness.Version(), runtime.Version(),
				runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}

// usageError is for a mistake in the command line as a whole, such as an unknown flag.
func usageError(cmd *cobra.Command, err error, suggestion string) error {
	return &harness.UsageError{Reason: fmt.Sprintf("%v%s (see %s --help)", err, suggestion, cmd.CommandPath())}
}

// usageArgs turns the errors of a validator into usage errors.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			commands := lists.Map(cmd.Commands(), (*cobra.Command).Name)
			return usageError(cmd, err, suggest(args, commands))
		}
		return nil
	}
}

// interruptible returns a context that the first Ctrl-C or SIGTERM cancels: the run stops, heals
// its faults, and has a verdict within a minute. The second signal exits at once; the agents then
// heal the faults.
func interruptible() (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	say := func(text string) {
		if !childRuns.Load() {
			fmt.Fprint(os.Stderr, text)
		}
	}
	go handleSignals(signals, cancel, say, func() { os.Exit(int(harness.StatusFailed)) })
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		cancel()
	}
}

// endedBySignals returns a context for a command that the first Ctrl-C or SIGTERM ends at once.
func endedBySignals() (context.Context, func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		if _, received := <-signals; received {
			harness.RemoveTemporary()
			os.Exit(int(harness.StatusFailed))
		}
	}()
	return context.Background(), func() {
		signal.Stop(signals)
		close(signals)
	}
}

// printLimit is how long printing may take. A terminal that is stopped by Ctrl-S blocks.
const printLimit = time.Second

// handleSignals calls stop at the first signal, and exit at the second.
func handleSignals(signals <-chan os.Signal, stop context.CancelFunc, say func(string), exit func()) {
	if _, more := <-signals; !more {
		return
	}
	stop()
	go say("\nStopping. The verdict follows within a minute; press Ctrl-C again to exit now.\n")
	if _, more := <-signals; !more {
		return
	}
	printed := make(chan struct{})
	go func() {
		defer close(printed)
		say(exitMessage(harness.Leftovers()))
	}()
	select {
	case <-printed:
	case <-time.After(printLimit):
	}
	exit()
}

// exitMessage names what a run leaves if the program exits now, and the commands that remove it.
func exitMessage(leftovers []string) string {
	text := "\nExited early. The agents heal all faults within seconds."
	if len(leftovers) > 0 {
		text += "\nTo remove what remains:\n  " + strings.Join(leftovers, "\n  ")
	}
	return text + "\n"
}
