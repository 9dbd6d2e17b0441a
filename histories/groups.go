package histories

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// GroupStatus is the status of one of several Raft groups on a node.
type GroupStatus struct {
	// Group is the name of the group. If a name can be used again after its group was deleted, the incarnation follows a
	// "#", as in "orders#17". Two incarnations are two groups.
	Group string `json:"group"`
	// Status.Up is set by [StatusChanges]. In a history it is false if the node has ceased to report the group.
	Status
	// Members are the nodes that vote in the group. Empty: all nodes that report it.
	Members []string `json:"members,omitempty"`
}

// GroupName returns the name of a group without its incarnation.
func GroupName(group string) string {
	name, _, _ := strings.Cut(group, "#")
	return name
}

// CompareGroups orders groups for people: "2" comes before "10".
func CompareGroups(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// EachGroup returns the status of each group; nil if the node has only one, or is down.
func (s *Status) EachGroup() []GroupStatus {
	if s == nil || s.Groups == nil {
		return nil
	}
	return *s.Groups
}

// StatusChanges reduces the polls of one node to what a history records of them. The zero value is ready for use.
type StatusChanges struct {
	known  bool
	last   Status
	groups map[string]GroupStatus
}

// Of takes the result of a poll, and returns the status to record, if anything but the indexes has changed. That has
// only the groups that have changed, and all of them after the node was down.
func (c *StatusChanges) Of(polled Status) (record Status, changed bool) {
	record = polled
	if polled.Groups != nil || !polled.Up {
		record = Status{Up: polled.Up}
	}
	changed = !c.known || record.withoutIndexes() != c.last.withoutIndexes()
	c.known = true
	c.last = record
	if !polled.Up || polled.Groups == nil && len(c.groups) == 0 {
		c.groups = nil
		return record, changed
	}
	var changes []GroupStatus
	now := make(map[string]GroupStatus, len(c.groups))
	for _, g := range polled.EachGroup() {
		g.Up = true
		g.Groups = nil
		g.Loose = g.Loose || polled.Loose
		g.AppliedTerm = polled.AppliedTerm
		before := c.groups[g.Group]
		if g.withoutIndexes() != before.withoutIndexes() || !slices.Equal(g.Members, before.Members) {
			changes = append(changes, g)
		}
		now[g.Group] = g
		delete(c.groups, g.Group)
	}
	for _, gone := range slices.Sorted(maps.Keys(c.groups)) {
		changes = append(changes, GroupStatus{Group: gone})
	}
	c.groups = now
	record.Groups = &changes
	return record, changed || len(changes) > 0
}

func (s Status) withoutIndexes() Status {
	s.Commit, s.Applied, s.Last, s.Snapshot = 0, 0, 0, 0
	return s
}

// SameChange reports whether all states are those after the same change, in each group that they have.
func SameChange(states []State) bool {
	at := make(map[string]uint64)
	for _, state := range states {
		for group, own := range state.Groups {
			if other, known := at[group]; known && other != own.At {
				return false
			}
			at[group] = own.At
		}
		if state.At != states[0].At {
			return false
		}
	}
	return true
}
