package checks

// This file has the faults restore and rebuild, which keep the data of only one node, the source, and begin a
// new generation of the cluster with it. It demands that the new generation serves, and that it has the last write.
//
// That catches a backup that misses recent entries, and a recovery after which no leader is elected. The procedure
// itself must not lose a write for which the system would be blamed. So the clients pause first, and the source is
// shown to have everything that they have seen. A write with an unknown result may still take effect after that and be
// lost, but no client has seen its effect.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

var (
	rebuildServes = demands.Demand{
		Key: histories.RebuildServes, Checker: demands.Emergencies, Class: demands.Liveness,
		Met:     "the cluster served after each rebuild from NODE",
		Unmet:   "the cluster did not serve after its rebuild from NODE",
		Excuses: demands.DuringFaults | demands.NeedsEveryNode,
	}
	rebuildKept = demands.Demand{
		Key: histories.RebuildKept, Checker: demands.Emergencies, Class: demands.Safety,
		Met:   "each rebuild kept the last write",
		Unmet: "the rebuild from NODE lost a write",
	}
)

// Emergency performs the faults.
type Emergency struct {
	*probe.Env
	Members *members.Check
	Starter *launch.Starter
	// firstStarts holds the process that replaces a node's usual one, while that node is being started.
	firstStarts sync.Map
}

// FirstProcess returns the process with which a node must be started now instead of its usual one, if there is one. It
// is safe for concurrent use.
func (c *Emergency) FirstProcess(node string) (clusters.Process, bool) {
	stored, _ := c.firstStarts.Load(node)
	process, replaced := stored.(clusters.Process)
	return process, replaced
}

// Procedures returns the procedures of the faults restore and rebuild, by name. The function operatorOf returns the
// operator of a step. These steps must run alone, as [schedule.EmergencyGroup] says.
func (c *Emergency) Procedures(operatorOf func(step int) *membership.Operator) map[string]schedule.Procedure {
	// A step takes this many actions, and one more for each node.
	const actions = 6
	forDemands := 2 * c.Timeouts.LongestDemand(c.DemandLimit())
	limit := c.OpTimeout + time.Duration(actions+len(c.Nodes))*c.ActionLimit() + forDemands
	of := func(how func(*emergency) procedure) schedule.Procedure {
		var e *emergency
		return schedule.Procedure{
			Limit: limit,
			Inject: func(ctx context.Context, step schedule.Planned) ([]string, error) {
				e = &emergency{Emergency: c, planned: step, nodes: operatorOf(step.ID)}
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

// emergency is one step of the fault restore or rebuild.
type emergency struct {
	*Emergency
	planned schedule.Planned
	nodes   *membership.Operator
	how     procedure

	// source is empty until the first node is killed.
	source string
	// ended is true once the attempt to bring the cluster back was made. It is not repeated, so failure keeps its error.
	ended   bool
	failure error
}

// procedure is what differs between a restore and a rebuild.
type procedure interface {
	// saveSourceData saves the data of the source, and returns the nodes that are lost and the evidence.
	saveSourceData(ctx context.Context, source string) (lost []string, proof string, err error)
	// start starts the new generation while all nodes are down, and returns the nodes that run.
	start(ctx context.Context, source string) (started []string, err error)
	// complete is called when the clients have continued. It can be repeated.
	complete(ctx context.Context, source string) (proof []string, err error)
	// probes returns the demands that the new generation serves, and that it has the last write.
	probes() (serves, kept demands.Demand)
}

// act calls do within the limit for one action.
func (e *emergency) act(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, e.ActionLimit())
	defer cancel()
	return do(ctx)
}

// begin pauses the clients, secures the data of a node that has all their writes, and kills the nodes that are lost.
func (e *emergency) begin(ctx context.Context) (proof []string, err error) {
	pausing, cancel := context.WithTimeout(ctx, e.OpTimeout+probe.ReturnLimit)
	defer cancel()
	if !e.Loop.Pause(pausing) {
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
		e.Loop.Resume()
		return []string{"no node was killed, and the clients continue"}, nil
	}
	if !e.ended {
		e.ended = true
		e.failure = e.startGeneration(ctx)
	}
	if e.failure != nil {
		return nil, e.failure
	}
	return e.how.complete(ctx, e.source)
}

// startGeneration starts the next generation, and records whether it serves and has the last write.
func (e *emergency) startGeneration(ctx context.Context) error {
	since := e.History.Elapsed()
	err := e.endGeneration(ctx)
	var started []string
	if err == nil {
		started, err = e.how.start(ctx, e.source)
	}
	// The nodes may now be empty through no fault of the system, so no client may see them.
	if err != nil {
		return errors.Join(err, e.onEach(ctx, e.Nodes, e.nodes.Kill))
	}
	defer e.Loop.Resume()
	serves, kept := e.how.probes()
	err = e.Requests.DemandWrite(ctx, started, max(e.ReadyLimit, e.DemandLimit()))
	if !e.Demands.Record(serves, probe.Subject{Node: e.source, Since: since}, err) {
		err = fmt.Errorf("the cluster does not serve: %w", err)
		return &faultspec.StallError{Pending: schedule.Without(e.Nodes, started), Err: err}
	}
	e.Demands.Record(kept, probe.Subject{Node: e.source, Since: since}, e.demandMark(ctx, started))
	return nil
}

// endGeneration ends the processes that are left, and removes the data of all nodes that are lost.
func (e *emergency) endGeneration(ctx context.Context) error {
	lost := e.Nodes
	if _, survives := e.how.(rebuild); survives {
		lost = probe.Except(lost, e.source)
		// A correct node need not have synced its commit index, and a rebuild may discard the entries after it.
		if err := e.nodes.Stop(ctx, e.source); err != nil {
			return err
		}
	}
	if err := e.onEach(ctx, lost, e.nodes.Discard); err != nil {
		return err
	}
	if e.Generation.Load() == 0 && e.Can.Artifacts != nil {
		e.Note("the traces end at the first %s, after which terms and indexes may start again", e.planned.Fault)
		if err := e.EndTraces(ctx); err != nil {
			return err
		}
	}
	e.Generation.Add(1)
	e.Members.Requested.Reset()
	if e.Statuses.Ask != nil {
		for _, node := range e.Nodes {
			// Otherwise an old leader with a higher term could be mistaken for the leader of the new generation.
			e.Observer.Report(node, histories.Status{})
		}
	}
	return nil
}

// onEach calls do for several nodes at the same time, within the limit for one action.
func (e *emergency) onEach(ctx context.Context, nodes []string, do func(context.Context, string) error) error {
	return e.act(ctx, func(ctx context.Context) error { return clock.Each(ctx, e.Clock, nodes, do) })
}

// startAs starts a node once with a process that differs from its usual one.
func (e *emergency) startAs(ctx context.Context, node string, process clusters.Process) error {
	e.firstStarts.Store(node, process)
	defer e.firstStarts.Delete(node)
	return e.nodes.Start(ctx, node)
}

// rebuild is the [procedure] that makes the source the only member, and lets the other nodes join it.
type rebuild struct{ *emergency }

func (rebuild) probes() (serves, kept demands.Demand) { return rebuildServes, rebuildKept }

func (b rebuild) saveSourceData(_ context.Context, source string) (lost []string, proof string, err error) {
	return probe.Except(b.Nodes, source), "all other nodes were killed", nil
}

func (b rebuild) start(ctx context.Context, source string) (started []string, err error) {
	can := b.Can.Rebuild
	b.RevisionsRestarted.CompareAndSwap(false, !can.KeepsRevisions)
	b.nodes.Found(source)
	for _, node := range probe.Except(b.Nodes, source) {
		b.Members.Requested.Note(clusters.MemberChange{Op: clusters.RemoveMember, Node: node}, nil, false)
	}
	return []string{source}, b.act(ctx, func(ctx context.Context) error {
		if can.Prepare != nil {
			if err := can.Prepare(ctx, b.Hosts, source); err != nil {
				return fmt.Errorf("prepare the survivor %s: %w", source, err)
			}
		}
		if can.Process != nil {
			return b.startAs(ctx, source, can.Process(b.Hosts, source))
		}
		return b.nodes.Start(ctx, source)
	})
}

// complete lets one node after the other join.
func (b rebuild) complete(ctx context.Context, source string) (proof []string, err error) {
	others := probe.Except(b.Nodes, source)
	if err := b.onEach(ctx, []string{source}, b.nodes.AwaitServing); err != nil {
		return nil, withPending(err, others)
	}
	proof = []string{source + ": restarted as the only member, and serves"}
	for i, node := range others {
		err := b.act(ctx, func(ctx context.Context) error {
			line, err := b.nodes.Join(ctx, node)
			proof = append(proof, line)
			return err
		})
		if err != nil {
			return nil, withPending(err, others[i:])
		}
	}
	return proof, nil
}

// withPending adds nodes that have not joined to an error of the system, so that their silence is no evidence.
func withPending(err error, nodes []string) error {
	pending, stalled := faultspec.IsStall(err)
	if !stalled {
		return err
	}
	return &faultspec.StallError{Pending: slices.Concat(pending, nodes), Err: err}
}
