package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// search is one search of a working copy. It keeps its output and its runs in dir.
type search struct {
	checker, system  string
	seed             int
	workingCopy, dir string
	isReal           bool
	// endsAtFinding is true if the search is interrupted at its first finding, so that it spends no time on explaining it.
	endsAtFinding bool
}

// measure searches the working copy, and returns a result with the first failure that counts, if there is one. flags
// are further flags for the search.
func (s search) measure(ctx context.Context, flags ...string) (*results.Exploration, error) {
	args := []string{"simulate", "--system", s.system, "--system-version", ".", "--known", "shipped"}
	args = append(args, "--budget", budget.String())
	if s.isReal {
		args = []string{"explore", "--system", referenceFile, "--budget", "3m"}
	}
	args = append(args, "--runs", filepath.Join(s.dir, "search"), "--seed", strconv.Itoa(s.seed))
	found, err := ask[results.Exploration](ctx, s, "search", append(args, flags...)...)
	if err != nil {
		return nil, err
	}
	if harness.Status(found.Status) == harness.StatusFailed {
		return nil, errors.New(found.Headline)
	}
	failures := found.Failures
	found.Failures = nil
	for i, failure := range failures {
		fails, err := s.failsWithoutBug(ctx, fmt.Sprintf("release%d", i+1), failure)
		if err != nil {
			return nil, err
		}
		if !fails {
			found.Failures = failures[i : i+1]
			break
		}
	}
	return found, nil
}

// failsWithoutBug reports whether the test of a failure has a violation with the unchanged release.
func (s search) failsWithoutBug(ctx context.Context, name string, failure results.Failure) (bool, error) {
	if s.isReal {
		// The reference node has no known bug.
		return false, nil
	}
	path := filepath.Join(filepath.Dir(failure.First), "plan.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	var plan struct{ Seed string }
	if err := yaml.Unmarshal(text, &plan); err != nil {
		return false, fmt.Errorf("read %s: %w", path, err)
	}
	// Without --seed, the checker would go on to variants of a test that no longer fails.
	judgement, err := ask[harness.Judgement](ctx, s, name, "simulate", "--config", path, "--seed", plan.Seed,
		"--system-version", releases[s.system].version, "--runs", filepath.Join(s.dir, name))
	if err != nil {
		return false, err
	}
	if judgement.Status == harness.StatusFailed {
		return false, errors.New(judgement.Headline)
	}
	return judgement.Status == harness.StatusInvalid, nil
}

// ask runs a command in the working copy of a search, and returns its result. The subdirectory name keeps all output.
func ask[T any](ctx context.Context, s search, name string, args ...string) (*T, error) {
	var progress bytes.Buffer
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	say := func(line string) {
		fmt.Fprintln(&progress, line)
		if s.endsAtFinding && strings.HasPrefix(line, "found after ") {
			interrupt()
		}
	}
	call := suite.Call{Checker: s.checker, Args: args, Dir: s.workingCopy, Grace: time.Minute, Say: say}
	result, err := suite.Ask[T](ctx, call, nil)
	dir := filepath.Join(s.dir, name)
	return result, errors.Join(err, os.MkdirAll(dir, 0o755), rundir.WriteJSON(filepath.Join(dir, "stdout.json"), result),
		os.WriteFile(filepath.Join(dir, "stderr.txt"), progress.Bytes(), 0o644))
}
