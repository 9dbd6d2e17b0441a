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
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subtests"
)

const (
	// grace is how long go test may take to end after an interruption.
	grace = 10 * time.Second
	// maxHeldLines bounds the output of go test that is held back. Only its end is kept.
	maxHeldLines = 5000
)

// Test runs go test with the user's flags, which override the defaults, and prints its progress.
//
// It returns the searches of Capsize's tests, and the worst status. If none of them has run, as when the flags select
// the course's own tests, it prints the output of go test instead, and returns the status of that command.
func (l *Lab) Test(ctx context.Context, flags []string, out io.Writer) ([]*results.Exploration, rundir.Status, error) {
	command, err := l.testCommand(flags)
	if err != nil {
		return nil, rundir.StatusFailed, err
	}
	w := &watcher{out: out, isVerbose: hasFlag(flags, "v") || hasFlag(flags, "json")}
	if !w.isVerbose {
		fmt.Fprintln(out, "testing in virtual time; add -- -v to see the output of go test")
	}
	command.EachLine = w.read
	_, err = child.Run(ctx, command, 0)
	if w.unfit != "" {
		return nil, rundir.StatusFailed, SourceError(l.dir + " cannot be tested: " + w.unfit)
	}
	exit, exited := errors.AsType[*exec.ExitError](err)
	hasFailed := exited && exit.ExitCode() == 1
	if err != nil && !hasFailed && ctx.Err() == nil {
		w.release()
		return nil, rundir.StatusFailed, fmt.Errorf("go test: %w", err)
	}
	return l.conclude(w, hasFailed, ctx.Err() != nil)
}

// conclude returns the result of a go test that has ended.
func (l *Lab) conclude(w *watcher, hasFailed, isInterrupted bool) ([]*results.Exploration, rundir.Status, error) {
	searches, status, err := l.loadSearches(w.searches)
	switch {
	case err != nil || status != rundir.StatusValid:
	case isInterrupted:
		fmt.Fprintln(w.out, "UNKNOWN  The test is incomplete, because it was interrupted")
		return nil, rundir.StatusUnknown, nil
	case len(searches) == 0:
		w.release()
		if hasFailed {
			status = rundir.StatusInvalid
		}
	case hasFailed:
		w.release()
		fmt.Fprintln(w.out, "UNKNOWN  The test is incomplete, because go test has failed for the reason above")
		return nil, rundir.StatusUnknown, nil
	}
	return searches, status, err
}

// loadSearches reads the searches in some directories, adapts their advice to a student, and returns the worst status.
func (l *Lab) loadSearches(dirs []string) (searches []*results.Exploration, worst rundir.Status, err error) {
	for _, dir := range dirs {
		search, err := publish.LoadSearch(dir)
		if err != nil {
			return nil, rundir.StatusFailed, err
		}
		for i, f := range search.Failures {
			if f.Debug != "" {
				search.Failures[i].Debug = "cd " + words.Shell(l.buildDir) + " && " + f.Debug
			}
		}
		status := rundir.Status(search.Status)
		if search.OnlyRules && status == rundir.StatusValid {
			search.Notes = append(search.Notes,
				"Random tests can find bugs that the rules miss: "+l.command()+" -run TestCapsizeSearch")
		}
		searches = append(searches, search)
		worst = worst.Worse(status)
	}
	return searches, worst, nil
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

	// searches has the directories of the searches that have ended.
	searches []string
	// unfit says what the types of the lab lack, if a test has said so.
	unfit string
	// held has the lines that were not printed, because the results may say the same in fewer words.
	held []string
}

func (w *watcher) read(line string) {
	result, isResult := subtests.Read(line)
	switch {
	case result.Unfit != "":
		w.unfit = result.Unfit
	case result.Search != "":
		w.searches = append(w.searches, result.Search)
	case isResult:
		fmt.Fprint(w.out, result.Progress)
	case w.isVerbose || strings.HasPrefix(line, "simulation: "): // Package simulation begins its warnings so.
		fmt.Fprintln(w.out, line)
	default:
		w.held = append(w.held[max(0, len(w.held)-maxHeldLines):], line)
	}
}

// release prints the lines that were held back.
func (w *watcher) release() {
	for _, line := range w.held {
		fmt.Fprintln(w.out, line)
	}
}
