package phases

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// This file has what the faults restore and rebuild have in common. Both keep the data of one node, the source, and
// begin a new generation of the cluster with it.
//
// No acknowledged write may be lost, because the clients pause before the source is shown to have all that they have
// seen. An indeterminate write may still take effect after that and be lost, but no client has seen its effect.

// generations counts how often the cluster has been restored or rebuilt.
type generations struct {
	current      atomic.Uint64
	newRevisions atomic.Bool // the revisions may have started again
	firstStarts  sync.Map    // by node: the process that replaces the usual one, while it is being started
}

// Generation returns how often the cluster has been restored or rebuilt. It is safe for concurrent use.
func (r *Run) Generation() uint64 { return r.generations.current.Load() }

// FirstProcess returns the process with which a node must be started now instead of its usual one, if there is one. It
// is safe for concurrent use.
func (r *Run) FirstProcess(node string) (clusters.Process, bool) {
	stored, _ := r.generations.firstStarts.Load(node)
	process, replaced := stored.(clusters.Process)
	return process, replaced
}

// whyNoEmergency returns why a system lacks [schedule.Restores] or [schedule.Rebuilds]; "" if it has the ability.
func whyNoEmergency(ability string, can *systems.Capabilities) string {
	switch {
	case ability == schedule.Restores && can.Restore == nil:
		return "has no interface for backups" + keysInFile("`restore`", can)
	case ability == schedule.Restores && can.Restore.Unavailable != nil:
		return "cannot be restored here: " + can.Restore.Unavailable.Error()
	case ability == schedule.Rebuilds && can.Rebuild == nil:
		return "has no interface to recover from a lost quorum" + keysInFile("`rebuild`", can)
	case ability == schedule.Rebuilds && (can.Membership == nil || can.MemberLimits.NoRemoval):
		return "has no interface for membership changes, by which the lost nodes would join again"
	case !can.ReportsLeader() && can.State == nil:
		return "reports neither status nor state, so no node is known to have every write"
	case can.Groups > 1:
		return "has several Raft groups, so no node is known to have every write"
	}
	return ""
}

// emergency is one step of the fault restore or rebuild.
type emergency struct {
	run   *Run
	step  schedule.Planned
	nodes *membership.Operator
	how   procedure

	source  string // empty until the first node is killed
	ended   bool   // end has been called since
	failure error  // of the attempt to bring the cluster back, which is not repeated
}

// procedure is what differs between a restore and a rebuild.
type procedure interface {
	// saveSourceData saves the data of the source, and returns the nodes that are lost and the evidence.
	saveSourceData(ctx context.Context, source string) (lost []string, proof string, err error)
	// start starts the new generation while all nodes are down, and returns the nodes that run.
	start(ctx context.Context, source string) (started []string, err error)
	// complete is called when the clients have continued. It can be repeated.
	complete(ctx context.Context, source string) (proof []string, err error)
	// probes returns the keys of the demands that the new generation serves, and that it has the last write.
	probes() (serves, kept string)
}

// Emergencies returns the procedures of the faults restore and rebuild, by name. operatorOf gives the operator of a
// step. Their steps must run alone, as [schedule.EmergencyGroup] says.
func (r *Run) Emergencies(operatorOf func(step int) *membership.Operator) map[string]schedule.Procedure {
	const actions = 6 // besides one for each node
	limit := r.OpTimeout + time.Duration(actions+len(r.Nodes))*r.actionLimit() + 2*r.longestDemand(r.probeLimit())
	of := func(how func(*emergency) procedure) schedule.Procedure {
		var e *emergency
		return schedule.Procedure{
			Limit: limit,
			Inject: func(ctx context.Context, step schedule.Planned) ([]string, error) {
				e = &emergency{run: r, step: step, nodes: operatorOf(step.ID)}
				e.how = how(e)
				return e.begin(ctx)
			},
			Heal: func(ctx context.Context, _ schedule.Planned) ([]string, error) { return e.end(ctx) },
		}
	}
	return map[string]schedule.Procedure{
		"restore": of(func(e *emergency) procedure { return &restore{emergency: e} }),
		"rebuild": of(func(e *emergency) procedure { return rebuild{e} }),
	}
}

// actionGrace is added to the limit for a node to serve, to give the limit for one action of an operator.
const actionGrace = 10 * time.Second

func (r *Run) actionLimit() time.Duration { return r.ReadyLimit + max(actionGrace, r.Can.AdminTimeout) }

// act calls do within the limit for one action.
func (e *emergency) act(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := e.run.Clock.WithTimeout(ctx, e.run.actionLimit())
	defer cancel()
	return do(ctx)
}

// begin pauses the clients, secures the data of a node that has all their writes, and kills the nodes that are lost.
func (e *emergency) begin(ctx context.Context) (proof []string, err error) {
	r := e.run
	pausing, cancel := r.Clock.WithTimeout(ctx, r.OpTimeout+ReturnLimit)
	defer cancel()
	if !r.loop.Pause(pausing) {
		return nil, errors.New("a client does not return from its operation")
	}
	source, shown, err := e.chooseSource(ctx)
	if err != nil {
		return nil, err
	}
	lost, kept, err := e.how.saveSourceData(ctx, source)
	if err != nil {
		return nil, err
	}
	e.source = source
	return []string{"the clients pause", shown, kept}, e.onEach(ctx, lost, e.nodes.Kill)
}

// end brings the cluster back, and lets the clients continue. It can be called again after an error.
func (e *emergency) end(ctx context.Context) (proof []string, err error) {
	if e.source == "" {
		e.run.loop.Resume()
		return []string{"no node was killed, and the clients continue"}, nil
	}
	if !e.ended {
		e.ended = true
		e.failure = e.bringBack(ctx)
	}
	if e.failure != nil {
		return nil, e.failure
	}
	return e.how.complete(ctx, e.source)
}

// bringBack starts the next generation, and records whether it serves and has the last write.
func (e *emergency) bringBack(ctx context.Context) error {
	r := e.run
	since := r.History.Elapsed()
	err := e.endGeneration(ctx)
	var started []string
	if err == nil {
		started, err = e.how.start(ctx, e.source)
	}
	if err != nil { // the nodes may be empty through no fault of theirs, so no client may see them
		return errors.Join(err, e.onEach(ctx, r.Nodes, e.nodes.Kill))
	}
	defer r.loop.Resume()
	serves, kept := e.how.probes()
	err = r.demandAnyWrite(ctx, started, max(r.ReadyLimit, r.probeLimit()))
	if !r.recordProbe(histories.Event{Key: serves, Node: e.source, Since: since}, err) {
		err = fmt.Errorf("the cluster does not serve: %w", err)
		return &stall.Error{Pending: schedule.Without(r.Nodes, started), Err: err}
	}
	r.recordProbe(histories.Event{Key: kept, Node: e.source, Since: since}, e.demandMark(ctx, started))
	return nil
}

// endGeneration ends the processes that are left, and removes the data of all nodes that are lost.
func (e *emergency) endGeneration(ctx context.Context) error {
	r := e.run
	lost := r.Nodes
	if _, survives := e.how.(rebuild); survives {
		lost = schedule.Without(lost, []string{e.source})
		// A correct node need not have synced its commit index, and a rebuild may discard the entries after it.
		if err := e.nodes.Stop(ctx, e.source); err != nil {
			return err
		}
	}
	if err := e.onEach(ctx, lost, e.nodes.Discard); err != nil {
		return err
	}
	if r.Generation() == 0 && r.Can.Artifacts != nil {
		r.Note("the traces end at the first %s, after which terms and indexes may start again", e.step.Fault)
		if err := r.EndTraces(ctx); err != nil {
			return err
		}
	}
	r.generations.current.Add(1)
	r.requested.startAgain()
	if r.status.ask != nil {
		for _, node := range r.Nodes {
			r.Observer.Report(node, histories.Status{}) // or a leader of the old terms might outrank the next one
		}
	}
	return nil
}

// onEach calls do for several nodes at the same time, within the limit for one action.
func (e *emergency) onEach(ctx context.Context, nodes []string, do func(context.Context, string) error) error {
	return e.act(ctx, func(ctx context.Context) error { return clock.Each(ctx, e.run.Clock, nodes, do) })
}

// startAs starts a node once with another process than its usual one.
func (e *emergency) startAs(ctx context.Context, node string, process clusters.Process) error {
	e.run.generations.firstStarts.Store(node, process)
	defer e.run.generations.firstStarts.Delete(node)
	return e.nodes.Start(ctx, node)
}

// continueRevisions notes whether the next generation continues the revisions. If not, they are no longer recorded,
// since the checkers compare the revisions of the whole run.
func (e *emergency) continueRevisions(continues bool) {
	if !continues {
		e.run.generations.newRevisions.Store(true)
	}
}
