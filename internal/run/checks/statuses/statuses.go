// Package statuses judges the statuses of the nodes while the faults last, and confirms what they suggest.
//
// It catches a leader that commits without a majority, a node that loses committed entries, and a leader without a
// vote, before Raft has repaired the damage. A status may lag behind its node, or its indexes may mean something other
// than in the Raft paper, and neither must be accused. So a status only raises a suspicion, and the check cuts the
// links to preserve the evidence until later statuses confirm it. [CheckIndexes] tests the meaning of the indexes on
// the healed cluster. [Checker] reports a violation only if the history has both results.
//
// # What is set aside
//
// The excuse unconfirmed-suspicion (fact) drops a violation that one status shows and later statuses do not. The excuse
// misread-indexes (control) drops a confirmed violation if the indexes are wrong in the healed cluster too. The verdict
// line then says so, and the rule of that run does not count as held.
package statuses

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Check passes statuses and faults to a [watcher], and acts on its suspicions. It is safe for concurrent use.
type Check struct {
	*probe.Env
	Members *members.Check
	// Perform adds a step to the running nemesis, and returns a function that ends it.
	Perform func(step schedule.Step, listen func(histories.Event)) (end func())

	// watcher is nil if the statuses are not judged. Its content and the later fields are guarded by mu.
	watcher *watcher
	mu      hooks.Mutex
	// mayCut is true once a partition has taken effect, which shows that the system and the user accept another one.
	mayCut bool
	cuts   int
	// endCut is nil unless the links are cut for the open suspicion.
	endCut       func()
	hasConcluded atomic.Bool
	isConfirmed  atomic.Bool
	// wasWithinLog is true if no commit index had exceeded its last index when a suspicion was confirmed.
	wasWithinLog atomic.Bool
}

// maxCuts bounds how often a status that merely lags can disturb a test.
const maxCuts = 3

// Begin begins to judge the statuses, if the system runs on hosts and has only one Raft group. It must be called before
// the nodes are polled.
func (c *Check) Begin() {
	if c.Hosts == nil || c.Groups.Count > 1 {
		return
	}
	c.watcher = newWatcher(clusterTraits{
		Nodes: c.Nodes, AllVote: c.NeedsMajority(), IsDurable: c.Adapter.Process(c.Hosts, c.Nodes[0]).Data != "",
		IsSelfManaged: c.Traits.IsSelfManaged(), IsOwn: c.OwnNodes,
	})
	for _, node := range c.InitialLearners {
		c.watcher.Doubt(node)
	}
	c.Members.OnRequest = func(node string, delta int) { c.locked(func() { c.watcher.AddRequests(node, delta) }) }
	c.Members.OnListed = c.noteListed
	c.Statuses.OnPoll = c.judgeStatus
	c.Observer.OnFault.Store(new(c.judgeFault))
}

// locked calls f with the lock, unless the statuses are not judged.
func (c *Check) locked(f func()) {
	defer c.mu.Lock().Unlock()
	if c.watcher != nil {
		f()
	}
}

func (c *Check) noteListed(node string, state faultspec.State) {
	c.locked(func() { c.watcher.Listed(node, state == faultspec.Voter, c.History.Elapsed()) })
}

func (c *Check) judgeStatus(ctx context.Context, node string, status histories.Status, asked time.Duration) {
	var s *suspicion
	c.locked(func() { s = c.watcher.Answer(node, status, asked, c.History.Elapsed()) })
	if s != nil && s.State == Open {
		c.investigate(ctx, s)
	} else {
		c.conclude(s)
	}
}

func (c *Check) judgeFault(f *histories.Fault) {
	var s *suspicion
	cutsLinks := schedule.Planned{Fault: f.Name}.About().Effect.CutsLinks
	c.locked(func() {
		c.mayCut = c.mayCut || cutsLinks && f.Phase == histories.TookEffect
		s = c.watcher.Fault(f, c.History.Elapsed())
	})
	c.conclude(s)
}

// investigate cuts all links between the nodes until a suspicion has ended. Leaving the links as they are would not
// preserve the evidence, because a new leader soon gives its followers other entries with the same indexes.
func (c *Check) investigate(ctx context.Context, s *suspicion) {
	cuts := false
	c.locked(func() { cuts = s.NeedsCut() && c.mayCut && c.cuts < maxCuts })
	if cuts {
		pairs := strings.Join(schedule.PairNames(schedule.AllPairs(c.Nodes)), ",")
		step := moves.Partition.With("pairs", pairs).Step()
		step.Duration = 2 * ConfirmationTime
		end := c.Perform(step, func(histories.Event) {})
		c.locked(func() {
			c.cuts++
			c.endCut = end
		})
	}
	switch {
	case s.Invariant == invariants.CommitSafety:
	case c.Traits.IsSelfManaged():
		c.updateVoters(ctx, s.Node)
	case c.MayManageMembers():
		Unasked{Env: c.Env, Members: c.Members}.ReviewNode(ctx, s.Node, s.Witnesses, s.Since)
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
			c.locked(func() { c.watcher.Doubt(other) })
		}
	}
}

// conclude records a suspicion that has ended, if there is one, and restores the links. Only the first unconfirmed
// suspicion is set aside.
func (c *Check) conclude(s *suspicion) {
	if s == nil {
		return
	}
	var endCut func()
	isFirst := !c.hasConcluded.Swap(true)
	c.locked(func() {
		endCut = c.endCut
		c.endCut = nil
	})
	switch {
	case s.State == Confirmed:
		c.isConfirmed.Store(true)
		c.locked(func() { c.wasWithinLog.Store(c.watcher.Seen.behind == 0) })
		c.Record(s.Events()...)
	case isFirst:
		// No system promises that a status is current, so only the later ones can turn it into evidence.
		const subject = "a status has suggested a violation that later statuses did not confirm"
		c.SetAside(unconfirmed, subject, s.Text)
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
		c.locked(func() { isJudged = c.watcher.Seen.Statuses > 0 && !c.watcher.hasEnded })
		if leader := c.Leader(); isJudged && leader != "" {
			c.updateVoters(ctx, leader)
		}
	}
}

// updateVoters tells the watcher of the statuses which voters a node lists.
func (c *Check) updateVoters(ctx context.Context, node string) {
	list := c.Members.Peek(ctx, node)
	c.locked(func() {
		if list == nil || members.IsJoint(list) {
			c.watcher.DoubtAll()
			return
		}
		for _, member := range c.Nodes {
			c.watcher.Listed(member, members.StateIn(list, member) == faultspec.Voter, c.History.Elapsed())
		}
	})
}

// AwaitOpen waits until the open suspicion has ended, if there is one. The faults must not be healed before that.
func (c *Check) AwaitOpen(ctx context.Context) {
	c.WaitUntil(ctx, 2*ConfirmationTime, func() bool {
		isOpen := false
		c.locked(func() { isOpen = c.watcher.open != nil })
		return !isOpen
	})
}

// End stops judging, and returns what the statuses have shown. It returns nil if they were not judged.
func (c *Check) End() (seen *Seen) {
	var s *suspicion
	c.locked(func() {
		s = c.watcher.End()
		seen = new(c.watcher.Seen)
	})
	c.conclude(s)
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
		const why = "the plan has --ignore-indexes, which a search sets when a test has refuted them"
		c.Record(histories.Event{F: watchEvent, Key: indexesIgnored, Error: why})
		return
	}
	isConfirmed := c.isConfirmed.Load()
	isWanted := !c.Disturbed
	if isConfirmed {
		isWanted = !c.OwnNodes
	}
	if seen.Statuses == 0 || !isWanted || !c.Recovery.Healed || !c.MayProbe(ctx) {
		c.Record(seen.Events(errUntested)...)
		return
	}
	if isConfirmed && c.Observer.Crashes.Load() > 0 {
		c.Sleep(ctx, firstSample)
	}
	problem := CheckIndexes(ctx, Healthy{
		Nodes: c.Nodes, Clock: c.Clock, Status: c.Statuses.Current, CatchUp: maxCatchUp,
		Write: func(ctx context.Context) error {
			return c.Requests.DemandWrite(ctx, c.LeaderFirst(c.Nodes), c.DemandLimit())
		},
	}, *seen)
	switch {
	case ctx.Err() != nil:
		problem = errUntested
	case errors.Is(problem, errBeyondLog) && c.wasWithinLog.Load():
		problem = fmt.Errorf("%w; %w", problem, errMayBeDamage)
	}
	c.Record(seen.Events(problem)...)
	if isConfirmed && problem != nil && !errors.Is(problem, errUntested) {
		c.SetAside(excuseOfIndexes(problem), "the statuses suggest a violation, but their indexes have failed a test",
			problem.Error())
	}
}

// excuseOfIndexes returns the excuse for a confirmed suspicion, given the error of [CheckIndexes]. It proves nothing
// that no status had an uncommitted entry, because a leader that commits without waiting for anybody has none either.
// Nor does a log that ends below its commit index only afterwards, because a new leader may have cut off committed
// entries.
func excuseOfIndexes(problem error) grounds.Excuse {
	switch {
	case errors.Is(problem, errNeverAhead):
		return grounds.ByGuess("unshown-indexes", "if `last` leaves out uncommitted entries, remove it from `status`")
	case errors.Is(problem, errMayBeDamage):
		return grounds.ByGuess("unshown-indexes", "if `last` is not the index of the last entry, remove it from `status`")
	}
	return grounds.ByControl("misread-indexes")
}

// firstSample is how long the test of the indexes waits after a restart. A node that samples its indexes may report the
// current ones until its first sample, and would then pass the test. The usual periods are at most ten seconds.
const firstSample = 11 * time.Second

// maxCatchUp is how long the test of the indexes waits for a node. A leader may pause that long after failed requests.
const maxCatchUp = 12 * time.Second
