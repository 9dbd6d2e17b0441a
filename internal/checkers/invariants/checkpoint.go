package invariants

import (
	"maps"
	"slices"
)

// demands are what events require of the events of other nodes.
type demands struct {
	elections []*leadership
	claims    []claim
	matches   []match
	followed  mark // the highest index that a follower committed
	snapshots []snapshotMark
}

// match is the highest match index of a follower on a leader.
type match struct {
	leadership *leadership
	peer       string
	mark       mark
}

// Checkpoint checks a run in progress, and returns the violations so far. A node writes the lines that explain a
// message before it sends the message. So what the events before one call demand can be checked at the next call, if
// by then all lines have been added that the traces had at the first.
func (c *Checker) Checkpoint() []Violation {
	found := c.checkpoint()
	for _, group := range c.inOrder {
		found, _ = withGroup(found, group.checkpoint(), group.group)
	}
	return found
}

func (c *Checker) checkpoint() []Violation {
	leaderships := c.leadershipsByTerm()
	for _, r := range c.due.elections {
		c.finishElection(r)
	}
	c.finishCompleteness(leaderships)
	c.finishCommits(leaderships)
	c.finishProgress()
	c.finishSnapshots()
	for _, r := range leaderships {
		c.collect(r)
	}
	c.due, c.next = c.next, demands{}
	found := slices.Clone(c.violations)
	for i := range found {
		found[i].Events = slices.Clone(found[i].Events)
	}
	return found
}

// collect moves the demands of a leadership to the others.
func (c *Checker) collect(r *leadership) {
	for _, conf := range r.confs() {
		for _, voter := range slices.Concat(conf.Voters, conf.Outgoing) {
			c.voters[voter] = true
		}
	}
	r.due = r.event != nil && !r.collected
	if r.due {
		r.collected = true
		if !c.options.OneClock { // or it was checked at once
			c.next.elections = append(c.next.elections, r)
		}
	}
	if !c.options.OneClock {
		c.next.claims = append(c.next.claims, r.claims...)
	}
	for _, peer := range slices.Sorted(maps.Keys(r.matches)) {
		c.next.matches = append(c.next.matches, match{r, peer, r.matches[peer]})
	}
	r.claims, r.matches = nil, nil
}
