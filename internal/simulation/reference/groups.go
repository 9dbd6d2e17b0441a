package reference

import (
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/workloads"
)

// Groups describe the Raft groups of the nodes, whose names are their numbers. The zero value is a single group.
type Groups struct {
	Count int
	Main  string                    // the group of the steps that name none
	Of    func(workloads.Op) string // returns the group of an operation
	Keys  map[string]string         // a key of each group, which is written at the start and at the end
}

func (g Groups) several() bool { return g.Count > 1 }

// Works reports whether a fault with these parameters can be simulated. The members of several groups cannot change.
func (g Groups) Works(fault schedule.Fault, params schedule.Params) bool {
	name := fault.About().Name
	c := &cluster{options: Options{Groups: g, Schedule: schedule.Schedule{Steps: []schedule.Step{{Fault: name}}}}}
	return c.faults().Supports(name, params)
}

// sendPacket sends the messages of several groups to a member.
func (h *host) sendPacket(packet replica.Packet) {
	c := h.cluster
	from := h.process
	to := c.byMember[packet.To]
	w := h.wires[to.number]
	c.stall(w)
	if c.isBroken(w) {
		return
	}
	c.transmit(w, func() {
		if p := to.process; p != nil && !from.silenced {
			p.input(func() error { return p.groups.Receive(h.member.ID, packet.Data) })
		}
	})
}

// status returns the status of the node, as its HTTP interface reports it.
func (p *process) status() histories.Status {
	of := func(group int) histories.Status {
		s := p.groups.Status(group)
		return histories.Status{Up: true, ID: s.ID, Term: s.Term, Role: s.Role.String(),
			Leader: p.host.cluster.nameOf(s.Leader), Last: s.Last, Commit: s.Commit, Applied: s.Applied, Snapshot: s.Snapshot}
	}
	if p.groups.Len() == 1 {
		return of(0)
	}
	groups := make([]histories.GroupStatus, p.groups.Len())
	for i := range groups {
		groups[i] = histories.GroupStatus{Group: strconv.Itoa(i), Status: of(i)}
	}
	return histories.Status{Up: true, Groups: &groups}
}

// state returns what the node has applied, as its HTTP interface reports it.
func (p *process) state() *histories.State {
	if p.groups.Len() == 1 {
		return new(stateOf(p.replica))
	}
	state := &histories.State{Groups: make(map[string]histories.State)}
	for i := range p.groups.Len() {
		state.Groups[strconv.Itoa(i)] = stateOf(p.groups.Replica(i))
	}
	return state
}

// appliedAlike reports whether the running nodes have applied the same entries of each group.
func (c *cluster) appliedAlike() bool {
	first := slices.IndexFunc(c.hosts, func(h *host) bool { return h.process != nil })
	for _, h := range c.hosts {
		for group := 0; h.process != nil && group < h.process.groups.Len(); group++ {
			if h.process.groups.Status(group).Applied != c.hosts[first].process.groups.Status(group).Applied {
				return false
			}
		}
	}
	return true
}
