package members

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// learnerGrace is how long the polls may show a learner behind the others and at the same index, before its promotion
// has to wait. It covers a heartbeat and a poll, so that the promotion of a healthy learner is not delayed.
const learnerGrace = time.Second

const learnerSymptom = "a learner stays behind"

// BeforePromotion is called before the nemesis promotes a learner in order to heal a fault. If that learner seems to
// be stuck, for example because it refuses every snapshot, the check demands that it catches up first, because the
// promotion would repair it. The check gives up if another fault begins, or if the learner stops answering.
func (c *Check) BeforePromotion(ctx context.Context, learner string) {
	// A script makes this demand itself, and must keep its timing. Preloaded data may take longer than healing can wait.
	mayWait := !c.IsScripted && c.Preload.Keys == 0 && !c.ProbeRepeatsUpdate && c.Groups.Count <= 1
	if !mayWait || !c.Requested.Is(learner, faultspec.Learner) || !c.seemsStuck(learner) || !c.MayProbe(ctx) {
		return
	}
	// The limit of a demand may be longer than the limit of one attempt to heal.
	ctx, giveUp := clusters.WithGrace(ctx, c.DemandLimit(), c.Timeouts.LongestDemand(c.DemandLimit()))
	defer giveUp()
	hasCaughtUp, _ := c.catchUpTest(ctx, learner)
	if hasCaughtUp == nil {
		return
	}
	began := c.History.Elapsed()
	c.Demands.DuringWrites(ctx, learnerCatchUp, learner, learnerSymptom, func() error {
		err := hasCaughtUp()
		if probe.IsSilent(err) || !c.Observer.Polled(learner).Up || c.lastOtherFault(learner) > began {
			giveUp()
		}
		return err
	})
}

// seemsStuck reports whether the polls show that a learner has long stayed behind two other nodes without a fault. It
// sends no request.
func (c *Check) seemsStuck(learner string) bool {
	own := c.Observer.Polled(learner)
	commits := lists.Map(c.Nodes, func(node string) uint64 { return c.Observer.Polled(node).Commit })
	since := max(c.Observer.LastAdvance(learner), c.lastOtherFault(learner))
	return own.Up && own.Commit < probe.ReachedByTwo(commits) && since <= c.History.Elapsed()-learnerGrace
}

// lastOtherFault returns when the last fault ended that did anything but change the membership of one node.
func (c *Check) lastOtherFault(node string) time.Duration {
	return c.Observer.Steps.LastActive(func(f *histories.Fault) bool {
		changesMembers := schedule.Planned{Fault: f.Name}.About().ChangesMembers()
		return !changesMembers || !slices.Equal(f.Nodes, []string{node})
	})
}

// DemandCatchUp demands that a learner applies what the most advanced node has applied now. A learner that is slow
// but makes progress is not accused.
func (c *Check) DemandCatchUp(ctx context.Context, learner string) bool {
	hasCaughtUp, needsWrites := c.catchUpTest(ctx, learner)
	if hasCaughtUp == nil {
		return true
	}
	check := func() error { return c.AllowForLearner(learner, hasCaughtUp()) }
	if needsWrites {
		return c.Demands.DuringWrites(ctx, learnerCatchUp, learner, learnerSymptom, check)
	}
	return c.Demands.Eventually(ctx, learnerCatchUp, learner, c.DemandLimit(), check)
}

// catchUpTest returns a function that returns nil once a learner has applied what the most advanced node has applied
// now, or else has the commit index of two nodes. It returns nil if the nodes report neither. A commit index needs
// writes, because a correct follower may learn it only with the next entry.
func (c *Check) catchUpTest(ctx context.Context, learner string) (hasCaughtUp func() error, needsWrites bool) {
	for _, applied := range []probe.IndexSource{c.Progress.AppliedByStatus, c.Progress.AppliedByState} {
		if goal := slices.Max(applied.OfEach(ctx, c.Nodes)); goal > 0 {
			return c.Progress.Toward(ctx, learner, goal, applied), false
		}
	}
	// A system that manages its members may have spare ones, which get no entries by design.
	if c.Traits.IsSelfManaged() || !c.HasAllCopies() || c.Groups.Count > 1 {
		return nil, false
	}
	var committed probe.IndexSource = c.Progress.CommitByStatus
	if goal := probe.ReachedByTwo(committed.OfEach(ctx, c.Nodes)); goal > 0 {
		return c.Progress.Toward(ctx, learner, goal, committed), true
	}
	return nil, false
}

// AllowForLearner excuses a [probe.SilentNode] that may be a learner and still answers the polls of its status. Some
// systems, such as etcd, refuse all other requests at a learner. Any other error is returned unchanged.
func (c *Check) AllowForLearner(node string, err error) error {
	if !probe.IsSilent(err) || c.Requested.Is(node, faultspec.Voter) || !c.Observer.Latest(node).Up {
		return err
	}
	return probe.Undecided(grounds.ByFact("learner-without-state"), "a learner reports its status, but no state", node)
}
