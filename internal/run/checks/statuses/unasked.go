package statuses

// This file looks for changes of the members that nobody has requested, once another check has found something.
//
// Some systems promote, demote and remove nodes by themselves without declaring it. A demand that assumes the requested
// voters would then accuse a correct system, so this check records the evidence from which the table of excuses doubts
// such a finding. It must not excuse a bug, so a single node that lists other members is not enough after an unmet
// demand.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
)

// Unasked reviews the lists of the members.
type Unasked struct {
	*probe.Env
	Members *members.Check
}

// ReviewAll is called after an unmet demand. It records a change only if at least two nodes, and most of the nodes that
// answer, list the same members.
func (c Unasked) ReviewAll(ctx context.Context) {
	if !c.MayManageMembers() {
		return
	}
	answers := make(map[string][]clusters.Member)
	counts := make(map[string]int)
	for _, node := range c.Nodes {
		if list := c.Members.Peek(ctx, node); list != nil {
			answers[node] = list
			counts[members.Describe(list)]++
		}
	}
	for _, node := range c.Nodes {
		if list := answers[node]; list != nil && counts[members.Describe(list)] > max(len(answers)/2, 1) {
			c.recordUnasked(node, list)
			return
		}
	}
}

// ReviewNode is called when a node has committed an entry or won an election without the lacking nodes. It records the
// changes that the node lists, or else that it gave no list.
func (c Unasked) ReviewNode(ctx context.Context, node string, lacking []string, at time.Duration) {
	if !c.MayManageMembers() {
		return
	}
	if list := c.Members.Peek(ctx, node); list != nil {
		c.recordUnasked(node, list)
		return
	}
	names := strings.Join(lacking, " ")
	c.Record(histories.Event{F: evidence.MembersUnlisted, Node: node, Key: names, Since: at})
}

// recordUnasked records each member in a node's list that has left its requested state.
func (c Unasked) recordUnasked(node string, list []clusters.Member) {
	for _, member := range c.Nodes {
		state := members.StateIn(list, member)
		if since, isUnasked := c.Members.Requested.IsUnasked(member, state); isUnasked {
			text := fmt.Sprintf("on %s, %s is %s although nobody has asked for that", node, member, state)
			c.Record(histories.Event{F: evidence.MembersUnasked, Node: member, Since: since, Error: text})
		}
	}
}

// CountsAllVotes reports whether a node counts every node as a voter. That is in doubt only if the system declares that
// it manages its members.
func (c Unasked) CountsAllVotes(ctx context.Context, node string) bool {
	if !c.Traits.IsSelfManaged() {
		return true
	}
	list := c.Members.Peek(ctx, node)
	lacksVote := func(member string) bool { return members.StateIn(list, member) != faultspec.Voter }
	return !members.IsJoint(list) && !slices.ContainsFunc(c.Nodes, lacksVote)
}
