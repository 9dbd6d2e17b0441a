package systems

import (
	"context"
	"regexp"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
)

// Capable is implemented by systems with capabilities beyond the methods of [System].
type Capable interface {
	Capabilities() Capabilities
}

// Capabilities are what a system can do besides serving clients. Each field is optional: without it the
// checks and faults that need it are skipped, which the report mentions. Functions can be called
// concurrently. A struct literal can name the fields of the groups directly, as in Capabilities{Status: status}.
type Capabilities struct {
	Properties
	Observation
	LogLines
	Service
	Lifecycle
	MemberChanges
	Administration
	Output
}

// Observation is what the nodes report about themselves.
type Observation struct {
	// Status asks a node for its role, leader and term. Faults can then target the leader, and the checkers
	// compare the terms. A status whose role and term can be from different times sets
	// [histories.Status].Loose.
	Status func(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error)
	// StatusCommand is for systems whose nodes report their status only to a command on the same host. It is
	// not used if Status is set.
	StatusCommand *StatusCommand
	// ClientStatus is true if the clients ask for the status instead: see [ClientCapabilities].Status.
	ClientStatus bool
	// StatusAdvice says what a user needs for a status, if no system file could describe the system. Advice then names no
	// such file.
	StatusAdvice string
	// ProposeIndexes asks a node for its status, and returns the lines that would add the indexes in that to the
	// description of the system. Only checker conform calls it.
	ProposeIndexes func(ctx context.Context, c clusters.Cluster, node string) ([]string, error)

	// State asks a node for a digest of what it has applied, without asking another node. The replicas are
	// compared after all faults have healed.
	State func(ctx context.Context, c clusters.Cluster, node string) (histories.State, error)
	// Clock asks a node for its wall clock: the proof that a clock fault took effect.
	Clock func(ctx context.Context, c clusters.Cluster, node string) (time.Time, error)
}

// LogLines are the patterns of the log lines that tell of Raft's events. Each of them may be nil.
type LogLines struct {
	// LeaderLine matches the line that a node logs when it becomes the leader; its first group is the term.
	LeaderLine *regexp.Regexp
	// RoleLine, VoteLine and ApplyLine match the lines that a node logs when it takes a role, grants a vote and applies
	// an entry. Their groups are named "term" and "role", "term" and "candidate", and "index" and "digest".
	RoleLine, VoteLine, ApplyLine *regexp.Regexp
}

// Service describes what the clients can ask for, and how they do so.
type Service struct {
	// Groups is the number of Raft groups on a node; 0 means 1. It applies to patterns without a group named "group".
	Groups int
	// Limits are the largest requests that the system accepts.
	Limits Limits
	// MainWorkload is set for a system without registers. It names the built-in workload whose operations replace
	// [KV].Get and Put outside of a test, as in the wait for a node. The clients must perform them by their names: see
	// [github.com/capsize-raft/capsize/workloads.ByName].
	MainWorkload string
	// Queues restricts those operations, and the scripts of rules, if the workload is "queue".
	Queues Queues
	// ClientPrograms is true if Open starts a program. The time that this takes then counts towards no limit of the
	// system.
	ClientPrograms bool
	// DirectClients is true if a client sends every operation to the node that it was opened for, and to no other. An
	// answer of a node that is supposed to be down or paused then proves that the fault did not take effect.
	DirectClients bool
}

// Lifecycle says how the nodes start, form a cluster and stop.
type Lifecycle struct {
	// Ready returns nil if a node has been ready for requests since its last start, and may ask it. The clients and the
	// other capabilities must send nothing to a node before. Starting is called before each start of a node's process.
	Ready    func(ctx context.Context, c clusters.Cluster, node string) error
	Starting func(node string)
	// Stopping is called before a node is asked to exit, and returns how. Nil: as its [clusters.Process] says.
	Stopping func(ctx context.Context, c clusters.Cluster, node string) (clusters.Stop, error)
	// Form forms a cluster of the started nodes, for systems whose nodes do not do that on their own. It
	// retries until ctx ends. run executes a command on a node's host, in the directory of its process.
	Form func(
		ctx context.Context, c clusters.Cluster, run func(ctx context.Context, node string, argv []string) error,
	) error
	// UseCommands is called before the nodes start, with the function by which the other capabilities can run a
	// command on a node during this run.
	UseCommands func(run RunCommand)
}

// MemberChanges says how the members of the cluster can change.
type MemberChanges struct {
	// Membership changes the members of the cluster while it serves.
	Membership Membership
	// SingleChanges is true for a Membership that makes one change at a time and cannot demote a voter.
	// Random schedules then omit the faults that need more.
	SingleChanges bool
	// Demotes is true for a Membership with SingleChanges that can demote a voter nevertheless.
	Demotes bool
	// MemberLimits are the other changes that Membership cannot make.
	MemberLimits clusters.MemberLimits
	// RemovedMayRun is true if a node that was removed may keep running with its data, so that the fault remove-running
	// applies.
	RemovedMayRun bool
	// GroupChanges change the members or the leader of one of several Raft groups, and delete and create a group.
	GroupChanges GroupChanges
	// JoinErrors matches the log lines with which a correct node may exit while it joins the cluster, because the
	// members that it was started with are outdated or do not answer. The node is then started again. Nil: none.
	JoinErrors *regexp.Regexp
}

// Administration is what an operator can do to the system, and a fault therefore too.
type Administration struct {
	// Release asks a node which release it runs, such as 3.6.0: the proof that the fault upgrade took effect.
	Release func(ctx context.Context, c clusters.Cluster, node string) (string, error)
	// Downgrade prepares a cluster, some or all of whose nodes run a later release, for their return to this one. An
	// error says why that is not supported. Nil: it is not, so the fault upgrade leaves the nodes in the later release.
	Downgrade func(ctx context.Context, c clusters.Cluster) error
	// ExpectRelease is called before the nodes start, with the output of Version for each release to which they will
	// be upgraded. Clients can then restrict themselves to requests that all releases of the run understand.
	ExpectRelease func(version string)

	// Failpoints returns the address, host:port, at which a node's failpoints can be set: see
	// https://github.com/etcd-io/gofail for the requests. Nil: the system has none.
	Failpoints func(c clusters.Cluster, node string) string
	// Maintain runs a node's own maintenance, such as compaction or defragmentation, and returns when it has
	// finished. Clients must not notice it.
	Maintain func(ctx context.Context, c clusters.Cluster, node string) error
	// Maintenance replaces Maintain for a system with several such actions. It has them by name.
	Maintenance map[string]func(ctx context.Context, c clusters.Cluster, node string) error
	// Faults are the system's own faults, by name, for the fault custom.
	Faults map[string]Fault

	// Restore and Rebuild are what operators do in an emergency. Both need a [clusters.Process].Data, a single Raft
	// group, and a status or State, by which a node is known to have every write.
	Restore *Restore
	Rebuild *Rebuild
}

// Output is what a system adds to the record of a run.
type Output struct {
	// Artifacts returns the files of a node to collect after the run, such as traces: names below the host's
	// directory, and the name of each copy below nodes/<node>/ in the run directory. A protocol trace
	// is named trace.jsonl, trace.jsonl.gz or trace.jsonl.zst.
	Artifacts func(node string) map[string]string
	// Messages is the file with the record of a node's messages, below the host's directory: see package
	// [github.com/capsize-raft/capsize/internal/histories/messages].
	Messages string
	// Version runs the program on this machine and returns its output, which begins with the version.
	Version func(ctx context.Context) (string, error)
	// Notes returns what the user should know about the behaviour of the nodes. It is called at the end of a run.
	Notes func() []string
	// Mistake returns what has turned out to be wrong with the description of the system, such as a template that fails.
	// It is called at the end of a run, which is then unknown and has no violation, and for a process without arguments.
	Mistake func() error
}

// RunCommand runs a command on a node's host, in the directory and with the environment of its process, and returns the
// standard output. If the command fails, the error ends with what it has printed.
type RunCommand func(ctx context.Context, node string, argv []string) (string, error)

// StatusCommand is a command that runs on a node's host and prints the node's status.
type StatusCommand struct {
	// Line is the command line. It runs in the directory of the node's process.
	Line func(c clusters.Cluster, node string) []string
	// Parse reads the output of a command that succeeded.
	Parse func(node, output string) (histories.Status, error)
	// Ask, if it is set, runs the command instead of the caller, because other steps must precede it.
	Ask func(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error)
}

// CapabilitiesOf returns the capabilities of a system, which are empty if it is not [Capable].
func CapabilitiesOf(system System) Capabilities {
	if capable, ok := system.(Capable); ok {
		return capable.Capabilities()
	}
	return Capabilities{}
}

// ReportsLeader reports whether the nodes report the leader.
func (c Capabilities) ReportsLeader() bool {
	return c.Status != nil || c.StatusCommand != nil || c.ClientStatus
}

// CapableClient is implemented by clients with capabilities beyond the methods of [KV].
type CapableClient interface {
	Capabilities() ClientCapabilities
}

// ClientCapabilities are what a client can do besides its operations. Each field is optional.
type ClientCapabilities struct {
	// Attempts returns how many times the last operation was sent, for clients that retry.
	Attempts func() int
	// AnsweredBy returns the node that has answered the last operation, for clients that retry on other nodes or
	// follow redirects. It returns "" if no node has answered, or if the client does not know which one has.
	AnsweredBy func() string
	// Stay makes a client that retries on other nodes use only its own node from now on. The final reads need
	// it, to check that each node answers.
	Stay func()
	// Rewind makes the next write a retry of the last one, for clients whose sessions apply a write once.
	Rewind func()
	// Continue is called when a process changes nodes, with the client that it used last. The client takes over what
	// belongs to the process rather than to a connection, such as its session and the tokens of its locks.
	Continue func(previous KV)
	// Status asks the client's node for its role, if [Capabilities].ClientStatus is set.
	Status func(ctx context.Context) (histories.Status, error)
	// Probe makes one request of each kind that the workload needs, and returns nil if all were answered.
	// [errors.ErrUnsupported] means that the system does not support one of them. Without Probe a node is
	// ready once it has answered a put and a get.
	Probe func(ctx context.Context) error
	// Documented reports whether the system's documentation lists an error with this text. Any other error
	// makes the verdict of the run unknown, except lost connections and time-outs. Documented is also called on
	// clients without a connection.
	Documented func(text string) bool
}

// ClientCapabilitiesOf returns the capabilities of a client, which are empty if it is not a [CapableClient].
func ClientCapabilitiesOf(client KV) ClientCapabilities {
	if capable, ok := client.(CapableClient); ok {
		return capable.Capabilities()
	}
	return ClientCapabilities{}
}

// Fault injects one of a system's own faults on a node, and returns the function that heals it. That function can be
// called repeatedly. It is returned also with an error, unless the fault has certainly had no effect.
//
// As soon as it can, the fault passes to deposit the actions that heal it. The node's host performs them if it loses
// the checker.
type Fault func(
	ctx context.Context, c clusters.Cluster, node string, deposit func([]clusters.Action) error,
) (heal func(context.Context) error, err error)
