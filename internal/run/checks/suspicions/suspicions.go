// Package suspicions judges the statuses of the nodes while the faults last, and confirms what they suggest.
//
// It catches a leader that commits without a majority, and a node that loses committed entries, before Raft has
// repaired the damage. Package statuses has the rules. A status may lag behind its node, or its indexes may mean
// something else, and neither must be accused. So the check cuts the links to preserve the evidence until later
// statuses confirm it, and it tests the meaning of the indexes on the healed cluster.
package suspicions

import (
	"context"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/checks/unasked"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/run/statuses"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Check passes statuses and faults to a [statuses.Watcher], and acts on its suspicions. It is safe for concurrent use.
type Check struct {
	*probe.Env
	Members *members.Check
	// Perform adds a step to the running nemesis, and returns a function that ends it.
	Perform func(step schedule.Step, listen func(histories.Event)) (end func())

	// The lock of the watcher also guards the following fields.

	// mayCut is true once a partition has taken effect, which shows that the system and the user accept another one.
	mayCut bool
	cuts   int
	// endCut is nil unless the links are cut for the open suspicion.
	endCut      func()
	hasNote     bool
	isConfirmed bool
}

// maxCuts bounds how often a status that merely lags can disturb a test.
const maxCuts = 3

// Begin begins to judge the statuses, if the system runs on hosts and has only one Raft group. It must be called before
// the nodes are polled.
func (c *Check) Begin() {
	if c.Hosts == nil || c.Groups.Count > 1 {
		return
	}
	watcher := statuses.NewWatcher(statuses.Cluster{
		Nodes: c.Nodes, AllVote: c.NeedsMajority(), IsDurable: c.Adapter.Process(c.Hosts, c.Nodes[0]).Data != "",
		IsSelfManaged: c.Traits.IsSelfManaged(), IsOwn: c.OwnNodes,
	})
	for _, node := range c.InitialLearners {
		watcher.Doubt(node)
	}
	c.Members.Watcher.Set(watcher)
	c.Observer.OnFault.Store(new(c.judgeFault))
}

// JudgeStatus must be called with each status as soon as it has arrived.
func (c *Check) JudgeStatus(ctx context.Context, node string, status histories.Status, asked time.Duration) {
	var s *statuses.Suspicion
	c.Members.Watcher.With(func(w *statuses.Watcher) { s = w.Answer(node, status, asked, c.History.Elapsed()) })
	switch {
	case s == nil:
	case s.State == statuses.Open:
		c.investigate(ctx, s)
	default:
		c.conclude(s)
	}
}

func (c *Check) judgeFault(f *histories.Fault) {
	var s *statuses.Suspicion
	c.Members.Watcher.With(func(w *statuses.Watcher) {
		c.mayCut = c.mayCut || f.Name == "partition" && f.Phase == histories.TookEffect
		s = w.Fault(f, c.History.Elapsed())
	})
	if s != nil {
		c.conclude(s)
	}
}

// investigate cuts all links between the nodes until a suspicion has ended. Leaving the links as they are would not
// preserve the evidence, because a new leader soon gives its followers other entries with the same indexes.
func (c *Check) investigate(ctx context.Context, s *statuses.Suspicion) {
	cuts := false
	c.Members.Watcher.With(func(*statuses.Watcher) { cuts = s.NeedsCut() && c.mayCut && c.cuts < maxCuts })
	if cuts {
		pairs := strings.Join(schedule.PairNames(schedule.AllPairs(c.Nodes)), ",")
		step := moves.Partition.With("pairs", pairs).Step()
		step.Duration = 2 * statuses.ConfirmationTime
		end := c.Perform(step, func(histories.Event) {})
		c.Members.Watcher.With(func(*statuses.Watcher) {
			c.cuts++
			c.endCut = end
		})
	}
	switch {
	case s.Invariant == invariants.CommitSafety:
	case c.Traits.IsSelfManaged():
		c.updateVoters(ctx, s.Node)
	case c.MayManageMembers():
		unasked.Check{Env: c.Env, Members: c.Members}.ReviewNode(ctx, s.Node, s.Witnesses, s.Since)
	case s.Invariant == invariants.CommitRule:
		c.doubtUnlisted(ctx, s.Node)
	}
}

// doubtUnlisted doubts the votes that a node does not list, because a commit needs only a majority of the configuration
// that the node has. Whether that is the right one is a question for the checker of the members.
func (c *Check) doubtUnlisted(ctx context.Context, node string) {
	list := c.Members.Peek(ctx, node)
	for _, other := range c.Nodes {
		if list != nil && members.StateIn(list, other) != faultspec.Voter && c.Members.Requested.Is(other, faultspec.Voter) {
			c.Members.Watcher.With(func(w *statuses.Watcher) { w.Doubt(other) })
		}
	}
}

// conclude records a suspicion that has ended, and heals its cut. Only the first unconfirmed one becomes a note.
func (c *Check) conclude(s *statuses.Suspicion) {
	var endCut func()
	var isFirst bool
	c.Members.Watcher.With(func(*statuses.Watcher) {
		endCut = c.endCut
		isFirst = !c.hasNote
		c.endCut = nil
		c.hasNote = true
		c.isConfirmed = c.isConfirmed || s.State == statuses.Confirmed
	})
	switch {
	case s.State == statuses.Confirmed:
		c.Record(s.Events()...)
	case isFirst:
		c.Note("%s. Later statuses did not confirm that, so a status may only have lagged behind its node", s.Text)
	}
	if endCut != nil {
		endCut()
	}
}

// listInterval is the time between two lists of a system that manages its members.
const listInterval = 500 * time.Millisecond

// WatchVoters keeps asking the leader for its voters until ctx ends. It is for a system that manages its members, where
// only the lists say who votes.
func (c *Check) WatchVoters(ctx context.Context) {
	for c.Sleep(ctx, listInterval) {
		isJudged := false
		c.Members.Watcher.With(func(w *statuses.Watcher) { isJudged = w.Seen.Statuses > 0 && !w.HasEnded() })
		if leader := c.Leader(); isJudged && leader != "" {
			c.updateVoters(ctx, leader)
		}
	}
}

// updateVoters tells the watcher of the statuses which voters a node lists.
func (c *Check) updateVoters(ctx context.Context, node string) {
	list := c.Members.Peek(ctx, node)
	c.Members.Watcher.With(func(w *statuses.Watcher) {
		if list == nil || members.IsJoint(list) {
			w.DoubtAll()
			return
		}
		for _, member := range c.Nodes {
			w.Listed(member, members.StateIn(list, member) == faultspec.Voter, c.History.Elapsed())
		}
	})
}

// AwaitOpen waits until the open suspicion has ended, if there is one. The faults must not be healed before that.
func (c *Check) AwaitOpen(ctx context.Context) {
	c.WaitUntil(ctx, 2*statuses.ConfirmationTime, func() bool {
		isOpen := false
		c.Members.Watcher.With(func(w *statuses.Watcher) { isOpen = w.HasSuspicion() })
		return !isOpen
	})
}

// End stops judging, and returns what the statuses have shown. It returns nil if they were not judged.
func (c *Check) End() (seen *statuses.Seen) {
	var s *statuses.Suspicion
	c.Members.Watcher.With(func(w *statuses.Watcher) {
		s = w.End()
		seen = new(w.Seen)
	})
	if s != nil {
		c.conclude(s)
	}
	return seen
}

// TestIndexes records what the statuses have shown. It tests the meaning of their indexes only if a verdict depends on
// it, or if the run had no faults, as in the calibration of a search. That test writes to the cluster.
func (c *Check) TestIndexes(ctx context.Context) {
	seen := c.End()
	if seen == nil {
		return
	}
	if c.IgnoreIndexes {
		c.Record(statuses.IgnoredEvent())
		return
	}
	isConfirmed := false
	c.Members.Watcher.With(func(*statuses.Watcher) { isConfirmed = c.isConfirmed })
	isWanted := !c.Disturbed
	if isConfirmed {
		isWanted = !c.OwnNodes
	}
	if seen.Statuses == 0 || !isWanted || !c.Recovery.Healed || !c.MayProbe(ctx) {
		c.Record(seen.Events()...)
		return
	}
	if isConfirmed && c.Observer.Crashes.Load() > 0 {
		c.Sleep(ctx, firstSample)
	}
	problem := statuses.CheckIndexes(ctx, statuses.Healthy{
		Nodes: c.Nodes, Clock: c.Clock, Status: c.Statuses.Current, CatchUp: maxCatchUp,
		Write: func(ctx context.Context) error {
			return c.Requests.DemandWrite(ctx, c.LeaderFirst(c.Nodes), c.DemandLimit())
		},
	}, *seen)
	if ctx.Err() != nil {
		c.Record(seen.Events()...)
		return
	}
	c.Record(seen.CheckedEvents(problem)...)
}

// firstSample is how long the test of the indexes waits after a restart. A node that samples its indexes may report the
// current ones until its first sample, and would then pass the test. The usual periods are at most ten seconds.
const firstSample = 11 * time.Second

// maxCatchUp is how long the test of the indexes waits for a node. A leader may pause that long after failed requests.
const maxCatchUp = 12 * time.Second
