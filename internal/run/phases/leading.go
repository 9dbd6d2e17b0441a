package phases

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// readFromEachLeader repeats the final reads on each node while it leads. Many systems answer every read from the
// leader's data, so that of a follower is seen only then.
func (p *prober) readFromEachLeader(ctx context.Context) bool {
	left := slices.Clone(p.Nodes)
	for try := 0; try < 2*len(p.Nodes) && len(left) > 0; try++ {
		leader := p.leader(ctx)
		if !slices.Contains(left, leader) {
			if !p.changeLeader(ctx, leader, left[try%len(left)], left) {
				return false
			}
			leader = p.leader(ctx)
		}
		if !slices.Contains(left, leader) {
			continue
		}
		left = schedule.Without(left, []string{leader})
		story := leader + " had become the leader"
		if !p.demandReads(ctx, leader, story) || !p.demandService(ctx, histories.WriteLeading, leader, story) {
			return false
		}
	}
	for _, node := range left {
		if !p.demandReads(ctx, node, "the probes could not make it the leader") {
			return false
		}
	}
	return true
}

// changeLeader tries to make next the leader, or without transfers any of the wanted nodes.
func (p *prober) changeLeader(ctx context.Context, leader, next string, wanted []string) bool {
	if p.transfers() {
		return p.demandTransfer(ctx, next)
	}
	if leader == "" || p.spare() == 0 {
		return true
	}
	return p.forceElection(ctx, p.anyAbsence(), wanted, func() bool {
		if !p.demandService(ctx, histories.WriteAbsent, leader, p.describeAbsent()) {
			return false
		}
		p.leader(ctx) // so that the observer does not take the old leader for the present one
		return true
	})
}

// forceElection takes away the leader and other nodes that are not wanted, so that probably one of the wanted ones
// wins. It brings them back if await, which waits for the election, returns true.
func (p *prober) forceElection(ctx context.Context, how absence, wanted []string, await func() bool) bool {
	unwanted := p.leaderFirst(schedule.Without(p.Nodes, wanted))
	unwanted = unwanted[:min(len(unwanted), p.spare())]
	return p.takeAway(ctx, how, unwanted...) && await() && p.bringBack(ctx, unwanted...)
}

func (p *prober) transfers() bool {
	return p.may(faultspec.ProbeTransfer) && p.Can.Membership != nil && !p.Can.MemberLimits.NoTransfer
}

// errUnfinished means that a request was neither completed nor refused in time.
var errUnfinished = errors.New("it was neither completed nor refused")

// request sends a request of an operator, which the adapter repeats until it succeeds or is refused for good.
func (p *prober) request(ctx context.Context, limit time.Duration, send func(context.Context) error) error {
	limited, cancel := p.withTimeout(ctx, limit)
	defer cancel()
	err := send(limited)
	if err != nil && limited.Err() != nil && !errors.Is(err, startup.ErrUnfinished) {
		return fmt.Errorf("%w within %s: %w", errUnfinished, limit, err)
	}
	return err
}

func (p *prober) transferWithin(ctx context.Context, node string, limit time.Duration) error {
	Observed(p.History, evidence.Request(evidence.TransferRequested, node))
	return p.request(ctx, limit, func(ctx context.Context) error { return p.Members().Transfer(ctx, node) })
}

// demandTransfer transfers the leadership. A system may keep some nodes from leading without saying so, so a result is
// demanded only for a node that has accepted a transfer before.
func (p *prober) demandTransfer(ctx context.Context, node string) bool {
	var err error
	if p.hasLed[node] {
		ended := p.demand(ctx, histories.TransferEnds, node, "all nodes were up and connected", func() error {
			err = p.transferWithin(ctx, node, p.patience())
			return onlyUnfinished(err)
		})
		if !ended {
			return false
		}
	} else {
		err = p.transferWithin(ctx, node, transferTimeout)
	}
	p.hasLed[node] = p.hasLed[node] || err == nil
	end := p.Clock.Now() + time.Second
	for err == nil && p.leader(ctx) != node && p.Clock.Now() < end && clock.Sleep(ctx, p.Clock, probePause) {
	}
	return p.mayProbe(ctx)
}

func onlyUnfinished(err error) error {
	if errors.Is(err, errUnfinished) {
		return err
	}
	return nil
}

// demandReads repeats the final reads on a node, for the checkers of the workload. The node is accused only if it
// answers none for a whole limit.
func (p *prober) demandReads(ctx context.Context, node, story string) bool {
	if !p.ReadsAreLatest() {
		return true
	}
	// A watch of changes that were compacted is refused, which is an answer too.
	answers := func() int { return int(p.counts.ok.Load() + p.counts.refused.Load()) }
	return p.demand(ctx, histories.ReadsAgain, node, story, func() error {
		for ops := p.loop.FinalReads(); len(ops) > 0; {
			before := answers()
			limited, cancel := p.Clock.WithTimeout(ctx, p.patience())
			ending, stopWaiting := p.Clock.WithTimeout(ctx, p.patience()+max(p.OpTimeout, p.MinFinalTimeout)+ReturnLimit)
			returned, err := p.loop.StartReadsOn(limited, []string{node}, ops).Await(ending)
			cancel()
			stopWaiting()
			answered := answers() - before
			switch {
			case !returned || err != nil || !p.mayProbe(ctx):
				return errNoClient
			case answered == 0:
				return fmt.Errorf("%d of the final reads are left, and it has answered none for %s", len(ops), p.patience())
			}
			ops = ops[min(answered, len(ops)):]
		}
		return nil
	})
}

// probeRestart kills all nodes, so that they have only what is on their disks, and reads from each leader again.
func (p *prober) probeRestart(ctx context.Context) bool {
	if !p.may(faultspec.ProbeKill) {
		return true
	}
	return p.restartAll(ctx) && p.readFromEachLeader(ctx)
}

// restartAll kills and starts all nodes, and demands that they recover.
func (p *prober) restartAll(ctx context.Context) bool {
	if !p.takeAway(ctx, killed, p.Nodes...) || !p.bringBack(ctx, p.Nodes...) {
		return false
	}
	const story = "all nodes were killed and started again"
	return p.demandService(ctx, histories.WriteRestarted, "", story) && p.demandIdleCatchUp(ctx, story, p.Nodes...)
}
