package harness

import (
	"github.com/capsize-raft/capsize/internal/base/sizes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// These types occur in the signatures of this package. They are defined with the run directory, which simulations
// share. docs/results.md describes their fields.
type (
	// Directory is a run directory: everything that is known about one run. Its methods return the paths of its files.
	Directory = rundir.Directory
	// Bytes is an amount of memory or disk space. Its text is a number with a unit: 512MiB, 2GiB.
	Bytes = sizes.Bytes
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
