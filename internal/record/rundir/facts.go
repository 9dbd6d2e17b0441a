package rundir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// Facts is run.json: what the harness observed during the run. It is written when the run starts and
// again when it ends, so that a run whose checker was killed is recognized.
type Facts struct {
	ID      string    `json:"id" mask:"-"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"` // zero: the checker was killed
	Nodes   []string  `json:"nodes" mask:"-"`
	Version string    `json:"version"`           // of Capsize
	Release string    `json:"release,omitempty"` // of the system, as its program or its build reports it
	// WorkingCopy is set if the system was built from a directory. Release then describes it.
	WorkingCopy *workcopy.State `json:"workingCopy,omitempty"`
	// Job is the CI job that made the run.
	Job Job `json:"job,omitzero" mask:"-"`
	// Environment describes the machine of the checker. Runs of earlier versions do not have it.
	Environment Environment `json:"environment,omitzero"`
	Problems    []string    `json:"problems,omitempty"` // failures of the harness, not of the system
	Notes       []string    `json:"notes,omitempty"`    // for readers of the report
	Planned     int         `json:"planned"`            // faults in the schedule
	States      bool        `json:"states,omitempty"`   // nodes report their state
	Virtual     bool        `json:"virtual,omitempty"`  // the run was simulated in virtual time
	// SharedClock: the times in all traces are of one clock, which was not set until Ended.
	SharedClock bool `json:"sharedClock,omitempty"`
	// LinksUnused: no node connected to another through a link, so partitions had no effect.
	LinksUnused bool `json:"unlinked,omitempty"`
	// SetupFailed: every node that was started exited in the same way before the cluster had served.
	SetupFailed bool `json:"setupFailed,omitempty"`
	// ModelMistake says what the model has refused in a control without faults. It is empty if it has refused nothing.
	ModelMistake string `json:"modelMistake,omitempty"`
	// FormsCluster: all nodes led the same term, but a control run of the same setup was valid.
	FormsCluster bool `json:"formsCluster,omitempty"`
	// Controls has what a second run without faults has shown about the observations that this run has set aside.
	Controls []aside.Answer `json:"controls,omitempty"`
	// DirectClients: each answer in the history comes from the node that its event names.
	DirectClients bool `json:"directClients,omitempty"`
	// LeaderUnreported: no status, trace or log says which node leads a term.
	LeaderUnreported bool `json:"untold,omitempty"`
	Interrupted      bool `json:"stopped,omitempty"` // Ctrl-C or SIGTERM ended the run early
	// StatusAdvice is that of systems.Capabilities.
	StatusAdvice string `json:"statusAdvice,omitempty" mask:"-"`
	// LeaderLine matches the log line of a node that becomes leader; the first group is the term. Empty: the
	// system logs none.
	LeaderLine string `json:"leaderLine,omitempty" mask:"-"`
	// RoleLine, VoteLine, ApplyLine, VoteLineAfterSync, Groups and Checksums are those of systems.Capabilities.
	RoleLine          string `json:"roleLine,omitempty" mask:"-"`
	VoteLine          string `json:"voteLine,omitempty" mask:"-"`
	ApplyLine         string `json:"applyLine,omitempty" mask:"-"`
	VoteLineAfterSync bool   `json:"voteLineAfterSync,omitempty"`
	Groups            int    `json:"groups,omitempty"`
	Checksums         bool   `json:"checksums,omitempty"`
	// JoinErrors is the pattern of systems.Capabilities.JoinErrors. Empty: the system has none.
	JoinErrors string `json:"joinErrors,omitempty" mask:"-"`
	// Command repeats the run. Empty: the plan does, with "checker run".
	Command string `json:"command,omitempty" mask:"-"`
	// Refusal says why the run did not start: a fault that was asked for cannot happen.
	Refusal string `json:"refusal,omitempty"`
	// Alarm is the violation that the live check found; it ended the run.
	Alarm *checkers.Alarm `json:"alarm,omitempty"`
	// Failures has the kind and the node of each of Problems, in the same order.
	Failures []Problem `json:"failures,omitempty"`
	// Conditions are those without which shrinking has tried this test.
	Conditions []Condition `json:"conditions,omitempty"`
	// Shrunk is the directory of the smallest run with the same failure, relative to this one. It is empty unless
	// shrinking has found a smaller test.
	Shrunk string `json:"shrunk,omitempty" mask:"-"`
	// Shared has what the tests of a search that failed like this one have in common, the most telling event first.
	Shared []evidence.SharedEvent `json:"shared,omitempty"`
	// Moments has what a second run with the same history has shown about the events that the cause cites.
	Moments []calls.Moment `json:"moments,omitempty"`
	// Origin names the commit that has introduced the failure, with the evidence of its bisection.
	Origin string `json:"origin,omitempty"`
	// Changed describes the changed lines of a working copy that the evidence of the failure names.
	Changed []string `json:"changed,omitempty"`
	// Promises are what the run has demanded of its system. Runs of earlier releases do not have them.
	Promises *Promises `json:"promises,omitempty" mask:"-"`
	// GoTest is set if the nodes ran inside the process of a Go test, as in package simulation.
	GoTest *GoTest `json:"goTest,omitempty"`
	// Program is set if the nodes were an unchanged program in virtual time.
	Program *Program `json:"program,omitempty"`
}

// Program is what only the simulation of a whole program records.
type Program struct {
	Real    string        `json:"real" mask:"-"`    // the command that runs the same test with real processes
	Virtual time.Duration `json:"virtual"`          // the time that was simulated
	Limits  []string      `json:"limits,omitempty"` // what the program did that is not simulated or observed
	// Go is the release of Go that has built the simulator. It is empty under the supervisor, and in earlier releases.
	Go string `json:"go,omitempty" mask:"-"`
	// LostChecks names the checks whose hooks do not fit the libraries of the program.
	LostChecks []string `json:"lostChecks,omitempty"`
	// Unobserved has the invariants that cannot be judged without those hooks.
	Unobserved []invariants.Invariant `json:"unobserved,omitempty"`
	// Observed: the nodes wrote no traces themselves, but hooks in their Raft library did.
	Observed bool `json:"observed,omitempty"`
	// HasMachines: the Raft library has hooks that can compare the state machines.
	HasMachines bool `json:"hasMachines,omitempty"`
	// RealCluster is the cluster in Real. Runs of earlier releases do not have it.
	RealCluster string `json:"realCluster,omitempty"`
	// IsSupervised: it was a local run under a supervisor. It is judged as a local run, so Facts.Virtual is false.
	IsSupervised bool `json:"supervised,omitempty"`
	// Checksums has the SHA-256 of the files of a supervised system, by name.
	Checksums map[string]string `json:"checksums,omitempty" mask:"-"`
}

// InVirtualTime reports whether the run was simulated or supervised, so that its seed repeats it.
func (f *Facts) InVirtualTime() bool { return f.Virtual || f.Program != nil }

// SimulatorGo returns the release of Go that has built the simulator of the run, or "" if none is recorded.
func (f *Facts) SimulatorGo() string {
	if f.Program == nil {
		return ""
	}
	return f.Program.Go
}

// SetReal records how the plan of a run directory runs with real processes on a cluster.
func (p *Program) SetReal(d Directory, cluster string) {
	p.RealCluster = cluster
	p.Real = PlanCommand(d.Plan(), false) + " --cluster " + cluster
}

// GoTest is what only a simulation inside a Go test observes.
type GoTest struct {
	Stuck       []string      `json:"stuck,omitempty"`      // the nodes whose Close did not return
	StopTimeout time.Duration `json:"stopTimeout"`          // the virtual time that they had for it
	Goroutines  string        `json:"goroutines,omitempty"` // the stacks of the goroutines that remained
	// Deadlocked is a node whose goroutines waited for each other's locks.
	Deadlocked string `json:"deadlocked,omitempty"`
	// Exit is empty unless a node has ended the process, and then says how. Crash is the first line of the panic or the
	// fatal error, if there was one.
	Exit  string `json:"exit,omitempty"`
	Crash string `json:"crash,omitempty"`
}

// Problem is something that kept the harness from completing a run.
type Problem struct {
	Kind ProblemKind `json:"kind"`
	Node string      `json:"node,omitempty"` // empty if it concerns no single node
	Text string      `json:"text"`           // for people; no decision depends on it
	// Leaderless marks a [NodeFailed] of a cluster whose nodes answered, but elected nobody.
	Leaderless bool `json:"leaderless,omitempty"`
	// BriefLeaders says in addition that the logs name leaders, none of which lasted.
	BriefLeaders bool `json:"briefLeaders,omitempty"`
}

// ProblemKind says what has failed, which decides whether the harness or the system is to blame.
type ProblemKind string

// The kinds of problems.
const (
	HarnessFailed ProblemKind = "harness" // any failure that has no other kind
	NodeFailed    ProblemKind = "node"    // a node exited or did not serve requests when the harness needed it
	NodeHung      ProblemKind = "hung"    // a node has kept virtual time from advancing, so the test was given up
	NemesisFailed ProblemKind = "nemesis" // a fault could not be injected or healed
	PreloadFailed ProblemKind = "preload" // the system did not accept the state with which the test was to begin
	HostLost      ProblemKind = "lost"    // the harness lost a host, its agent or a helper of the agent
	CheckerBug    ProblemKind = "checker" // two checks of the same history contradict each other
)

// NewFacts returns the facts of a run that starts now on this machine.
func NewFacts(d Directory, id string, now time.Time, nodes []string) Facts {
	return Facts{
		ID: id, Started: now, Nodes: nodes, Version: self.Version(), Environment: environment(),
		Job: JobOf(os.Getenv, string(d)),
	}
}

// Save writes the facts to the run directory.
func (f Facts) Save(d Directory) error { return WriteJSON(d.Facts(), f) }

// LoadFacts reads the facts of a run directory.
func LoadFacts(d Directory) (Facts, error) {
	var f Facts
	err := ReadJSON(d.Facts(), &f)
	if errors.Is(err, fs.ErrNotExist) {
		return f, fmt.Errorf("%s is not a run directory: it has no run.json", d)
	}
	return f, err
}

// Command returns the command line that repeats the run in a directory.
func Command(d Directory, f *Facts) string {
	return cmp.Or(f.Command, PlanCommand(d.Plan(), f.InVirtualTime()))
}

// PlanCommand returns the command line that runs the plan in a file, in real or in virtual time.
func PlanCommand(plan string, virtual bool) string {
	if virtual {
		return self.Command() + " simulate --config " + ShellPath(plan)
	}
	return self.Command() + " run --config " + ShellPath(plan)
}

// Condition is a setting of the system or a link delay, without which shrinking has tried a failed test.
type Condition struct {
	Name   string `json:"name"`   // NAME=VALUE of a setting, or as [LinkDelayCondition] returns it
	Needed bool   `json:"needed"` // the failure did not occur without it
	Runs   int    `json:"runs"`   // without it
}

// LinkDelayCondition returns the name of the condition that the links have a delay.
func LinkDelayCondition(delay time.Duration) string { return "a link delay of " + delay.String() }

// LibrarySnapshotsCondition is the name of the condition that the plan has --library-snapshots.
const LibrarySnapshotsCondition = "more frequent snapshots (--library-snapshots)"

// PreloadCondition is the name of the condition that the plan has --preload.
const PreloadCondition = "a large state (--preload)"
