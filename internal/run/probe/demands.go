package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Several checks make these demands. Any other demand is declared by the check that makes it.
var (
	WriteHealed = demands.Demand{
		Key: histories.WriteHealed, Checker: demands.Writes, Class: demands.Liveness,
		Met:     "a write was accepted after healing",
		Unmet:   "no write was accepted after healing",
		Excuses: demands.NeedsEveryNode,
	}
	WriteLeading = demands.Demand{
		Key: histories.WriteLeading, Checker: demands.Writes, Class: demands.Liveness,
		Met:     "under the leader NODE",
		Unmet:   "no write was accepted under the leader NODE",
		Excuses: demands.NeedsEveryNode,
	}
	WriteAbsent = demands.Demand{
		Key: histories.WriteAbsent, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "writes were accepted without NODE",
		Unmet:   "no write was accepted while NODE was absent",
		Excuses: demands.NeedsEveryNode | demands.MayCut,
	}
	WriteNeeding = demands.Demand{
		Key: histories.WriteNeeding, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "quorums served that needed NODE",
		Unmet:   "no write was accepted by a quorum that needs NODE",
		Excuses: demands.NeedsEveryNode | demands.MayCut | demands.ChoosesNodes,
	}
	IdleCatchUp = demands.Demand{
		Key: histories.IdleCatchUp, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "NODE caught up without further writes",
		Unmet:   "the node NODE does not catch up in an idle cluster",
		Excuses: demands.NeedsEveryNode,
	}
	IdleRead = demands.Demand{
		Key: "idle-read", Checker: demands.Progress, Class: demands.Liveness,
		Met:     "NODE served a read without further writes",
		Unmet:   "the node NODE serves no read in an idle cluster",
		Excuses: demands.NeedsEveryNode,
	}
)

// Subject says of whom a demand was made, and from when on. Node and Group may be empty.
type Subject struct {
	Node, Group string
	Since       time.Duration
}

// Demands records in the history whether the cluster has met the demands of the checks. Its methods report whether a
// demand was met, so they report false for an undecided one too. It is safe for concurrent use.
type Demands struct {
	// ReviewMembers, if it is set, is called when a demand that depends on a quorum was not met.
	ReviewMembers func(context.Context)
	env           *Env
	anyUnmet      atomic.Bool
}

// AnyUnmet reports whether the cluster has failed a demand so far.
func (d *Demands) AnyUnmet() bool { return d.anyUnmet.Load() }

// Record records a demand as met if err is nil, and as unmet otherwise. For [ErrUndecided] it records only the excuse.
func (d *Demands) Record(demand demands.Demand, of Subject, err error) bool {
	if errors.Is(err, ErrUndecided) {
		d.env.SetAsideUndecided(err)
		return false
	}
	event := histories.Event{F: histories.Probed, Key: demand.Key, Node: of.Node, Group: of.Group, Since: of.Since}
	if err != nil {
		// An event without a text would count as met.
		event.Error = cmp.Or(ShortText(err), "the error has no text")
	}
	d.env.Record(event)
	if err == nil {
		d.env.Activity.Note()
		return true
	}
	// An idle group need not have a leader, so that is no reason to skip later checks.
	if !demand.Excuses.Has(demands.SendsNoRequest) {
		d.anyUnmet.Store(true)
	}
	if d.env.AfterUnmetDemand != nil {
		d.env.AfterUnmetDemand()
	}
	return false
}

// RecordForQuorum is like [Demands.Record] for a demand that depends on which nodes vote. If the system has changed its
// voters by itself, the demand may have been unfair, so the members are reviewed after a failure.
func (d *Demands) RecordForQuorum(ctx context.Context, demand demands.Demand, of Subject, err error) bool {
	met := d.Record(demand, of, err)
	if !met && !errors.Is(err, ErrUndecided) && d.ReviewMembers != nil {
		d.ReviewMembers(ctx)
	}
	return met
}

// Eventually repeats a check until it succeeds or the limit is over, and records its last result.
func (d *Demands) Eventually(
	ctx context.Context, demand demands.Demand, node string, limit time.Duration, check func() error,
) bool {
	of := Subject{Node: node, Since: d.env.History.Elapsed()}
	isComplete, err := d.Await(ctx, limit, check)
	return isComplete && d.RecordForQuorum(ctx, demand, of, err)
}

// Await repeats a check until it succeeds, or has failed once after the limit, and returns its last result. isComplete
// is false if ctx has ended before that.
func (d *Demands) Await(ctx context.Context, limit time.Duration, check func() error) (isComplete bool, err error) {
	end := d.env.Clock.Now() + limit
	for {
		isLast := d.env.Clock.Now() > end
		if err := check(); err == nil || isLast {
			return true, err
		}
		if !d.env.Sleep(ctx, RetryPause) {
			return false, nil
		}
	}
}

// DuringWrites is like [Demands.Eventually] with the usual limit, for something that a correct system may do only when
// further entries arrive. It keeps writing meanwhile, and is undecided if no write succeeds. symptom is a clause that
// says what a failed check shows, without the details of one run.
func (d *Demands) DuringWrites(
	ctx context.Context, demand demands.Demand, node, symptom string, check func() error,
) bool {
	stalls := clock.StallMeter{Clock: d.env.Clock}
	stopMeasuring := stalls.Start()
	defer stopMeasuring()
	wasOverloaded := stalls.Watch()
	of := Subject{Node: node, Since: d.env.History.Elapsed()}

	writes, err := d.awaitDuringWrites(ctx, check)
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		err = fmt.Errorf("%w, although all nodes were connected, and the cluster has since accepted %d writes in %s", err,
			writes, d.env.DemandLimit())
	}
	if err != nil && writes == 0 {
		guess := grounds.ByGuess("lag-without-writes", "raise --recovery-limit")
		err = Undecided(guess, symptom+" while no write succeeds", node)
	}
	if err != nil && wasOverloaded() {
		d.env.Record(histories.Event{F: histories.Probed, Key: histories.Overloaded, Since: of.Since})
	}
	return d.RecordForQuorum(ctx, demand, of, err)
}

// awaitDuringWrites keeps writing until a check succeeds or the time of a demand is over. It returns the number of
// writes that have succeeded, and the last result of the check.
func (d *Demands) awaitDuringWrites(ctx context.Context, check func() error) (writes int64, err error) {
	const writePause = 200 * time.Millisecond
	e := d.env
	var accepted atomic.Int64
	writer := e.Requests.StartClients(ctx, 1, func(ctx context.Context, _ int, sender *Client) error {
		for e.Sleep(ctx, writePause) {
			if sender.Offer(ctx, e.LeaderFirst(e.Nodes), e.DemandLimit(), e.Requests.Write(1)) == nil {
				accepted.Add(1)
			}
		}
		return nil
	})
	e.WaitUntil(ctx, e.DemandLimit(), func() bool {
		err = check()
		return err == nil
	})
	writer.Stop()
	writer.AwaitWithin(ctx, ReturnLimit)
	return accepted.Load(), err
}

// Write demands that one of the nodes accepts a write. The event names subject as the node that it is about.
func (d *Demands) Write(ctx context.Context, demand demands.Demand, subject string, nodes []string) bool {
	if d.env.Followers.Get().Refuse {
		nodes = d.env.LeaderFirst(nodes)
	}
	of := Subject{Node: subject, Since: d.env.History.Elapsed()}
	err := d.env.Requests.DemandWrite(ctx, nodes, d.env.DemandLimit())
	if errors.Is(err, errors.ErrUnsupported) {
		d.env.Note("no write was demanded of the healed cluster, because its clients support none: %s", ShortText(err))
	}
	return d.RecordForQuorum(ctx, demand, of, err)
}

// WriteWithout demands a write while some nodes are paused. It does not kill them, because a system without a disk
// would lose its data.
func (d *Demands) WriteWithout(ctx context.Context, demand demands.Demand, subject string, absent ...string) bool {
	var err error
	met := false
	for _, node := range absent {
		d.env.Record(evidence.Request(evidence.PauseRequested, node))
		err = errors.Join(err, d.env.Cluster.SetPaused(ctx, node, true))
	}
	if err == nil {
		met = d.Write(ctx, demand, subject, schedule.Without(d.env.Nodes, absent))
	}
	for _, node := range absent {
		d.env.Record(evidence.Request(evidence.ReturnRequested, node))
		err = errors.Join(err, d.env.Cluster.SetPaused(ctx, node, false))
	}
	if err != nil && ctx.Err() == nil {
		d.env.LeaveUnchecked("the probes of the nodes ended at %s: %v", subject, err)
	}
	return met && err == nil
}
