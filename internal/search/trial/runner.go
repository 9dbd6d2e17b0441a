package trial

import (
	"context"
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// A Runner is a way to run tests, and all that a search knows about systems and clusters. Package harness has the one
// for programs, and package simulation the one for a Go test. It must be safe for concurrent use.
type Runner interface {
	// Begin lets the plan keep its system file, and returns the runner for the tests of one search. That runner owns what
	// these tests share, until end is called after the last one.
	Begin(plan *plans.Plan) (begun Runner, end func())
	// Describe builds the system of a plan, and reports the progress of that to out, which may be nil.
	Describe(ctx context.Context, plan plans.Plan, out io.Writer) (Description, error)
	// Validate returns a [plans.UsageError] if a test cannot run.
	Validate(Test) error
	// Run runs a test in a new run directory, and judges it. If ctx ends, it judges what has been recorded. It returns an
	// outcome together with an error if the verdict could not be saved.
	Run(context.Context, Test) (*Outcome, error)
	// Redraw writes the reports of a run, which Run may omit, and returns its complete record.
	Redraw(rundir.Directory) (*rundir.Judgement, *results.Run, error)
}

// A Locator is a [Runner] that can find the code behind the cause of a failure.
type Locator interface {
	// Locate repeats a failed run, adds that code to its facts, and reports whether it has found any.
	Locate(ctx context.Context, failed *results.Run) (isFound bool, err error)
}

// Description is what is known of a system on its cluster before any test.
type Description struct {
	Traits
	// Name is the name of the system, with its release if the plan has one.
	Name string
	// Survey has the faults that the cluster and the system support.
	Survey schedule.Survey
	// Durable is true if the system claims that a node keeps its data when its process ends.
	Durable bool
	// Checksums is true if the system promises to detect changed bits.
	Checksums bool
	// LatestReads is true if the system promises that every read shows all earlier writes.
	LatestReads bool
	// StrictNames is true if the system syncs the directories of its files, so that tests may demand it.
	StrictNames bool
	// LeftOut names the faults with which the nodes do not start, each with the reason.
	LeftOut []string
	// WorkingCopy is set if the system was built from a directory.
	WorkingCopy *workcopy.State
	// Sources has the files that the user can edit, if the system is a Go program in virtual time.
	Sources []statements.Source
	// Judges reports whether a check whose hook is lost would have looked for violations. It is set with WorkingCopy.
	Judges func(check string) bool `json:"-"`
	// BusyTime returns how long the processors of this machine have worked. Only a search in real time calls it.
	BusyTime func() (time.Duration, error) `json:"-"`

	// Space is what a search can vary. If it has an election time, the search does not measure the system.
	Space explore.System `json:"-"`
	// Registers names the register workloads, which alone can have deletes and extra clients.
	Registers []string
	// Faults has the faults that the plan itself asks for.
	Faults schedule.Schedule
}

// Traits are the properties of a system that decide how it can be compared with others.
type Traits struct {
	// OneAddress is true if each node needs an address of its own.
	OneAddress bool
	// ReportsLeader is true if the nodes have a status.
	ReportsLeader bool
}

// Works reports whether the system has a fault with these parameters on its cluster.
func (d *Description) Works(fault schedule.Fault, params schedule.Params) bool {
	return d.Survey.Works(fault, params)
}
