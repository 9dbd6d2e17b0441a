package harness

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/deploy/cleanup"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/virtual"
)

// The run directory and the other jobs around a run are implemented in internal packages, because simulations share
// them. This file has their public names. docs/results.md describes the fields of the files.
type (
	// Directory is a run directory: everything that is known about one run. Its methods return the paths of its files.
	Directory = rundir.Directory
	// Facts is run.json: what the harness observed during the run.
	Facts = rundir.Facts
	// Environment describes the machine of the checker.
	Environment = rundir.Environment
	// Bytes is an amount of memory or disk space. Its text is a number with a unit: 512MiB, 2GiB.
	Bytes = rundir.Bytes
	// Judgement is verdict.json: the Status, Headline, Problems and Notes of a run, and the Results of its checkers.
	Judgement = rundir.Judgement
	// Problem is something that kept the harness from completing a run, with its Kind, Node and Text.
	Problem = rundir.Problem
	// Status is the result of a run or a command, with its exit status as the value.
	Status = rundir.Status
)

const (
	StatusValid   = rundir.StatusValid   // all checkers returned valid
	StatusInvalid = rundir.StatusInvalid // a checker found a violation
	StatusUnknown = rundir.StatusUnknown // a checker could not decide, or planned faults did not take effect
	StatusFailed  = rundir.StatusFailed  // the harness failed
	StatusUsage   = rundir.StatusUsage   // invalid command line or configuration
)

// LoadFacts reads the facts of a run directory.
func LoadFacts(d Directory) (Facts, error) { return rundir.LoadFacts(d) }

// NewTimeDirectory creates the directory runs/<name>/<time>, with a suffix if that exists.
func NewTimeDirectory(runs, name string, now time.Time) (string, error) {
	return rundir.NewTimeDirectory(runs, name, now)
}

// DirectoryTime parses the name of a directory that [NewTimeDirectory] created.
func DirectoryTime(name string) (time.Time, error) { return rundir.DirectoryTime(name) }

// WriteFile replaces a file atomically, so that a full disk never leaves a part of it.
func WriteFile(path string, data []byte) error { return rundir.WriteFile(path, data) }

// Version returns the release and commit of this program, as far as its build information has them.
func Version() string { return self.Version() }

// BuildProgram builds cmd/<name> of the Capsize source tree at root as a static binary, and returns its path. The flags
// are passed to go build.
func BuildProgram(ctx context.Context, root, name, path string, flags ...string) (string, error) {
	return build.Command(ctx, root, name, path, flags...)
}

// SourceRoot returns a directory with Capsize's source: the checkout that contains the working directory, or else the
// source that this program carries, which is unpacked into the cache.
func SourceRoot() (string, error) { return build.SourceRoot() }

// CleanRuns removes the processes and the data that local runs in a directory left when their checker was killed, and
// returns the removed paths. It skips runs with --keep-data, and active runs unless force is set.
func CleanRuns(ctx context.Context, runs string, force bool) (removed []string, err error) {
	return cleanup.Runs(ctx, runs, force)
}

// CleanTemporary removes the temporary directories of killed checkers on this machine, and returns their paths.
func CleanTemporary() (removed []string, err error) {
	removed, err = cleanup.Temporary()
	simulated, simulatedErr := virtual.CleanScratch()
	return append(removed, simulated...), errors.Join(err, simulatedErr)
}

// Leftovers returns a line for each active run of this process: what would remain if the process ended now, and the
// command that removes it.
func Leftovers() []string { return deploy.Leftovers() }
