package phases

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/statuses"
)

// Some systems promote, demote and remove nodes by themselves. If that is declared, only their lists say who votes. If
// nothing is declared, the run looks at the lists when it has a finding, and records what speaks for such a change.

// listInterval is the time between two lists of a system that manages its members.
const listInterval = 500 * time.Millisecond

// mayManageMembers reports whether it is open who changes the members. Without hosts, only the test can.
func (r *Run) mayManageMembers() bool { return r.Traits.ManagesMembers == nil && r.Hosts != nil }

func (r *Run) recordManagement() {
	if r.Traits.IsSelfManaged() {
		Observed(r.History, histories.Event{F: evidence.MembersManaged})
	}
}

// listOf returns the members that a node lists at once, or nil. Many systems need a quorum for a list.
func (r *Run) listOf(ctx context.Context, node string) []clusters.Member {
	if r.Can.Membership == nil {
		return nil
	}
	ctx, cancel := r.Clock.WithTimeout(ctx, max(r.status.rate.timeout, requestRate.timeout))
	defer cancel()
	list, err := r.Can.Membership.Members(ctx, r.Hosts, node)
	if err != nil || len(list) == 0 {
		return nil
	}
	return list
}

func isJoint(list []clusters.Member) bool {
	return slices.ContainsFunc(list, func(m clusters.Member) bool { return m.Joint })
}

// watchVoters follows the lists of the leader until ctx ends, if its statuses can be judged.
func (r *Run) watchVoters(ctx context.Context) {
	for clock.Sleep(ctx, r.Clock, listInterval) {
		isJudged := false
		r.watch.tell(func(w *statuses.Watcher) { isJudged = w.Seen.Statuses > 0 && !w.HasEnded() })
		if leader, _ := r.Observer.Leader(); isJudged && leader != "" {
			r.followVoters(ctx, leader)
		}
	}
}

// followVoters tells the watcher of the statuses which voters a node lists.
func (r *Run) followVoters(ctx context.Context, node string) {
	list := r.listOf(ctx, node)
	r.watch.tell(func(w *statuses.Watcher) {
		if list == nil || isJoint(list) {
			w.DoubtAll()
			return
		}
		for _, member := range r.Nodes {
			w.Listed(member, stateIn(list, member) == faultspec.Voter, r.History.Elapsed())
		}
	})
}

// countsAllVotes implements [moves.Cluster].CountsAllVotes.
func (r *Run) countsAllVotes(ctx context.Context, node string) bool {
	if !r.Traits.IsSelfManaged() {
		return true
	}
	list := r.listOf(ctx, node)
	lacksVote := func(member string) bool { return stateIn(list, member) != faultspec.Voter }
	return !isJoint(list) && !slices.ContainsFunc(r.Nodes, lacksVote)
}

// reviewVoters records why a node, which has done without some others at a time, may have had other voters than the
// requested ones.
func (r *Run) reviewVoters(ctx context.Context, node string, lacking []string, at time.Duration) {
	if !r.mayManageMembers() {
		return
	}
	if list := r.listOf(ctx, node); list != nil {
		r.recordUnasked(node, list)
		return
	}
	names := strings.Join(lacking, " ")
	Observed(r.History, histories.Event{F: evidence.MembersUnlisted, Node: node, Key: names, Since: at})
}

// reviewMembers looks for a change without a request, after a demand was not met. Several nodes must agree on it, and
// be most of those that answer, because a single node with other members is what a bug leaves behind.
func (r *Run) reviewMembers(ctx context.Context) {
	if !r.mayManageMembers() {
		return
	}
	answers := make(map[string][]clusters.Member)
	counts := make(map[string]int)
	for _, node := range r.Nodes {
		if list := r.listOf(ctx, node); list != nil {
			answers[node] = list
			counts[describeMembers(list)]++
		}
	}
	for _, node := range r.Nodes {
		if list := answers[node]; list != nil && counts[describeMembers(list)] > max(len(answers)/2, 1) {
			r.recordUnasked(node, list)
			return
		}
	}
}

// reviewSilence is [Run.reviewMembers] for a cluster that has served no update for long enough to be accused.
func (r *Run) reviewSilence(ctx context.Context) {
	if r.ServeWithin > 0 && r.History.Elapsed()-time.Duration(r.lastUpdate.Load()) > r.ServeWithin {
		r.reviewMembers(ctx)
	}
}

// recordUnasked records each member in the list of a node that has been as it was requested, and no longer is.
func (r *Run) recordUnasked(node string, list []clusters.Member) {
	for _, member := range r.Nodes {
		state := stateIn(list, member)
		if since, isUnasked := r.requested.isUnasked(member, state); isUnasked {
			text := fmt.Sprintf("on %s, %s is %s although nobody has asked for that", node, member, state)
			Observed(r.History, histories.Event{F: evidence.MembersUnasked, Node: member, Since: since, Error: text})
		}
	}
}
