package probe

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nemesis/maintenance"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Config holds the plan, the system under test and the surroundings of one run.
type Config struct {
	Plan
	System
	Hooks
	Clock    clock.Clock
	History  observer.History
	Observer *observer.Observer
	Cluster  Cluster
	// Interruption shortens the phases of a run whose context ends early. If it is nil, each phase has its whole deadline.
	Interruption *Interruption
}

// Plan holds the options of a run, and what follows from them and from its system. It is plain data, so that it can be
// sent to another process.
//
// The fields Nodes, Preload and Known and those of the promises hide the options with the same names, of which they are
// the resolved form. ExtraClients is true only if the workload can have such clients. ReadyLimit also applies to the
// first write to a Raft group, and RecoveryLimit to a node whose final reads make no progress.
type Plan struct {
	plans.Plan
	rundir.Promises
	Nodes   []string
	Preload Preload
	// Known lists the findings that do not count as violations. A process that exits with one is started again.
	Known known.List

	Traits declared.Traits
	// OwnNodes is true if the nodes are Capsize's own, so that the meaning of their indexes is known.
	OwnNodes bool

	// End is the time of the history at which the clients stop.
	End time.Duration
	// Extension is how long the clients may continue after End while no update has succeeded since the latest fault.
	Extension time.Duration
	// Disturbed is true if the run has faults, so that the cluster must show afterwards that it accepts writes.
	Disturbed bool

	// MinFinalTimeout replaces OpTimeout for the final reads if it is longer.
	MinFinalTimeout time.Duration
	Backoff         clientloop.Backoff
	// Convergence is the time after which the final reads are repeated. If it is 0, they are not repeated.
	Convergence time.Duration
	// AnswerTimeout is the first timeout of a request that a check sends. It doubles whenever it expires. The default is
	// a second.
	AnswerTimeout time.Duration
	// ClientsWait is how long the clients wait for the first writes to the Raft groups. By default they wait for all.
	ClientsWait time.Duration
	// GroupWriters is the number of Raft groups that are asked at the same time. The default is 16.
	GroupWriters int

	// Failovers are the faults across which the answers of an application are compared.
	Failovers []string
	// Questions makes the run a control. It then answers the questions of these observations instead of testing.
	Questions []aside.Observation
	// MembersMayDiffer is true if the nemesis changes the members without telling the check of the members.
	MembersMayDiffer bool
}

// Preload describes the data that is written before a test begins.
type Preload struct {
	Keys int64
	// ValueSize is the size of each value in bytes. If it is 0, the values are plain integers.
	ValueSize int
	// Limit is how long all writes together may take.
	Limit time.Duration
}

// DemandLimit returns the time that a healed cluster has for each demand.
func (p *Plan) DemandLimit() time.Duration { return max(p.RecoveryLimit, p.ServeWithin) }

// NodesFrom returns all nodes, beginning with the one at a position, so that callers can spread their requests.
func (p *Plan) NodesFrom(position int) []string {
	first := position % len(p.Nodes)
	return slices.Concat(p.Nodes[first:], p.Nodes[:first])
}

// NeverLeading returns the number of nodes that never campaign. A quorum that needs one of them may not serve.
func (p *Plan) NeverLeading() int { return len(p.Nodes) - len(p.Traits.MayLead(p.Nodes)) }

// HasAllCopies reports whether every node holds a copy of the data.
func (p *Plan) HasAllCopies() bool { return p.Copies == 0 || p.Copies >= len(p.Nodes) }

// AnyMajorityServes reports whether the system promises that every majority of its nodes serves.
func (p *Plan) AnyMajorityServes() bool {
	return p.HasAllCopies() && p.ServeWithin > 0 && p.NeverLeading() == 0
}

// System describes the system under test, and what its clients do.
type System struct {
	Adapter systems.System
	Can     systems.Capabilities
	// Hosts is passed to the functions of the adapter. It is nil if the nodes are part of the simulation.
	Hosts  clusters.Cluster
	Groups Groups

	Workload workloads.Workload
	// Generator produces the operations of the workload at the planned rate.
	Generator workloads.Generator
	// Client opens the clients of the workload. If it is nil, the adapter opens them.
	Client clientloop.Open
	// ProbeRepeatsUpdate is true if the adapter's clients can write for a check only by repeating an update of the
	// workload. The history does not have that update, so all keys must be read before it.
	ProbeRepeatsUpdate bool
}

// CanDemote reports whether the system can turn a voter into a learner.
func (s *System) CanDemote() bool {
	hasRequest := s.Can.Demotes || !s.Can.SingleChanges
	return s.Can.Membership != nil && hasRequest && !s.Can.MemberLimits.NoDemotion
}

// Maintenance returns the actions of the fault maintain.
func (s *System) Maintenance() maintenance.Actions {
	actions := make(maintenance.Actions)
	for name, action := range s.Can.Maintenance {
		actions[name] = func(ctx context.Context, node string) error { return action(ctx, s.Hosts, node) }
	}
	if len(actions) == 0 && s.Can.Maintain != nil {
		actions[""] = func(ctx context.Context, node string) error { return s.Can.Maintain(ctx, s.Hosts, node) }
	}
	return actions
}

// isAmbiguous reports whether a name stands for the Raft group that is deleted and created again, without saying which
// incarnation it means. The terms and states of different incarnations cannot be compared, so they are not recorded.
func (s *System) isAmbiguous(group string) bool {
	return group != "" && group == s.Can.GroupChanges.Scratch
}

// Groups describes the Raft groups of a system. The zero value is a single group.
type Groups struct {
	Count int
	// Main is the group at which a step of the schedule aims unless it names another.
	Main string
	// Of returns the group of an operation. It is nil if that is unknown.
	Of func(workloads.Op) string
	// Keys holds one key of each group that stores keys. No workload uses them.
	Keys map[string]string
	// OfKey returns the group that holds a key. It is nil if that is unknown.
	OfKey func(key string) string
}

// GroupsOf returns the groups of a system. placed is nil if it is unknown which group holds a key.
func GroupsOf(groups systems.Groups, placed *load.Placement) Groups {
	if placed == nil {
		return Groups{Count: len(groups.Names)}
	}
	return Groups{Count: len(groups.Names), Main: placed.Main, Of: placed.GroupOf, Keys: placed.Keys, OfKey: groups.Of}
}

// Hooks are the functions that only some kinds of run provide. Each of them may be nil.
type Hooks struct {
	// Say prints a line of progress, and Note prints a remark that also appears in the report.
	Say, Note func(format string, args ...any)
	// Output runs a command on the host of a node, and returns what it has printed.
	Output func(ctx context.Context, node string, argv []string) (string, error)
	// ReadFile and WriteFile access a file below the directory of a node's host.
	ReadFile  func(ctx context.Context, node, name string) ([]byte, error)
	WriteFile func(ctx context.Context, node, name string, content []byte) error
	// EndTraces is called while all nodes are down. The checkers get no event that the nodes trace after it.
	EndTraces func(ctx context.Context) error
	// AwaitRelease waits while a fault holds the requests to a node.
	AwaitRelease func(ctx context.Context, node string)
	// AfterServing is called when a node that has started serves requests.
	AfterServing func(ctx context.Context, node string)
	// AfterFinalReads is called with the time that the final reads took, and with whether they ran out of time.
	AfterFinalReads func(took time.Duration, timedOut bool)
	// AfterUnmetDemand is called when a demand was not met, before anything else changes the nodes.
	AfterUnmetDemand func()
	// WatchLoad begins to measure the load of a real machine. The function that it returns ends the measurement.
	WatchLoad func() (end func() (wasOverloaded bool))
	// Upgrade lets a node start in the new release from now on.
	Upgrade func(node string)
	// HasUntrackedChange reports whether a fault has changed a node's membership without telling the check of the members.
	HasUntrackedChange func(node string) bool
}

// ActionLimit returns how long one action of an operator may take, including the restart of a node.
func (c *Config) ActionLimit() time.Duration {
	return c.ReadyLimit + max(ActionGrace, c.Can.AdminTimeout)
}

// MayManageMembers reports whether the system may change its members by itself, although it does not declare that.
// Nodes without hosts never do.
func (c *Config) MayManageMembers() bool { return c.Traits.ManagesMembers == nil && c.Hosts != nil }

// NeedsMajority reports whether a commit is known to need a majority of the voters.
func (c *Config) NeedsMajority() bool {
	if c.OtherQuorums() != "" {
		return false
	}
	return c.AnyMajorityServes() || c.Traits.IsSelfManaged() && c.NeverLeading() == 0
}

// OtherQuorums returns the reason why a commit may not need a majority of the nodes, or "" if there is none.
func (c *Config) OtherQuorums() string {
	switch {
	case c.Traits.FlexibleQuorums:
		return "the system declares `flexible-quorums`"
	case c.Consistency == consistency.Eventual:
		return "the system promises only eventual consistency"
	case c.Traits.IsSelfManaged() && c.Can.Membership == nil:
		return "the system manages its members, and its file has no `members.list`"
	case !c.Traits.IsSelfManaged() && !c.HasAllCopies():
		return "not every node has a vote"
	}
	return ""
}
