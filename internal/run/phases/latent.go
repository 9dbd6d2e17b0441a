package phases

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// prober looks for damage that the faults have left, but that no client has seen: a follower or a disk that differs
// from the others, or a node that only the next fault or write would repair. It uses [Plan].ProbeFaults, one step at a
// time and without the workload, so that it knows what the cluster must do after each.
//
// Its methods report whether the probes can continue. They cannot after a demand that was not met, and after a step
// that leaves it open what may be demanded.
type prober struct {
	*Run
	faults []string
	random *rand.Rand
	stalls clock.StallMeter

	absent  map[string]absence // by node
	written int64              // the value of the last write of a backlog
	hasLed  map[string]bool    // the nodes that have accepted a transfer
	allRead bool               // each node of the healthy cluster has served a read
}

// absence is a way in which a node does not take part in the cluster. It sends nothing in any of them, so the other
// nodes must work as if it were down.
type absence struct {
	fault    string
	receives bool   // the partition cuts only what the node sends
	state    string // for people
}

var (
	paused   = absence{fault: faultspec.ProbePause, state: "paused"}
	killed   = absence{fault: faultspec.ProbeKill, state: "killed"}
	isolated = absence{fault: faultspec.ProbePartition, state: "isolated"}
	muted    = absence{fault: faultspec.ProbePartition, receives: true, state: "unable to send"}
)

// probeLatent makes the demands of [Plan].ProbeFaults.
func (r *Run) probeLatent(ctx context.Context, steps func(*prober, context.Context) bool) bool {
	return r.probeWith(ctx, r.ProbeFaults, steps)
}

func (r *Run) probeWith(ctx context.Context, faults []string, steps func(*prober, context.Context) bool) bool {
	p := &prober{
		Run: r, random: rand.New(rand.NewPCG(r.ProbeSeed, 0x70726f6265)), stalls: clock.StallMeter{Clock: r.Clock},
		faults: faults, absent: make(map[string]absence), hasLed: make(map[string]bool),
	}
	stopMeasuring := p.stalls.Start()
	defer stopMeasuring()
	defer func() { p.bringBack(ctx, slices.Sorted(maps.Keys(p.absent))...) }()
	return steps(p, ctx)
}

// probeAll begins with the absences, because a new leader would repair a follower that the present one neglects.
func (p *prober) probeAll(ctx context.Context) bool {
	if !p.allVote(ctx) {
		p.Note("--probe-faults had no effect, because not every node is known to vote")
		return false
	}
	p.Say("probing the healed cluster with %s", lists.And(p.ProbeFaults))
	return p.probeAbsences(ctx) && p.probeStableLeader(ctx) && p.readFromEachLeader(ctx) && p.probeRestart(ctx) &&
		p.probeFewVoters(ctx) && p.probeLimits(ctx)
}

func (p *prober) may(fault string) bool { return slices.Contains(p.faults, fault) }

// absences returns the ways in which the probes may take a node away.
func (p *prober) absences() []absence {
	return lists.Filter([]absence{paused, killed, isolated, muted}, func(a absence) bool { return p.may(a.fault) })
}

// spare returns how many nodes may be absent while the others must serve.
func (p *prober) spare() int {
	copies := len(p.Nodes)
	if p.Copies > 0 {
		copies = min(copies, p.Copies)
	}
	if p.Groups.Count > 1 { // a group may have only three of the nodes
		copies = min(copies, 3)
	}
	if p.ServeWithin == 0 || len(p.absences()) == 0 {
		return 0
	}
	return max(0, (copies-1)/2-p.neverLeading())
}

// neverLeading returns the number of nodes that never campaign. A quorum that needs one of them may not serve.
func (r *Run) neverLeading() int { return len(r.Nodes) - len(r.Traits.MayLead(r.Nodes)) }

func (p *prober) present() []string {
	return schedule.Without(p.Nodes, slices.Collect(maps.Keys(p.absent)))
}

func (p *prober) anyAbsence() absence { return pick(p.random, p.absences()) }

func pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

// takeAway makes nodes absent.
func (p *prober) takeAway(ctx context.Context, how absence, nodes ...string) bool {
	for _, node := range nodes {
		p.absent[node] = how // also after an error, so that it is undone
		if !p.continues(ctx, p.setAbsent(ctx, node, how, true)) {
			return false
		}
	}
	return true
}

// bringBack ends the absence of nodes. It does not wait until they serve, because that would take a write.
func (p *prober) bringBack(ctx context.Context, nodes ...string) bool {
	var errs []error
	for _, node := range nodes {
		how := p.absent[node]
		delete(p.absent, node)
		errs = append(errs, p.setAbsent(ctx, node, how, false))
	}
	return p.continues(ctx, errors.Join(errs...))
}

func (p *prober) setAbsent(ctx context.Context, node string, how absence, absent bool) error {
	if absent && how != killed {
		Observed(p.History, evidence.Request(evidence.SilenceRequested, node))
	}
	switch how {
	case paused:
		return p.Cluster.SetPaused(ctx, node, absent)
	case killed:
		if !absent {
			Observed(p.History, evidence.Request(evidence.RestartRequested, node))
		}
		return p.Cluster.SetKilled(ctx, node, absent)
	}
	var cuts []faultspec.Pair
	for _, from := range p.Nodes {
		for _, to := range schedule.Without(p.Nodes, []string{from}) {
			if p.absent[from].fault == faultspec.ProbePartition || p.absent[to] == isolated {
				cuts = append(cuts, faultspec.Pair{From: from, To: to})
			}
		}
	}
	return p.Cluster.SetCuts(ctx, cuts)
}

// continues reports whether the probes can continue after a step of the harness.
func (p *prober) continues(ctx context.Context, err error) bool {
	if err != nil && ctx.Err() == nil {
		p.Note("--probe-faults ended early: %s", shortText(err))
	}
	return err == nil && p.mayProbe(ctx)
}

// patience is the time for each demand. A node may have to start first.
func (p *prober) patience() time.Duration { return max(p.probeLimit(), p.ReadyLimit) }

// demand records the result of a check. after tells what has led to it, since the history has no faults of the probes.
func (p *prober) demand(ctx context.Context, key, node, after string, check func() error) bool {
	event := histories.Event{Key: key, Node: node, Since: p.History.Elapsed()}
	overloaded := p.stalls.Watch()
	err := check()
	if ctx.Err() != nil || errors.Is(err, errUndecided) {
		return p.continues(ctx, err)
	}
	if err != nil && overloaded() {
		p.recordProbe(histories.Event{Key: histories.Overloaded, Since: event.Since}, nil)
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", after, err)
	}
	return p.recordDemand(ctx, event, err)
}

// demandService demands that one of the nodes that are present accepts a write.
func (p *prober) demandService(ctx context.Context, key, node, after string) bool {
	return p.demand(ctx, key, node, after, func() error {
		return p.demandAnyWrite(ctx, p.leaderFirst(p.present()), p.patience())
	})
}

// leader returns the leader among the nodes that are present; "" if none is known in time. The observer learns of a new
// one only at its next poll.
func (p *prober) leader(ctx context.Context) string {
	end := p.Clock.Now() + 2*(p.status.rate.interval+requestRate.interval) + p.status.rate.timeout
	for {
		leader, _ := p.Observer.Leader()
		if slices.Contains(p.present(), leader) {
			return leader
		}
		if p.Clock.Now() >= end || !clock.Sleep(ctx, p.Clock, probePause) {
			return ""
		}
	}
}

func (r *Run) readReadyKey(ctx context.Context, client systems.KV) error {
	_, err := r.marks.Read(ctx, client, keyscan.ReadyKey)
	return err
}

// demandIdleCatchUp demands that nodes catch up, and then serve a read, although nobody writes.
func (p *prober) demandIdleCatchUp(ctx context.Context, after string, nodes ...string) bool {
	for _, node := range nodes {
		check := func() error {
			if p.Can.State != nil {
				if err := p.awaitState(ctx, node); err != nil {
					return err
				}
			}
			if !p.allRead {
				return nil
			}
			if err := p.demandAny(ctx, []string{node}, p.patience(), p.readReadyKey); err != nil {
				return fmt.Errorf("it serves no read: %w", err)
			}
			return nil
		}
		if (p.Can.State != nil || p.allRead) && !p.demand(ctx, histories.IdleCatchUp, node, after, check) {
			return false
		}
	}
	return true
}

// probeIdle demands that every node catches up after healing, before the first write of the probes could repair it.
func (p *prober) probeIdle(ctx context.Context) bool {
	if p.Can.State == nil || p.Groups.Count > 1 { // the followers of an idle group may lag until it is written to
		return true
	}
	return p.demandIdleCatchUp(ctx, "after all faults were healed", p.Nodes...)
}

// awaitState waits until a node has what the most advanced node has applied now. It returns errUndecided for a node
// that is slow but makes progress. A leader is not judged: unless it adds an entry at the start of its term, it learns
// only by a write what is committed.
func (p *prober) awaitState(ctx context.Context, node string) error {
	var goal histories.State
	for _, other := range schedule.Without(p.present(), []string{node}) {
		if state, err := p.stateOf(ctx, other); err == nil && state.At > goal.At {
			goal = state
		}
	}
	var reached uint64
	began := p.Clock.Now()
	advanced := began
	for {
		isLast := p.Clock.Now()-began > p.patience()
		state, err := p.stateOf(ctx, node)
		leader, _ := p.Observer.Leader()
		if state.At > reached {
			reached = state.At
			advanced = p.Clock.Now()
		}
		switch {
		case err == nil && (state.At >= goal.At || maps.Equal(state.Parts, goal.Parts)):
			return nil
		case !isLast && clock.Sleep(ctx, p.Clock, probePause):
		case err != nil:
			return fmt.Errorf("%w: %s does not report its state: %w", errUndecided, node, err)
		case leader == node || p.Clock.Now()-advanced < p.patience()/2:
			return fmt.Errorf("%w: %s has not caught up yet", errUndecided, node)
		default:
			return fmt.Errorf("it stays at change %d, and other nodes have applied %d", state.At, goal.At)
		}
	}
}
