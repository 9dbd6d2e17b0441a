package phases

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	absenceRounds = 5
	// A backlog has up to 2^backlogDoublings writes, which is more than the usual windows of appends and the usual
	// batches. Its writers stop after backlogTime in any case.
	backlogDoublings = 10
	backlogWriters   = 8
	backlogTime      = 3 * time.Second
	// hopelessTransfer is how long a transfer to an absent node is requested.
	hopelessTransfer = 500 * time.Millisecond
	// A follower is isolated for half of the time in which a quorum must serve, and at most for longestIsolation. Any one
	// election may have another cause, so only one after each of stableTries returns is a violation.
	longestIsolation = 5 * time.Second
	stableTries      = 3
)

// missed is what happens while a node is absent, besides writes.
type missed int

const (
	missesOnlyWrites missed = iota
	missesTransfer          // the leader tries to hand over to it
	missesElection          // another node becomes the leader
	missesPromotion         // it leaves as a learner, and becomes a voter
)

// probeAbsences takes a random node away in each round. A schedule does that too, but its next fault or write often
// repairs a node that is stuck.
func (p *prober) probeAbsences(ctx context.Context) bool {
	if p.spare() == 0 || p.Groups.Count > 1 {
		return true
	}
	p.calibrate(ctx)
	for range absenceRounds {
		if !p.probeAbsence(ctx) {
			return false
		}
	}
	return true
}

// calibrate finds out what shows that a node of this system has caught up.
func (p *prober) calibrate(ctx context.Context) {
	followers, _ := p.followers.result()
	p.allRead = !followers.Refuse && !slices.ContainsFunc(p.Nodes, func(node string) bool {
		return p.demandAny(ctx, []string{node}, 0, p.readReadyKey) != nil
	})
}

// probeAbsence lets a node miss something. The node then returns to an idle cluster, or to one that needs it.
func (p *prober) probeAbsence(ctx context.Context) bool {
	node := pick(p.random, p.Nodes)
	how := p.anyAbsence()
	event := pick(p.random, p.missable())
	isNeeded := p.random.IntN(2) == 0
	if event == missesPromotion {
		node = pick(p.random, schedule.Without(p.Nodes, []string{p.leader(ctx)}))
		if !p.changeVote(ctx, clusters.DemoteMember, node) {
			return false
		}
	}
	if !p.takeAway(ctx, how, node) {
		return false
	}
	story := node + " was " + how.state
	if event == missesTransfer {
		_ = p.transferWithin(ctx, node, hopelessTransfer) // the leader must give it up
		story += ", and was asked to take over as the leader"
	}
	if !p.demandService(ctx, histories.WriteAbsent, node, story) {
		return false
	}
	story += fmt.Sprintf(", and missed up to %d writes", 1+p.writeBacklog(ctx))
	switch event {
	case missesElection:
		_ = p.transferWithin(ctx, pick(p.random, p.present()), transferTimeout) // the round is useful without it
		story += " and a transfer to another node"
	case missesPromotion:
		if !p.changeVote(ctx, clusters.PromoteMember, node) {
			return false
		}
		story += " and its promotion"
		if p.transfers() && p.random.IntN(2) == 0 { // a learner does not campaign, so it must learn the term otherwise
			leader := p.leader(ctx)
			_ = p.transferWithin(ctx, pick(p.random, schedule.Without(p.present(), []string{leader})), transferTimeout)
			story += " and a transfer to another node"
		}
	}
	if isNeeded {
		return p.returnToBareQuorum(ctx, node, story)
	}
	return p.bringBack(ctx, node) && p.demandIdleCatchUp(ctx, story, node)
}

func (p *prober) missable() []missed {
	events := []missed{missesOnlyWrites, missesOnlyWrites}
	if p.transfers() {
		events = append(events, missesTransfer, missesTransfer, missesElection)
	}
	if p.demotes() {
		events = append(events, missesPromotion)
	}
	return events
}

// returnToBareQuorum takes the leader and all other spare nodes away before a node returns. So nobody can tell the node
// what it has missed before its vote is needed.
func (p *prober) returnToBareQuorum(ctx context.Context, node, story string) bool {
	others := p.present()
	p.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	leaving := p.leaderFirst(others)[:p.spare()]
	how := p.anyAbsence()
	if !p.takeAway(ctx, how, leaving...) || !p.bringBack(ctx, node) {
		return false
	}
	story += fmt.Sprintf("; it returned when %s had been %s", lists.And(leaving), how.state)
	if !p.demandService(ctx, histories.WriteNeeding, node, story) || !p.bringBack(ctx, leaving...) {
		return false
	}
	return p.demandIdleCatchUp(ctx, story+", and then all nodes were back", append(leaving, node)...)
}

// probeStableLeader demands that a follower which has timed out in isolation returns without deposing the leader.
func (p *prober) probeStableLeader(ctx context.Context) bool {
	if !p.StableLeader || !p.may(faultspec.ProbePartition) || p.spare() == 0 || p.Groups.Count > 1 {
		return true
	}
	wait := min(p.ServeWithin/2, longestIsolation)
	story := fmt.Sprintf("%d times a follower was isolated for %s without an election", stableTries, wait)
	return p.demand(ctx, histories.LeaderStays, "", story, func() error {
		var elections []string
		for range stableTries {
			leader := p.leader(ctx)
			_, before := p.Observer.Leader()
			node := pick(p.random, schedule.Without(p.Nodes, []string{leader}))
			if !p.takeAway(ctx, isolated, node) || !clock.Sleep(ctx, p.Clock, wait) {
				return errUndecided
			}
			_, during := p.Observer.Leader()
			if !p.bringBack(ctx, node) || !clock.Sleep(ctx, p.Clock, wait) {
				return errUndecided
			}
			_, after := p.Observer.Leader()
			if before == 0 || during != before || after <= before {
				return nil
			}
			elections = append(elections, fmt.Sprintf("from %d to %d for %s", before, after, node))
		}
		return fmt.Errorf("the leader's term rose when it returned, %s", lists.And(elections))
	})
}

// writeBacklog writes a random number of values, and returns how many it has sent. Their results do not matter.
func (p *prober) writeBacklog(ctx context.Context) int64 {
	first := p.written
	last := first + 1<<p.random.IntN(backlogDoublings+1) - 1
	var value atomic.Int64
	value.Store(first)
	node := p.leaderFirst(p.present())[0]
	end := p.Clock.Now() + backlogTime
	ctx, cancel := p.Clock.WithTimeout(ctx, p.longestDemand(backlogTime))
	defer cancel()
	writers := clock.NewGroup(ctx, p.Clock)
	for range min(backlogWriters, last-first) {
		writers.Go(func(ctx context.Context) error {
			w := p.newWriter()
			defer w.open.Close()
			for value.Load() < last && p.Clock.Now() < end && ctx.Err() == nil {
				if w.ask(ctx, node, p.writeOf(1+value.Add(1))) != nil {
					clock.Sleep(ctx, p.Clock, probePause)
				}
			}
			return nil
		})
	}
	_, _ = writers.Await(ctx) // they return no error
	p.written = value.Load()
	return p.written - first
}

// describeAbsent names the absent nodes.
func (p *prober) describeAbsent() string {
	return lists.Join(slices.Sorted(maps.Keys(p.absent)), " and ", func(node string) string {
		return node + " was " + p.absent[node].state
	})
}
