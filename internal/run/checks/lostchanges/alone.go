package lostchanges

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
)

// aloneTime is how long a leader without followers gets to acknowledge a change.
const aloneTime = 200 * time.Millisecond

// AtLoneLeader tries the situation in which most applications lose a change: the leader answers before the commit.
// Random faults can take minutes to get there. It may replace the workload of the run, so it must be the last check.
func (c *Check) AtLoneLeader(ctx context.Context) {
	if c.IsScripted || !c.isHealthy(ctx) {
		return
	}
	if own, isApplication := c.Workload.(*application.Workload); isApplication {
		c.switchToPairs(ctx, own.Requests())
	}
	if len(c.open) > 0 && len(c.Failovers) > 0 {
		disturb.Run(ctx, c.Members, c.Failovers, c.writeAtLoneLeader)
	}
}

// switchToPairs finds the pairs at the end of the workload "application", whose changes overwrite each other.
func (c *Check) switchToPairs(ctx context.Context, all []declared.Request) {
	if !pairs.MayExist(all) {
		c.record(pairs.Caveat, "%s", noPair)
		return
	}
	if len(c.Failovers) == 0 || c.Requests.DemandWrite(ctx, c.Nodes, c.DemandLimit()) != nil {
		return
	}
	c.Workload = &pairs.Workload{Requests: all}
	c.Prepare(ctx)
	if len(c.open) == 0 {
		c.record(pairs.Remark, "%s", c.describePairs())
		return
	}
	c.record(pairs.Remark, "only --workload pairs, the rules and a search notice a change that is lost during the faults")
}

// writeAtLoneLeader replaces a leader that has acknowledged changes without its followers, and reads them back.
func (c *Check) writeAtLoneLeader(ctx context.Context, s *disturb.Session) bool {
	if s.Spare() == 0 || !s.AllVote(ctx) {
		return true
	}
	hasty := c.acknowledgedAlone(ctx, s)
	// A paused follower finds the entries in its connections later, so only another fault can show the loss.
	if hasty == nil || !s.DemandWrite(ctx, probe.WriteHealed, "", "the followers were paused") {
		return true
	}
	how := disturb.Isolated
	if s.May(faultspec.ProbeKill) {
		how = disturb.Killed
	}
	leader := c.leader(ctx, s)
	followers := probe.Except(c.Nodes, leader)
	callers := c.Loop.NewCallers()
	defer callers.Close(c.Nodes...)
	n := c.workload.Unused(hasty)
	prepare, write := pairs.PrepareOp(n), pairs.WriteOp(n)
	prepare.Node = leader
	write.Node = leader
	// The history has the results of both calls.
	if len(hasty.Earlier) > 0 {
		_, _ = callers.Call(ctx, prepare, c.AnswerTimeout, func() {})
	}
	if !s.TakeAway(ctx, how, followers...) {
		return false
	}
	if done, _ := callers.Call(ctx, write, c.AnswerTimeout, func() {}); done.Type == histories.OK {
		c.alone = n
		c.record(pairs.Alone, "%s acknowledged the change %s while all other nodes were %s, and was then replaced", leader,
			hasty.Change.Name, how.State)
	}
	if !s.TakeAway(ctx, how, leader) || !s.BringBack(ctx, followers...) {
		return false
	}
	if !s.DemandWrite(ctx, probe.WriteAbsent, leader, s.DescribeAbsent()) || !s.BringBack(ctx, leader) {
		return false
	}
	c.Run(ctx)
	return true
}

// leader returns the leader, or else the node that has served the changes of the discovery.
func (c *Check) leader(ctx context.Context, s *disturb.Session) string {
	if leader := s.AwaitLeader(ctx); leader != "" {
		return leader
	}
	return c.discovery.server
}

// acknowledgedAlone returns a pair whose change the leader acknowledges while its followers are paused, or nil.
func (c *Check) acknowledgedAlone(ctx context.Context, s *disturb.Session) *pairs.Pair {
	type trial struct {
		*client
		pair *pairs.Pair
		n    pairs.Number
		err  error
	}
	leader := c.leader(ctx, s)
	trials := lists.Map(c.open, func(p *pair) *trial {
		t := &trial{client: c.newClient(), pair: p.Pair, n: c.workload.Unused(p.Pair)}
		t.err = t.ask(ctx, leader, func(ctx context.Context, client declared.Client) error {
			return p.Prepare(ctx, client, t.n)
		})
		return t
	})
	isAlone := s.TakeAway(ctx, s.Absences()[0], probe.Except(c.Nodes, leader)...)
	defer s.BringAllBack(ctx)
	// The results are in the trials.
	_ = clock.Each(ctx, c.Clock, trials, func(ctx context.Context, t *trial) error {
		defer t.Close()
		ctx, cancel := context.WithTimeout(ctx, aloneTime)
		defer cancel()
		if t.err == nil {
			t.err = t.ask(ctx, leader, func(ctx context.Context, client declared.Client) error {
				return t.pair.Complete(ctx, client, t.n)
			})
		}
		return nil
	})
	// An unusual answer may be an acknowledgement too, so its value must be looked for.
	isAnswered := func(t *trial) bool { return t.err == nil || pairs.IsUnusual(t.err) }
	if first := slices.IndexFunc(trials, isAnswered); isAlone && first >= 0 {
		return trials[first].pair
	}
	return nil
}
