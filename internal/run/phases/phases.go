// Package phases is the core of every kind of run: real processes, and whole programs and libraries in virtual time.
//
// The caller first starts the nodes with the run's Starter. [Run.Test] then runs the clients under faults, heals the
// faults, and goes through the ordered list of checks in checks.go. Each check is a package below internal/run/checks.
// A run only records, and the checkers judge its history later.
//
// The kinds of run differ in their [Cluster]. What the checks demand depends only on the capabilities of the system's
// adapter, and never on the kind of run.
package phases

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/checks"
	"github.com/capsize-raft/capsize/internal/run/checks/finalreads"
	"github.com/capsize-raft/capsize/internal/run/checks/followers"
	"github.com/capsize-raft/capsize/internal/run/checks/lostchanges"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/checks/replicas"
	"github.com/capsize-raft/capsize/internal/run/checks/statuses"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/traffic"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Cluster is where the nodes run and the faults happen.
type Cluster interface {
	probe.Cluster
	// Begin is called once, before the clients start. It begins the history, unless the start of the nodes has done so.
	Begin(ctx context.Context) error
	// Inject begins to inject the faults of the schedule. The clients work until their time is over or working ends, and
	// stop is called after them. If that returns [ErrNotHealed], the run ends at once.
	Inject(ctx context.Context) (working context.Context, stop func() error)
	// Observe passes on an event that a step of the schedule may wait for. It does not block.
	Observe(schedule.Event)
	// Script returns the script of the schedule, or nil if it has none.
	Script() *schedule.Script
	// Perform adds a step to the nemesis while it injects, and returns a function that ends the step. It calls listen
	// with each event of the step.
	Perform(step schedule.Step, listen func(histories.Event)) (end func())
	// Heal undoes all faults, and reports whether none is left. After an error no check follows.
	Heal(ctx context.Context) (healed bool, err error)
}

// ErrNotHealed means that the nemesis did not return.
var ErrNotHealed = errors.New("the nemesis did not heal its faults in time")

// BrokenLimit is how long a final read or a restart may take in a [probe.Broken] cluster.
const BrokenLimit = time.Second

// Run connects the parts of one run. It has a field for a check only if that check also acts before the faults are
// healed. The nemesis and the code that runs the nodes use the exported parts.
type Run struct {
	Env       *probe.Env
	Starter   *launch.Starter
	KnownLogs *launch.KnownReader

	FirstStart *checks.FirstStart
	Members    *members.Check
	Emergency  *checks.Emergency

	cluster Cluster
	clients *traffic.Clients
	// scriptKeys finds the keys of a script in the files of the nodes. It is nil in other runs.
	scriptKeys *follow.Collector
	// snapshotLog collects log lines for a script that waits for snapshots.
	snapshotLog moves.SnapshotLog

	followers  *followers.Check
	groups     *checks.Groups
	preload    checks.Preload
	replicas   *replicas.Check
	recreate   *checks.Recreate
	statuses   *statuses.Check
	unasked    statuses.Unasked
	finalReads *finalreads.Check
	oldKeys    *checks.OldKeys
	writes     *checks.Writes
	changes    *lostchanges.Check
}

// New returns a run on a cluster. Its methods are for one goroutine, unless their comments say otherwise.
func New(config probe.Config, cluster Cluster) *Run {
	config.Cluster = cluster
	env := probe.NewEnv(config)
	r := &Run{Env: env, cluster: cluster, KnownLogs: launch.NewKnownReader(env), Members: members.New(env)}
	r.followers = &followers.Check{Env: env, Members: r.Members}
	r.Starter = launch.New(r.followers)
	r.FirstStart = &checks.FirstStart{Env: env, Starter: r.Starter}
	r.Emergency = &checks.Emergency{Env: env, Members: r.Members, Starter: r.Starter}
	r.groups = &checks.Groups{Env: env}
	r.preload = checks.Preload{Env: env, Answers: r.followers}
	r.replicas = &replicas.Check{Env: env, Members: r.Members}
	r.recreate = &checks.Recreate{Operator: r.replicas.Operator}
	r.statuses = &statuses.Check{Env: env, Members: r.Members, Perform: cluster.Perform}
	r.unasked = statuses.Unasked{Env: env, Members: r.Members}
	r.finalReads = finalreads.New(env)
	r.oldKeys = &checks.OldKeys{Env: env, Reads: r.finalReads}
	r.writes = &checks.Writes{Env: env, Members: r.Members}
	r.changes = &lostchanges.Check{Env: env, Members: r.Members}
	r.clients = &traffic.Clients{
		Env: env, Notify: cluster.Observe, MustServeReads: r.followers.MustServeReads,
		Listeners: []func(histories.Operation){
			r.finalReads.Outdated.Observe, r.oldKeys.Keys.Observe, r.changes.Registers.Observe,
		},
	}
	env.Demands.ReviewMembers = r.unasked.ReviewAll
	return r
}

// Test performs all phases after the start. If ctx ends early, it still heals the faults and performs the final reads.
// If the cause of a known bug ends the test, no check follows those reads.
func (r *Run) Test(ctx context.Context) error {
	ctx, cancel := r.KnownLogs.UntilCause(ctx)
	defer cancel()
	defer r.KnownLogs.RecordMatches()
	if err := r.prepare(ctx); err != nil {
		return err
	}

	if env := r.Env; env.Hosts != nil {
		checks.WatchStops(env, env.Adapter.Process(env.Hosts, env.Nodes[0]).Stop.Within)
	}
	// The polls continue during the checks, which need to know the leader.
	r.statuses.Begin()
	stopPolling := r.startPolling(ctx)
	defer stopPolling()
	defer r.recordMistake()
	stopFollowing := r.followKeys(ctx)
	defer stopFollowing()

	working, stopInjecting := r.cluster.Inject(ctx)
	err := r.work(ctx, working)
	err = errors.Join(err, stopInjecting())
	r.statuses.End()
	if errors.Is(err, ErrNotHealed) {
		return err
	}
	return errors.Join(err, r.healAndCheck(ctx))
}

// prepare writes the data that later checks expect to find, begins the history, and records what the start has shown.
func (r *Run) prepare(ctx context.Context) error {
	env := r.Env
	env.Observer.Connect(r.cluster.Observe, env.Statuses.Ask != nil)
	if leader := r.followers.OnlyServer(); leader != "" {
		env.Observer.Inferred.Answered(leader, time.Now())
	}
	r.changes.Prepare(ctx)
	r.groups.Prepare(ctx)
	if err := r.preload.Write(ctx); err != nil {
		return rundir.WithKind(rundir.PreloadFailed, err)
	}
	if err := r.cluster.Begin(ctx); err != nil {
		return err
	}

	// If the start had faults, the history has begun with them, but the time of the clients begins only now.
	begin := r.FirstStart.HealedAt
	if r.FirstStart.FaultTime > 0 {
		begin = env.History.Elapsed()
		env.End += begin
	}
	env.Loop = r.clients.NewLoop(begin)
	env.Activity = announce.MeterOf(ctx)
	env.Activity.Note()
	r.changes.RecordPairs()

	// The checkers must know which nodes count for a quorum.
	for _, node := range env.InitialLearners {
		env.Record(histories.Event{F: histories.Learner, Node: node})
	}
	if env.Traits.IsSelfManaged() {
		env.Record(histories.Event{F: evidence.MembersManaged})
	}
	return nil
}

// work runs the script of the schedule, or else the clients of the workload. It then collects the evidence that healing
// would destroy.
func (r *Run) work(ctx, working context.Context) error {
	if len(r.Env.Questions) > 0 {
		// The clients would fill the application before the control could count its changes.
		r.changes.Answer(ctx)
		return nil
	}
	run := r.clients.Run
	if r.cluster.Script() != nil {
		run = r.playScript
	}
	endLoadWatch := r.watchLoad()
	err := run(ctx, working)
	endLoadWatch()
	r.statuses.AwaitOpen(working)
	if r.Env.ServeWithin > 0 && r.clients.Silence() > r.Env.ServeWithin {
		r.unasked.ReviewAll(ctx)
	}
	return err
}

// watchLoad returns a function that records whether the machine has been overloaded since this call. The votes of a
// correct system may then arrive too late, term after term.
func (r *Run) watchLoad() (end func()) {
	if r.Env.WatchLoad == nil {
		return func() {}
	}
	since := r.Env.History.Elapsed()
	wasOverloaded := r.Env.WatchLoad()
	return func() {
		if wasOverloaded() {
			r.Env.Record(histories.Event{F: histories.Overloaded, Since: since})
		}
	}
}

// healAndCheck heals all faults, and goes through the list of checks.
func (r *Run) healAndCheck(ctx context.Context) error {
	env := r.Env
	healed, err := r.cluster.Heal(ctx)
	if err != nil {
		return err
	}
	if r.KnownLogs.HasEndedTest() {
		return r.readAfterKnownCause(ctx, healed)
	}
	if healed {
		env.Say("no fault is active; final reads on every node")
	} else {
		env.Say("final reads on every node")
	}
	env.Recovery = probe.Recovery{Healed: healed, Limit: env.RecoveryLimit}
	if r.cluster.Condition() == probe.Broken {
		env.Recovery.Limit = min(env.RecoveryLimit, BrokenLimit)
	}
	runInOrder(ctx, r.checks())
	return r.finalReads.Err
}

// knownCauseLimit is how long a node may leave the final reads unanswered after the cause of a known bug has ended the
// test. It is short, because the node that has met the cause may never answer.
const knownCauseLimit = 5 * time.Second

// readAfterKnownCause performs the final reads on the nodes that still answer, so that the known bug does not hide a
// write that another bug has lost before. The stopped node never catches up, so reads that may be stale are left out.
func (r *Run) readAfterKnownCause(ctx context.Context, healed bool) error {
	if !healed || !r.Env.ReadsAreLatest() {
		return nil
	}
	r.Env.Recovery = probe.Recovery{Healed: true, Limit: min(r.Env.RecoveryLimit, knownCauseLimit)}
	if r.finalReads.Run(ctx) {
		r.oldKeys.Run(ctx)
	}
	return r.finalReads.Err
}

// recordMistake records what the run has shown to be wrong with the description of the system.
func (r *Run) recordMistake() {
	if r.Env.Can.Mistake == nil {
		return
	}
	if err := r.Env.Can.Mistake(); err != nil {
		r.Env.Record(histories.Event{F: histories.Mistaken, Key: grounds.PartOf(err), Error: probe.ShortText(err)})
	}
}
