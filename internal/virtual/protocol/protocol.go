// Package protocol has what the checker and a simulator must agree on: the [Job] that the checker sends, the [Result]
// that it gets back, and the [System] that both derive from an adapter.
//
// It is apart from package virtual, because every simulator would otherwise compile the code that builds simulators.
package protocol

import (
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// DebuggedArgument tells a simulator that virtual time may stand still, because a person steps through its code.
const DebuggedArgument = "debugged"

// Job is one run. Its times are virtual, and its paths are absolute.
type Job struct {
	// The SystemFile of the plan is empty if the simulator was built with an adapter.
	probe.Plan
	// Faults has no random steps.
	Faults schedule.Schedule
	// WorkloadOptions lacks the placement, which has a function of the adapter.
	WorkloadOptions load.Options
	// Start is the beginning of virtual time, or zero for that of a bubble.
	Start time.Time
	// Watch is nil unless the job repeats a failed test to find the code of its cause.
	Watch *calls.Watch

	// SecretFiles has the secrets that the checker has read from files, because a pipe can be read only once.
	SecretFiles map[string]string
	// AdoptedSecrets has those that were given in clear text, because the simulator may have started before.
	AdoptedSecrets []string

	// History is the file that gets the history.
	History string
	// NodeDir has the directory that gets the log and the trace of each node.
	NodeDir map[string]string
	// Scratch is an empty directory for the files of the nodes.
	Scratch string
}

// SetupOf returns what an adapter learns about a plan.
func SetupOf(p *plans.Plan) systems.Setup {
	return systems.Setup{
		Version: p.SystemVersion, Settings: p.Settings, Arguments: p.NodeArgs, Groups: p.Groups, Seed: p.Seed,
	}
}

// Result is what a job reports besides its files.
type Result struct {
	// Problem is why the run is incomplete. Node is set if that node did not start or serve, or has hung.
	Problem, Node string
	HasHung       bool          // virtual time has stood still
	Leaderless    bool          // the nodes answered, but elected nobody
	BriefLeaders  bool          // they elected leaders, but none of these lasted
	SetupFailed   bool          // every node exited in the same way before the cluster had served
	Limits        []string      // what the program did that is not simulated
	Notes         []string      // for the readers of the report
	Stacks        string        // of the nodes' goroutines, if a node did not answer its final reads
	Virtual       time.Duration // that the run took
	Observed      bool          // the traces of the nodes are those of hooks in their Raft library
	HasMachines   bool          // that library has hooks which can compare their state machines
	Last          bool          // the simulator exits after this job

	// Go is the release of Go that has built the simulator, such as go1.27.5.
	Go string
	// Code is what the nodes have run of the program's own packages. A simulator sends the functions only once.
	Code statements.Profile
	// Moments has what the watch of the job has found.
	Moments []calls.Moment
}

// HasPackage reports whether a command line of a system file starts a Go program that the simulation has.
func HasPackage(spec *command.Spec, argv []string) bool {
	name := filepath.Base(argv[0])
	return spec.Packages[name] != "" || len(spec.Start) > 0 && name == filepath.Base(spec.Start[0])
}
