package live

// This file counts the Raft groups that each node leads, from the changes of its status that a history records.

import "github.com/capsize-raft/capsize/histories"

// maxGroups bounds the memory, however many groups a run creates.
const maxGroups = 100_000

// LeadCounts has the groups of each node. The zero value is ready for use.
type LeadCounts struct {
	leads map[string]map[string]bool // by node, whether it leads each group that it has
}

// Observe takes the next recorded status of a node.
func (n *LeadCounts) Observe(node string, status *histories.Status) {
	if n.leads == nil {
		n.leads = make(map[string]map[string]bool)
	}
	if n.leads[node] == nil || !status.Up {
		n.leads[node] = make(map[string]bool)
	}
	for _, g := range status.EachGroup() {
		delete(n.leads[node], g.Group)
		if g.Up && len(n.leads[node]) < maxGroups {
			n.leads[node][g.Group] = g.Role == "leader"
		}
	}
}

// By returns the number of groups that a node leads.
func (n *LeadCounts) By(node string) (count int) {
	for _, leads := range n.leads[node] {
		if leads {
			count++
		}
	}
	return count
}

// Groups returns the number of groups on the nodes that are up, and how many of them have a leader.
func (n *LeadCounts) Groups() (all, led int) {
	groups := make(map[string]bool)
	for _, own := range n.leads {
		for group, leads := range own {
			if leads && !groups[group] {
				led++
			}
			groups[group] = groups[group] || leads
		}
	}
	return len(groups), led
}
