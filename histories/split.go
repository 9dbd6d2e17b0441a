package histories

import (
	"cmp"
	"maps"
	"slices"
)

// Split is the history of a system with several Raft groups, divided into one history for each group.
type Split struct {
	events []Event
	shared []int // the positions of the events that concern all groups of a node
	groups map[string]*groupEvents
	latest map[string]string // the incarnation that a plain name stands for
}

// groupEvents is what a history has about one group.
type groupEvents struct {
	parts    []part
	replicas map[string]bool // the nodes that have reported the group, and whether they still do
	members  []string        // as a leader has listed them last
	voters   []string        // all that leaders have listed
	fewest   int             // in one of those lists
}

// part is an event of a group. Of an event about several groups it has that group's status or state.
type part struct {
	position int
	status   *Status
	state    *State
}

// SplitGroups divides a history by groups. Operations and probes belong to the latest incarnation of their group.
func SplitGroups(events []Event) *Split {
	s := &Split{events: events, groups: make(map[string]*groupEvents), latest: make(map[string]string)}
	for i := range slices.Backward(events) { // before any report, a name stands for its first incarnation
		for _, g := range events[i].Status.EachGroup() {
			s.latest[GroupName(g.Group)] = g.Group
		}
	}
	open := make(map[int]*groupEvents) // by process
	for i := range events {
		switch e := &events[i]; {
		case e.Process >= 0 && open[e.Process] != nil:
			open[e.Process].parts = append(open[e.Process].parts, part{position: i})
			delete(open, e.Process)
		case e.Group != "":
			open[e.Process] = s.add(e.Group, part{position: i})
		case e.Status != nil && e.Status.Up:
			for j := range e.Status.EachGroup() {
				s.addStatus(i, &(*e.Status.Groups)[j])
			}
		case e.State != nil:
			for group, state := range e.State.Groups {
				s.add(group, part{position: i, state: &state}).replicas[e.Node] = true
			}
		case e.Process < 0 && e.Clock == nil:
			s.shared = append(s.shared, i)
		}
	}
	return s
}

func (s *Split) add(group string, p part) *groupEvents {
	group = cmp.Or(s.latest[group], group)
	if s.groups[group] == nil {
		s.groups[group] = &groupEvents{replicas: make(map[string]bool)}
	}
	g := s.groups[group]
	g.parts = append(g.parts, p)
	return g
}

func (s *Split) addStatus(position int, status *GroupStatus) {
	if s.groups[status.Group] == nil {
		s.latest[GroupName(status.Group)] = status.Group
	}
	g := s.add(status.Group, part{position: position, status: &status.Status})
	g.replicas[s.events[position].Node] = status.Up
	if n := len(status.Members); n > 0 && status.Role == "leader" { // the list of a follower may be incomplete
		g.members = status.Members
		g.fewest = min(n, cmp.Or(g.fewest, n))
		g.voters = slices.Compact(slices.Sorted(slices.Values(append(g.voters, status.Members...))))
	}
}

// find returns a group, or the latest one with that name.
func (s *Split) find(group string) *groupEvents {
	return cmp.Or(s.groups[group], s.groups[s.latest[group]], new(groupEvents))
}

// Names returns the groups with their incarnations, in the order of [CompareGroups]. It is empty for a single group.
func (s *Split) Names() []string { return slices.SortedFunc(maps.Keys(s.groups), CompareGroups) }

// Events returns the history as if the system had only one of the groups: the operations on its keys, its statuses and
// states, the faults, and what happened to the nodes that have it. The events keep their indexes.
func (s *Split) Events(group string) []Event {
	g := s.find(group)
	events := make([]Event, 0, len(g.parts)+len(s.shared))
	shared := s.shared
	addShared := func(before int) {
		for ; len(shared) > 0 && shared[0] < before; shared = shared[1:] {
			e := &s.events[shared[0]]
			if _, has := g.replicas[e.Node]; has || len(g.replicas) == 0 || e.Status == nil && e.F != "state" {
				events = append(events, *e)
			}
		}
	}
	for _, p := range g.parts {
		addShared(p.position)
		e := s.events[p.position]
		e.Status, e.State = p.status, p.state
		events = append(events, e)
	}
	addShared(len(s.events))
	return events
}

// Members returns the nodes of a group at the end: those that its leader has listed, or else those that report it.
func (s *Split) Members(group string) (nodes []string) {
	g := s.find(group)
	for node, still := range g.replicas {
		if still && g.members == nil {
			nodes = append(nodes, node)
		}
	}
	return slices.SortedFunc(slices.Values(append(nodes, g.members...)), CompareGroups)
}

// Voters returns the nodes that have voted in a group at any time, and the smallest number of voters that it has had.
// Without lists of members, all nodes that have reported the group count as voters.
func (s *Split) Voters(group string) (nodes []string, fewest int) {
	g := s.find(group)
	if g.voters != nil {
		return g.voters, g.fewest
	}
	return slices.Sorted(maps.Keys(g.replicas)), cmp.Or(len(s.Members(group)), len(g.replicas))
}
