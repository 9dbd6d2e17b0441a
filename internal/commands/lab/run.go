package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subtests"
)

const (
	// grace is how long go test may take to end after an interruption.
	grace = 10 * time.Second
	// progressEvery is the time between two lines of progress.
	progressEvery = 10 * time.Second
	// maxHeldLines bounds the output of go test that is held back. Only its end is kept.
	maxHeldLines = 5000
)

// Test runs go test with the user's flags, which override the defaults, and prints its progress.
//
// It returns the sum of Capsize's tests, whose page it has written. If none of them has run, as when the flags select
// the course's own tests, it prints the output of go test instead, and returns nil and the status of that command.
func (l *Lab) Test(ctx context.Context, flags []string, out io.Writer) (*results.Exploration, rundir.Status, error) {
	command, err := l.testCommand(flags)
	if err != nil {
		return nil, rundir.StatusFailed, err
	}
	w := &watcher{out: out, isVerbose: hasFlag(flags, "v") || hasFlag(flags, "json"), sum: newSum(l)}
	command.EachLine = w.read
	stop := w.showProgress()
	_, err = child.Run(ctx, command, 0)
	stop()
	exit, exited := errors.AsType[*exec.ExitError](err)
	hasFailed := exited && exit.ExitCode() == 1
	if ctx.Err() != nil {
		return w.conclude("it was interrupted")
	}
	if w.unfit != "" {
		return nil, rundir.StatusFailed, SourceError(l.dir + " cannot be tested: " + w.unfit)
	}
	if err != nil && !hasFailed {
		w.release()
		return nil, rundir.StatusFailed, fmt.Errorf("go test: %w", err)
	}
	return w.finish(hasFailed)
}

func (l *Lab) testCommand(flags []string) (child.Command, error) {
	command := child.Command{
		Path: "go", Args: []string{"test", tagsFlag, "-vet=off", "-timeout=1h", "-v", "-run=^TestCapsizeRules$"},
		Dir: l.buildDir, Env: append(os.Environ(), l.variables()...), Stop: os.Interrupt, Grace: grace,
	}
	if !hasFlag(flags, "json") {
		command.Env = append(command.Env, subtests.CommandVariable+"="+l.command())
	}
	if l.hooks != nil {
		flag, err := l.hooks.Flag()
		if err != nil {
			return command, err
		}
		program, variables := l.hooks.Toolchain()
		command.Path = program
		command.Args = append(command.Args, flag)
		command.Env = append(command.Env, variables...)
	}
	command.Args = append(command.Args, flags...)
	return command, nil
}

// command returns the command that tests the lab, up to the flags of go test.
func (l *Lab) command() string { return self.Command() + " lab " + words.Shell(l.dir) + " --" }

func hasFlag(flags []string, name string) bool {
	return slices.ContainsFunc(flags, func(flag string) bool {
		return strings.HasPrefix(flag, "-") && strings.TrimSuffix(strings.TrimLeft(flag, "-"), "=true") == name
	})
}

// watcher reads the output of go test.
type watcher struct {
	out       io.Writer
	isVerbose bool

	mu  sync.Mutex
	sum *sum
	// unfit says what the types of the lab lack, if a test has said so.
	unfit string
	// held has the lines that were not printed, because the results may say the same in fewer words.
	held []string
}

func (w *watcher) read(line string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	result, isResult := subtests.Read(line)
	switch {
	case result.Unfit != "":
		w.unfit = result.Unfit
	case isResult:
		if failure := w.sum.add(result); failure != nil {
			fmt.Fprintf(w.out, "found: %s\n", words.SafeLine(failure.Title, 200))
		}
	case w.isVerbose || strings.HasPrefix(line, "simulation: "): // Package simulation begins its warnings so.
		fmt.Fprintln(w.out, line)
	default:
		w.held = append(w.held[max(0, len(w.held)-maxHeldLines):], line)
	}
}

// showProgress prints a line at regular times until stop is called. It prints none between the lines of go test.
func (w *watcher) showProgress() (stop func()) {
	if w.isVerbose {
		return func() {}
	}
	fmt.Fprintln(w.out, "testing in virtual time; add -- -v to see the output of go test")
	ticker := time.NewTicker(progressEvery)
	done := make(chan struct{})
	var showing sync.WaitGroup
	showing.Go(func() {
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				w.mu.Lock()
				fmt.Fprintln(w.out, w.sum.progress())
				w.mu.Unlock()
			}
		}
	})
	return func() {
		close(done)
		showing.Wait()
	}
}

// release prints the lines that were held back.
func (w *watcher) release() {
	for _, line := range w.held {
		fmt.Fprintln(w.out, line)
	}
}

// finish returns the result of a go test that has ended by itself.
func (w *watcher) finish(hasFailed bool) (*results.Exploration, rundir.Status, error) {
	switch {
	case w.sum.isEmpty() && hasFailed:
		w.release()
		return nil, rundir.StatusInvalid, nil
	case w.sum.isEmpty():
		w.release()
		return nil, rundir.StatusValid, nil
	case hasFailed && w.sum.status() == rundir.StatusValid:
		w.release()
		return w.conclude("go test has failed for the reason above")
	}
	return w.conclude("")
}

// conclude returns the sum. If the tests are incomplete, a reason says why, and the verdict is then at best unknown.
func (w *watcher) conclude(incomplete string) (*results.Exploration, rundir.Status, error) {
	result := w.sum.conclude(incomplete)
	return result, rundir.Status(result.Status), save(result)
}
