package schedule

import (
	"errors"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// ChangesGroup reports whether the fault changes or deletes one of several Raft groups.
func (a About) ChangesGroup() bool {
	return a.Effect.MovesReplicas || a.Name == "recreate-group"
}

// errGroupChanges means that a step must wait for the end of another one.
var errGroupChanges = errors.New("another step changes the members of the same Raft group")

// excludes reports whether two steps cannot be active together, because one changes a Raft group whose members the
// other one changes too. A change of the cluster's members concerns all groups.
func (p Planned) excludes(other Planned) bool {
	a, b := describedAs(p.Fault), describedAs(other.Fault)
	switch {
	case a.Effect.MovesReplicas && b.Effect.MovesReplicas:
		return p.Group == other.Group
	case a.ChangesGroup() && b.ChangesGroup():
		return p.Fault == other.Fault
	}
	return a.ChangesGroup() && other.changesAllGroups() || b.ChangesGroup() && p.changesAllGroups()
}

// describedAs returns the description of a fault without building it again, which is too slow for a simulation.
func describedAs(fault string) *About {
	for i := range descriptions {
		if descriptions[i].Name == fault {
			return &descriptions[i]
		}
	}
	return new(About)
}

func (p Planned) changesAllGroups() bool {
	transfersOne := p.About().Effect.TransfersLeadership && p.NamesGroup
	return p.About().ChangesMembers() && !transfersOne
}

// candidates returns the nodes among which a step finds its target. For a change of one group's members or leader, a
// follower is one of that group.
func (l *Leadership) candidates(p Planned, nodes []string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	voters := lists.Filter(nodes, func(node string) bool { return slices.Contains(l.voters[p.Group], node) })
	changesGroup := p.About().Effect.TransfersLeadership || p.About().ChangesGroup()
	if len(voters) > 1 && p.Target == Follower && changesGroup {
		return voters
	}
	return nodes
}

// noteVoters keeps the voters that a leader reports. The caller has the lock.
func (l *Leadership) noteVoters(g histories.GroupStatus) {
	if g.Role != "leader" {
		return
	}
	if l.voters == nil {
		l.voters = make(map[string][]string)
	}
	l.voters[histories.GroupName(g.Group)] = g.Members
}
