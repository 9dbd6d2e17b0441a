package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/deploy"
)

// contextOf returns the context in which a command runs, which decides what Ctrl-C does.
func contextOf(cmd *cobra.Command) (context.Context, func()) {
	switch cmd.Name() {
	case "serve": // it has no run to stop, so the first Ctrl-C ends it without a message
		return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	case "check", "report", "export", "trace", "merge", "config", "init", "schema", "manual", "faults", "systems",
		"workloads", "version", "help": // These start no cluster, so nothing needs to be healed.
		return endedBySignals()
	}
	return interruptible()
}

// interruptible returns a context that the first Ctrl-C, SIGTERM or SIGHUP cancels. The run then stops, heals its
// faults, and has a verdict within a minute. A second request exits at once, and leaves the healing to the agents.
func interruptible() (context.Context, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	// Under nohup the signal is ignored, and asking for it would undo that.
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	stop := func() {
		// The signal may also have ended a reader of the output, such as tee. Printing must not end this program before
		// it has saved its result.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
		cancel()
	}
	say := func(text string) {
		if !childRuns.Load() {
			fmt.Fprint(os.Stderr, text)
		}
	}
	exit := func() { os.Exit(int(harness.StatusFailed)) }
	go handleSignals(signals, stop, say, exit)
	if gone := child.ParentGone(); gone != nil {
		go func() {
			<-gone
			stop()
			time.AfterFunc(orphanGrace, exit)
		}()
	}
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		cancel()
	}
}

// orphanGrace is how long a command may go on after the night or the regression test that has started it was killed.
// That usually suffices to remove its cluster, and otherwise leaves the agents half of their 20 s to stop the nodes.
const orphanGrace = 10 * time.Second

// endedBySignals returns a context for a command that Ctrl-C or SIGTERM ends with a message.
func endedBySignals() (context.Context, func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx := exitAtSignal(signals, func() {
		signal.Ignore(syscall.SIGPIPE) // The signal may also have ended the reader of the message.
		harness.RemoveTemporary()
		printBriefly(func() { fmt.Fprintln(os.Stderr, "checker: interrupted before the command had finished") })
		os.Exit(int(harness.StatusFailed))
	})
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
	}
}

// exitAtSignal calls exit at the first signal. If a check with the returned context has begun to replace the results of
// a run, it waits for a second request instead, because the exit status would contradict the new verdict.
func exitAtSignal(signals <-chan os.Signal, exit func()) context.Context {
	var first sync.Once // It blocks a replacement that would begin during the exit.
	go func() {
		if _, received := <-signals; !received {
			return
		}
		first.Do(exit)
		if awaitSecondRequest(signals) {
			exit()
		}
	}()
	return announce.BeforeReplacing(context.Background(), func() { first.Do(func() {}) })
}

// printLimit is how long printing may take. A terminal that is stopped by Ctrl-S blocks.
const printLimit = time.Second

// handleSignals calls stop at the first signal, and exit at a second request.
func handleSignals(signals <-chan os.Signal, stop context.CancelFunc, say func(string), exit func()) {
	if _, more := <-signals; !more {
		return
	}
	stop()
	go say("\nStopping. The verdict follows within a minute; press Ctrl-C again to exit now.\n")
	if !awaitSecondRequest(signals) {
		return
	}
	printBriefly(func() { say(exitMessage(deploy.Leftovers())) })
	exit()
}

// printBriefly calls write, and waits for it no longer than printLimit.
func printBriefly(write func()) {
	printed := make(chan struct{})
	go func() {
		defer close(printed)
		write()
	}()
	select {
	case <-printed:
	case <-time.After(printLimit):
	}
}

// duplicateWindow is how long further signals count as copies of the first one. For example, timeout(1) signals both
// its child and the child's process group.
const duplicateWindow = 200 * time.Millisecond

// awaitSecondRequest waits until the user asks again for the end, and reports false if the channel is closed first.
// A terminal that closes is no such request.
func awaitSecondRequest(signals <-chan os.Signal) bool {
	first := time.Now()
	for received := range signals {
		if received != syscall.SIGHUP && time.Since(first) >= duplicateWindow {
			return true
		}
	}
	return false
}

// exitMessage names what a run leaves if the program exits now, and the commands that remove it.
func exitMessage(leftovers []string) string {
	text := "\nExited early. The agents heal all faults within seconds."
	if len(leftovers) > 0 {
		text += "\nTo remove what remains:\n  " + strings.Join(leftovers, "\n  ")
	}
	return text + "\n"
}
