package reference

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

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
	c := &cluster{options: Options{Groups: g}}
	return c.faults().Supports(fault.About().Name, params)
}

// keys returns a key of each group that no workload uses. A single group has no name.
func (g Groups) keys() map[string]string {
	if !g.several() {
		return map[string]string{"": "capsize-last"}
	}
	return g.Keys
}

// sendPacket sends the messages of several groups to a member.
func (h *host) sendPacket(packet replica.Packet) {
	c, from := h.cluster, h.process
	to := c.byMember[packet.To]
	w := h.wires[to.number]
	if c.stall(w); c.isBroken(w) {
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
			Leader: p.host.cluster.nameOf(s.Leader), Commit: s.Commit, Applied: s.Applied}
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

// writePause is the time between two tries of a write to a group.
const writePause = 50 * time.Millisecond

// writeTimeout is that of a write to a group, which must not fail because of a slow disk.
func (c *cluster) writeTimeout() time.Duration { return max(c.options.OpTimeout, 2*maxSync) }

// askGroups tries something with the key of each group, through one node after the other, until it succeeds or until a
// time. done gets the last error.
func (c *clients) askGroups(
	until time.Duration, try func(ctx context.Context, client *connection, group, key string) error,
	done func(group string, err error),
) {
	cluster, o := c.cluster, &c.cluster.options
	keys := o.Groups.keys()
	for i, group := range slices.SortedFunc(maps.Keys(keys), histories.CompareGroups) {
		c.start(func(t *thread) error {
			for node := i; ; node++ {
				client := newClient(t, o.Nodes[node%len(o.Nodes)], true)
				err := try(cluster.withDeadline(cluster.now+cluster.writeTimeout()), client, group, keys[group])
				if err == nil || cluster.now >= until {
					done(group, err)
					return nil
				}
				t.sleepUntil(cluster.now + writePause)
			}
		})
	}
}

// writeFirst writes to each group before the clients start, and returns the groups that have accepted that so far.
func (c *clients) writeFirst() (written map[string]bool) {
	written = make(map[string]bool)
	c.askGroups(0, func(ctx context.Context, client *connection, _, key string) error {
		_, err := client.Put(ctx, key, 1)
		return err
	}, func(group string, err error) { written[group] = err == nil })
	return written
}

var errMissingValue = errors.New("it answers that the key does not exist")

// writeLast demands of each group that it still has its first write, if it had one, and accepts another.
func (c *clients) writeLast(written map[string]bool, until time.Duration) {
	since := c.cluster.now
	c.askGroups(until, func(ctx context.Context, client *connection, group, key string) error {
		if written[group] {
			if reply, err := client.Get(ctx, key); err != nil || reply.Value.IsNil() {
				return cmp.Or(err, errMissingValue)
			}
		}
		_, err := client.Put(ctx, key, 1)
		return err
	}, func(group string, err error) {
		probe := histories.Event{Process: histories.Observer, Type: histories.Info, F: histories.Probed,
			Key: histories.WriteHealed, Group: group, Since: since}
		if err != nil {
			probe.Error = err.Error()
		}
		if errors.Is(err, errMissingValue) {
			probe.Key = histories.WriteKept
		}
		c.cluster.record(probe)
	})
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
