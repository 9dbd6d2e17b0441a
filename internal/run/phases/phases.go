// Package phases has the phases that every kind of run goes through: real runs, whole programs and libraries in virtual
// time, and the simulation of the reference node.
//
// [Run.Start] starts the nodes and waits until they serve. [Run.Test] then writes to every Raft group, runs the clients
// under faults, heals the faults, performs the final reads, compares the states and probes the healed cluster. It only
// records: the checkers judge the history later.
//
// The kinds of run differ in their [clock.Clock] and their [Cluster]. The system under test is an ordinary adapter,
// and what the phases do depends on its [systems.Capabilities], not on the kind of run.
package phases

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/nodes/traits"
	"github.com/capsize-raft/capsize/internal/run/activity"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/run/usedkeys"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// Run is a run that goes through its phases.
type Run struct {
	Config
	EarlyExits EarlyExits

	loop        *clientloop.Loop // of the clients; it has no threads before [Run.Test]
	marks       marks.Marks      // are the requests outside of the workload
	generations generations
	followers   followers
	outdated    outdatedReads
	used        usedkeys.Keys
	oldKeys     oldKeys
	startErrors startErrors
	requested   requestedMembers
	status      statusSource
	watch       statusWatch
	starts      startup.Meter // of the client programs for which a request waits
	reached     sync.Map      // the nodes to which a request could be sent while they started
	hasUpdates  atomic.Bool   // an operation of the workload was an update
	hasServed   atomic.Bool   // an update that began after the first fault has succeeded
	lastUpdate  atomic.Int64  // the time of the history at which the last one has
	counts      struct{ ok, fail, refused, info atomic.Int64 }

	hasUnmetDemand atomic.Bool // a probe has failed

	initialLearners []string // the nodes that did not become voters during the start

	firstStart   firstStart
	knownLogs    knownLogs
	memberLists  memberLists
	replicaSets  sync.Map // has a *replicaSet for each Raft group that a step has changed
	scratch      scratchGroup
	interception atomic.Pointer[interception] // nil unless a script waits for a request

	keys     *follow.Collector // nil unless the keys of a script are followed
	activity *activity.Meter   // nil unless the caller has one
}

// Config is what a run consists of.
type Config struct {
	Plan
	System
	Hooks
	Clock    clock.Clock
	History  History
	Observer *Observer
	Cluster  Cluster
	// Interruption limits the phases of a run whose context ends early. Nil: each phase has its whole deadline.
	Interruption *Interruption
	// IsChangedAside reports whether a fault has changed the membership of a node without [Members]. It may be nil.
	IsChangedAside func(node string) bool
}

// Plan has the values of a run. It is plain data, so that it can be sent to another process.
type Plan struct {
	rundir.Promises
	Traits traits.Declared
	// OwnNodes is true if the nodes are Capsize's own, so that the meaning of their indexes is known.
	OwnNodes bool
	// IgnoreIndexes removes the last index and the commit index from every status.
	IgnoreIndexes bool

	Nodes   []string
	Clients int
	// ExtraClients adds those of [load.ExtraClients]. The workload must be a register workload.
	ExtraClients bool
	Preload      Preload
	// End is the time of the history at which the clients end at the latest.
	End time.Duration
	// Extension is how long they continue after End while no update has succeeded since the first fault.
	Extension time.Duration
	// Disturbed is true if the cluster has faults, so that it must show afterwards that it accepts writes.
	Disturbed bool

	OpTimeout       time.Duration
	MinFinalTimeout time.Duration // the timeout of a final read, if OpTimeout is shorter
	Backoff         clientloop.Backoff

	ReadyLimit    time.Duration // for the nodes to serve, and for each Raft group to accept its first write
	RecoveryLimit time.Duration // for the final reads, and for the states to agree
	// Convergence is the time after which the final reads are repeated; 0: they are not.
	Convergence time.Duration
	// AnswerTimeout is the first timeout of a request outside of the workload; 0: a second. It doubles when it expires.
	AnswerTimeout time.Duration
	// ClientsWait is how long the clients wait for the first writes to the Raft groups; 0: until all have ended.
	ClientsWait time.Duration
	// GroupWriters is the number of Raft groups that are asked at the same time; 0: 16.
	GroupWriters int
	// ProbeEachNode repeats the write after healing while each node in turn leads or is stopped.
	ProbeEachNode bool
	// ProbeFaults are the faults with which the healed cluster is searched for latent damage: see
	// [faultspec.ProbeFaults]. ProbeSeed determines their order and their nodes, and the sample of old keys.
	ProbeFaults []string
	ProbeSeed   uint64
	// Failovers are like ProbeFaults, for the comparison of the answers of an application.
	Failovers []string
	// MembersMayDiffer is true if the nemesis changes the members in another way than through [Run.Members].
	MembersMayDiffer bool

	NodeEnv               []string // of every process, as NAME=VALUE
	LogPattern, LogIgnore string   // of the checker of logs
	// Known are the findings that are no violations. A process that exits with one is started again.
	Known known.List
}

// System is the system under test, and what its clients do.
type System struct {
	Adapter systems.System
	Can     systems.Capabilities
	Hosts   clusters.Cluster // is passed to the functions of the adapter
	Groups  Groups

	Workload  workloads.Workload
	Generator workloads.Generator // of the workload, at its pace
	// Client opens the clients of the workload. Nil: they use those of the adapter.
	Client clientloop.Open
	// ProbeRepeatsUpdate is true if the probe of the adapter's clients repeats an update of the workload. The history
	// does not have that update, so all keys are read before it.
	ProbeRepeatsUpdate bool
}

// Hooks are what only some kinds of run have. Each is optional.
type Hooks struct {
	// Say prints a line of progress, and Note a remark that the report has too.
	Say, Note func(format string, args ...any)
	// Output runs a command on the host of a node, and returns what it has printed.
	Output func(ctx context.Context, node string, argv []string) (string, error)
	// ReadFile and WriteFile access a file below the directory of a node's host.
	ReadFile  func(ctx context.Context, node, name string) ([]byte, error)
	WriteFile func(ctx context.Context, node, name string, content []byte) error
	// EndTraces keeps the traces as they are while all nodes are down, so that the checkers get nothing later.
	EndTraces func(ctx context.Context) error
	// AwaitRelease waits while a fault holds the requests to a node.
	AwaitRelease func(ctx context.Context, node string)
	// AfterServing is called when a node that has started serves requests.
	AfterServing func(ctx context.Context, node string)
	// AfterFinalReads is called with the time that the final reads took, and whether that was their limit.
	AfterFinalReads func(took time.Duration, timedOut bool)
	// AfterUnmetDemand is called when a probe has failed, while the nodes are still as it has left them.
	AfterUnmetDemand func()
	// Upgrade lets a node start in the new release from now on.
	Upgrade func(node string)
}

// Cluster is where the nodes run and the faults happen.
type Cluster interface {
	// Begin is called once, before the clients start. It begins the history, unless that has begun with the nodes.
	Begin(ctx context.Context) error
	// Inject injects the faults of the schedule while it calls work, which runs the clients until their time is over or
	// its context ends. After [ErrNotHealed] no further phase follows.
	Inject(ctx context.Context, work func(context.Context) error) error
	// Observe passes on an event that a step of the schedule may wait for. It does not block.
	Observe(schedule.Event)
	// Heal undoes all faults, and reports whether none is left. After an error no further phase follows.
	Heal(ctx context.Context) (healed bool, err error)
	// SetPaused, SetKilled and SetCuts inject and heal the faults of the probes, which the history does not have. SetCuts
	// cuts exactly these pairs. None waits until a node serves.
	SetPaused(ctx context.Context, node string, paused bool) error
	SetKilled(ctx context.Context, node string, killed bool) error
	SetCuts(ctx context.Context, pairs []faultspec.Pair) error
	// IsLost reports whether the harness has lost a node, so that nothing can be demanded of it.
	IsLost(node string) bool
	// Condition returns what is already known of the verdict.
	Condition() Condition
}

// ErrNotHealed means that the nemesis did not return.
var ErrNotHealed = errors.New("the nemesis did not heal its faults in time")

// Condition is what is known of the verdict while a run is active.
type Condition int

const (
	// Open means that nothing is known.
	Open Condition = iota
	// Violated means that a violation has stopped the clients, so probes would add nothing.
	Violated
	// Broken means that a node has also died, so the others may never serve again.
	Broken
)

// BrokenLimit is how long the final reads, or a restart, may take in a [Broken] cluster.
const BrokenLimit = time.Second

// New returns a run. Its methods are for one goroutine, unless their comments say otherwise.
func New(c Config) *Run {
	c.AnswerTimeout = cmp.Or(c.AnswerTimeout, time.Second)
	c.GroupWriters = cmp.Or(c.GroupWriters, 16)
	ignore := func(string, ...any) {}
	if c.Say == nil {
		c.Say = ignore
	}
	if c.Note == nil {
		c.Note = ignore
	}
	if c.Interruption == nil {
		c.Interruption = &Interruption{Clock: c.Clock}
	}
	r := &Run{Config: c, loop: new(clientloop.Loop), marks: marks.Of(c.Can)}
	r.knownLogs.byNode = make(map[string]*knownLog)
	r.status = r.newStatusSource()
	r.requested.isSelfManaged = c.Traits.IsSelfManaged()
	return r
}

// Test performs all phases after the start. If ctx ends early, it still heals the faults and performs the final reads.
// After the cause of a known bug it only heals them.
func (r *Run) Test(ctx context.Context) error {
	ctx, cancel := r.untilKnownCause(ctx)
	defer cancel()
	defer r.recordKnownLogs()
	r.connectObserver()
	groups := r.writeToGroups(ctx)
	if err := r.preload(ctx); err != nil {
		return rundir.WithKind(rundir.PreloadFailed, err)
	}
	if err := r.Cluster.Begin(ctx); err != nil {
		return err
	}
	r.postponeEnd()
	r.activity = activity.Of(ctx)
	r.activity.Note()
	r.recordLearners()
	r.recordManagement()
	r.watchStatuses()
	stopObserving := r.observe(ctx) // the observer also records the recovery
	defer stopObserving()
	defer r.recordMistake()
	loop := r.newLoop()
	r.loop = loop
	stopFollowing := r.followKeys(ctx, loop)
	defer stopFollowing()
	err := r.Cluster.Inject(ctx, func(working context.Context) error {
		defer r.reviewSilence(ctx)
		defer r.awaitSuspicion(working)
		return r.work(ctx, working, loop)
	})
	r.endWatch()
	if errors.Is(err, ErrNotHealed) {
		return err
	}
	recoverErr := r.recover(ctx, loop, groups)
	return errors.Join(err, recoverErr)
}

// recover heals all faults, and records whether the cluster has recovered from them.
func (r *Run) recover(ctx context.Context, loop *clientloop.Loop, groups *groupProber) error {
	healed, err := r.Cluster.Heal(ctx)
	if err != nil || r.HasEndedAtKnownCause() {
		return err
	}
	if healed {
		r.Say("all faults healed; final reads on every node")
	} else {
		r.Say("final reads on every node")
	}
	limit := r.RecoveryLimit
	if r.Cluster.Condition() == Broken {
		limit = min(limit, BrokenLimit)
	}
	if healed {
		r.restoreGroups(ctx)
	}
	r.reviewFollowers(ctx, limit/2)
	reads, err := r.readFinal(ctx, loop, limit)
	if reads == answered && err == nil && r.Convergence == 0 {
		reads, err = r.rereadOutdated(ctx, loop, loop.FinalReads(), limit)
	}
	if reads == abandoned {
		r.Note("the final reads were canceled: some clients did not return")
	}
	if reads == abandoned || err != nil {
		return err
	}
	if r.mayProbe(ctx) { // before the states, because the followers of an idle group may lag until it is written to
		groups.demandWrites(ctx)
		r.demandScratch(ctx)
		r.demandPreload(ctx, r.mustServeReads)
		r.demandLeaders(ctx)
	}
	if reads == timedOut || r.Cluster.Condition() != Open { // the verdict does not depend on a node that lags
		limit = min(limit, stateTimeout)
	}
	returned, lags := r.compareStates(ctx, limit)
	if !returned {
		r.Note("the comparison of the states was canceled: some requests did not return")
		return nil
	}
	if r.ProbeRepeatsUpdate {
		r.coverOldKeys(ctx)
	}
	r.recordWatch(ctx, healed)
	if r.ComparesAnswers() && healed && reads == answered && r.mayProbe(ctx) && !r.compareAnswers(ctx) {
		return nil
	}
	if r.mayProbe(ctx) {
		r.probe(ctx, healed, reads == answered, lags)
	}
	r.revisitKeys(ctx, healed)
	r.demandPreloadAgain(ctx)
	return nil
}

// mayProbe reports whether a demand that is not met would be new evidence against the system.
func (r *Run) mayProbe(ctx context.Context) bool {
	return ctx.Err() == nil && r.Cluster.Condition() == Open && !slices.ContainsFunc(r.Nodes, r.Cluster.IsLost)
}

// shortText returns the text of a client's error within the limit of the history, and without secrets.
func shortText(err error) string { return answers.Shorten(secrets.Hide(err.Error())) }

// AdapterOf returns the adapter of a system whose nodes are part of the simulation, and so have no files or processes.
func AdapterOf(open func(node string) systems.KV) systems.System { return clientsOnly(open) }

type clientsOnly func(node string) systems.KV

func (clientsOnly) Name() string                                      { return "" }
func (clientsOnly) Ports() []clusters.Port                            { return nil }
func (clientsOnly) Files(context.Context) ([]clusters.File, error)    { return nil, nil }
func (clientsOnly) Process(clusters.Cluster, string) clusters.Process { return clusters.Process{} }

func (open clientsOnly) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return open(node), nil
}

// WriteSize estimates the largest number of bytes that a node appends between two fsyncs: a record for each client.
func WriteSize(clients int, valueSize int64) int64 { return 4<<10 + int64(clients)*(512+2*valueSize) }
