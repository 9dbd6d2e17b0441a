package checks

// This file has what a script demands of a node that has just completed a procedure, and has got no entry
// since then.
//
// That catches a node whose memory is wrong until the next append repairs it. The check must not accuse a system whose
// followers serve no reads, or a node that is about to apply its last change.

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

var leaderCommits = demands.Demand{
	Key: "new-leader-commits", Checker: demands.Progress, Class: demands.Liveness,
	Met:     "NODE committed a write as the new leader",
	Unmet:   "the node NODE wins elections but commits nothing",
	Excuses: demands.NeedsEveryNode | demands.MayCut | demands.ChoosesNodes,
}

// settleTime is how long two states must differ. Not every change raises the index of a state, so a node may lack one
// for a moment although its index is the same.
const settleTime = time.Second

// Untouched makes the demands. No client may write meanwhile.
type Untouched struct{ *probe.Env }

// CompareStates records the states of two nodes if they keep differing after the same change, so that the checker of
// the states reports them. It records no equal states, because those must not stand in for the final ones.
func (c Untouched) CompareStates(ctx context.Context, node, other string) {
	// After a restore, the same index may stand for another change than before.
	if c.Can.State == nil || c.Groups.Count > 1 || c.Generation.Load() > 0 {
		return
	}
	var own, model histories.State
	isSettled := c.WaitUntil(ctx, settleTime, func() bool {
		var ownErr, modelErr error
		own, ownErr = c.Progress.State(ctx, node)
		model, modelErr = c.Progress.State(ctx, other)
		return ownErr != nil || modelErr != nil || !differAtSameChange(own, model)
	})
	if !isSettled && ctx.Err() == nil {
		c.Record(histories.Event{F: "state", Node: other, State: &model})
		c.Record(histories.Event{F: "state", Node: node, State: &own})
	}
}

// differAtSameChange reports whether two states have the same index, and different values of a part that both have.
func differAtSameChange(a, b histories.State) bool {
	if a.At != b.At {
		return false
	}
	for part, value := range a.Parts {
		if other, has := b.Parts[part]; has && other != value {
			return true
		}
	}
	return false
}

// DemandRead demands that a follower serves a read if the follower control does, and reports whether it was seen to.
func (c Untouched) DemandRead(ctx context.Context, follower, control string) bool {
	if c.Requests.Demand(ctx, []string{control}, 0, c.Requests.Read) != nil || c.mayServeAsLeader(control) {
		return false
	}
	of := probe.Subject{Node: follower, Since: c.History.Elapsed()}
	err := c.Requests.Demand(ctx, []string{follower}, c.DemandLimit(), c.Requests.Read)
	if err != nil && c.mayServeAsLeader(control) {
		return false
	}
	if err != nil {
		err = fmt.Errorf("%w, although the follower %s has served one", err, control)
	}
	return ctx.Err() == nil && c.Demands.RecordForQuorum(ctx, probe.IdleRead, of, err)
}

// mayServeAsLeader reports whether the answers of a node may say nothing about followers, because it leads.
func (c Untouched) mayServeAsLeader(node string) bool {
	leader := c.Leader()
	return leader == node || leader == "" && c.Followers.Get().Refuse
}

// ReportBarrenTerms records that a node has lost its leadership without a commit, in the last of several such attempts.
// ago is the time since it won that election.
func (c Untouched) ReportBarrenTerms(ctx context.Context, node string, attempts int, ago time.Duration) {
	err := fmt.Errorf("in %d attempts in a row, the examined node led a connected quorum and was deposed without a "+
		"commit, whereas it committed as the leader once it had got further entries", attempts)
	c.Demands.RecordForQuorum(ctx, leaderCommits, probe.Subject{Node: node, Since: c.History.Elapsed() - ago}, err)
}
