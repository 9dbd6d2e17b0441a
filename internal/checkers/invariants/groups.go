package invariants

import (
	"cmp"
	"maps"
	"slices"
)

// The events of several Raft groups have nothing to do with each other, so a [Checker] passes those of each group to a
// checker of its own, and combines the reports.

// checkerOf returns the checker of a group. A new one knows what has been said about the traces of whole nodes.
func (c *Checker) checkerOf(group string) *Checker {
	own := c.groups[group]
	if own == nil {
		own = New(c.options)
		own.group = group
		own.dataLost = c.dataLost
		maps.Copy(own.holes, c.holes)
		maps.Copy(own.voters, c.voters)
		c.groups[group] = own
		c.inOrder = append(c.inOrder, own)
	}
	return own
}

// maxGroupViolations bounds the violations that are listed of all groups together.
const maxGroupViolations = 64

// withGroup appends the violations of a group, as far as there is room. It also returns the number of the others.
func withGroup(all, found []Violation, group string) ([]Violation, int) {
	listed := min(len(found), max(0, maxGroupViolations-len(all)))
	for _, v := range found[:listed] {
		v.Group = group
		for i := range v.Events {
			v.Events[i].Group = group
		}
		all = append(all, v)
	}
	return all, len(found) - listed
}

// addGroup adds the report of a group.
func (r *Report) addGroup(of Report, group string) {
	var unlisted int
	r.Violations, unlisted = withGroup(r.Violations, of.Violations, group)
	r.More += of.More + unlisted
	for i, times := range of.Checks {
		r.Checks[i] += times
	}
	for _, u := range of.Undecided {
		same := func(other Undecided) bool { return other.Invariant == u.Invariant && other.Reason == u.Reason }
		if at := slices.IndexFunc(r.Undecided, same); at >= 0 {
			r.Undecided[at].Times += u.Times
		} else {
			r.Undecided = append(r.Undecided, u)
		}
	}
	for node, why := range of.Incomplete {
		if r.Incomplete == nil {
			r.Incomplete = make(map[string]string)
		}
		r.Incomplete[node] = cmp.Or(r.Incomplete[node], "in group "+group+", "+why)
	}
}
