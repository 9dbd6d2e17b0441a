package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/results"
)

// These exit statuses of the checker are verdicts. Any other status means that it could not test the system.
const (
	statusValid = iota
	statusInvalid
	statusUnknown
)

// search is one search of a working copy. It keeps its output and its runs in dir.
type search struct {
	checker, system  string
	seed             int
	workingCopy, dir string
	isReal           bool
}

type measurement struct {
	// result is "found", "missed", "unknown" if the search has no verdict, or "unrelated" if all of its failed tests
	// also fail without the bug.
	result  string
	elapsed time.Duration
	tests   int
	// run is the directory of the failure that counts.
	run string
}

// measure searches the working copy. flags are further flags for the search.
func (s search) measure(ctx context.Context, flags ...string) (measurement, error) {
	args := []string{"simulate", "--system", s.system, "--system-version", ".", "--known", "shipped"}
	args = append(args, "--budget", budget.String())
	if s.isReal {
		args = []string{"explore", "--system", referenceFile, "--budget", "3m"}
	}
	args = append(args, "--runs", filepath.Join(s.dir, "search"), "--seed", strconv.Itoa(s.seed))
	status, output, err := s.runChecker(ctx, "search", append(args, flags...)...)
	if err != nil {
		return measurement{}, err
	}
	var exploration results.Exploration
	if err := json.Unmarshal(output, &exploration); err != nil {
		return measurement{}, fmt.Errorf("read the result of the search: %w", err)
	}
	m := measurement{result: "missed", elapsed: exploration.Spent, tests: exploration.Tests}
	if status == statusUnknown {
		m.result = "unknown"
	}
	for i, failure := range exploration.Failures {
		fails, err := s.failsWithoutBug(ctx, fmt.Sprintf("release%d", i+1), failure)
		if err != nil {
			return m, err
		}
		if !fails {
			run := filepath.Dir(failure.Report)
			return measurement{result: "found", elapsed: failure.After, tests: exploration.Tests, run: run}, nil
		}
		m.result = "unrelated"
	}
	return m, nil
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
	status, _, err := s.runChecker(ctx, name, "simulate", "--config", path, "--seed", plan.Seed,
		"--system-version", releases[s.system].version, "--runs", filepath.Join(s.dir, name))
	return status == statusInvalid, err
}

// runChecker runs a command, and returns its exit status and its JSON. The subdirectory name keeps all output.
func (s search) runChecker(ctx context.Context, name string, args ...string) (int, []byte, error) {
	dir := filepath.Join(s.dir, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return 0, nil, err
	}
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, s.checker, append(args, "--json")...)
	command.Dir = s.workingCopy
	command.Stderr = &stderr
	output, runErr := command.Output()
	for file, content := range map[string][]byte{"stdout.json": output, "stderr.txt": stderr.Bytes()} {
		if err := os.WriteFile(filepath.Join(dir, file), content, 0o644); err != nil {
			return 0, nil, err
		}
	}
	status := command.ProcessState.ExitCode()
	// A checker that panics also exits with status 2, but prints no result.
	if status < statusValid || status > statusUnknown || runErr != nil && !json.Valid(output) {
		return 0, nil, fmt.Errorf("%s: %w", command, runErr)
	}
	return status, output, nil
}
