package replica

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/capsize-raft/capsize/raftnode/raft"
)

// Groups are the replicas of a node, one for each Raft group, as one deterministic state machine. It is used like a
// [Replica], and it is not safe for concurrent use.
//
// A single group behaves exactly like its replica. Several groups share a fixed set of nodes, among which each has its
// own members. A replica that is removed keeps its log and its votes, so it can be added again under the same ID.
//
// The writes of several groups are numbered together, so that one sync covers all of them, and their messages leave as
// [Groups.Packets] instead of in Output.Messages. An idle group sleeps, and each group prefers another node as its
// leader.
type Groups struct {
	config  Config
	outlet  outlet
	all     []group
	peers   []peer // by ID, from 1; this node's element is unused
	now     int    // ticks since the start
	failure error

	touched []*group     // that may have output
	number  uint64       // of the last write
	pending []groupWrite // not durable yet, oldest first
	applied uint64       // sum over the groups
	packets []Packet     // complete ones
	spare   Output       // see Recycle
	scratch []byte
}

// group is a replica, and what its node knows about it.
type group struct {
	*Replica
	index   int
	name    string // in a trace
	touched bool
	applied uint64 // as of its last output
	sent    []sent // like Groups.peers
	sleep   sleep
	balance balance
}

// groupWrite is a write with the number that it has in its group.
type groupWrite struct {
	group  *group
	number uint64
}

// NewGroups combines new replicas, of which there must be at least one. Several must have the same Config.Members.
func NewGroups(replicas []*Replica) *Groups {
	s := &Groups{config: replicas[0].config, all: make([]group, len(replicas))}
	if len(replicas) == 1 {
		s.outlet = single{replicas[0]}
	} else {
		s.outlet = combined{s}
		for _, m := range s.config.Members {
			s.peers = append(s.peers, peer{id: m.ID})
		}
	}
	for i, r := range replicas {
		if len(replicas) > 1 {
			r.nodes = Members{List: s.config.Members}
		}
		s.all[i] = group{Replica: r, index: i, name: strconv.Itoa(i), sent: make([]sent, len(s.peers))}
		s.touch(&s.all[i])
	}
	return s
}

// Len returns the number of groups.
func (s *Groups) Len() int { return len(s.all) }

// Replica returns the replica of a group for reading. Input must go through [Groups.Wake].
func (s *Groups) Replica(group int) *Replica { return s.all[group].Replica }

// Wake returns the replica of a group for input that Groups has no method for, such as a snapshot.
func (s *Groups) Wake(group int) *Replica {
	g := &s.all[group]
	s.wake(g)
	s.touch(g)
	return g.Replica
}

func (s *Groups) touch(g *group) {
	if !g.touched {
		g.touched = true
		s.touched = append(s.touched, g)
	}
}

// Status returns the status of a group.
func (s *Groups) Status(group int) Status {
	status := s.all[group].Status()
	status.Asleep = s.all[group].sleep.asleep
	return status
}

// Applied returns a number that changes when any group has applied entries.
func (s *Groups) Applied() uint64 { return s.outlet.Applied() }

// Err returns the error that stopped a replica, and with it the node.
func (s *Groups) Err() error { return s.outlet.Err() }

// Tick advances the clock by one tick.
func (s *Groups) Tick() {
	s.now++
	s.outlet.ticked()
	for i := range s.all {
		if g := &s.all[i]; !g.sleep.asleep {
			g.Tick()
			s.touch(g)
		}
	}
}

var errNoReplica = errors.New("this node is not a member of the key's group: ask another node")

// Request passes a client's request to the group of its keys, or to Request.Group if it has none.
func (s *Groups) Request(q Request) {
	group := q.Group
	var err error
	switch {
	case q.Kind < Reconfigure:
		group, err = q.Command.Group(len(s.all))
	case group < 0 || group >= len(s.all):
		err = fmt.Errorf("group %d: want 0 to %d", group, len(s.all)-1)
	}
	if err != nil {
		s.Wake(0).reply(Reply{ID: q.ID, Outcome: Refused, Err: fmt.Errorf("%w: %w", ErrInvalid, err)})
		return
	}
	if q.Kind < Reconfigure && len(s.all) > 1 && s.all[group].state.members.wasRemoved(s.config.ID) {
		s.Wake(group).reply(Reply{ID: q.ID, Outcome: Refused, Err: errNoReplica})
		return
	}
	s.Wake(group).Request(q)
}

// Persisted reports that a write is durable, like [Replica.Persisted].
func (s *Groups) Persisted(number uint64) { s.outlet.Persisted(number) }

// TakeSnapshots starts a snapshot of each of these groups, unless it has applied nothing since its last one.
func (s *Groups) TakeSnapshots(groups []int) {
	for _, group := range groups {
		s.all[group].takeSnapshot(true)
		s.touch(&s.all[group])
	}
}

// HasOutput reports whether Output may have work to return.
func (s *Groups) HasOutput() bool { return s.outlet.HasOutput() }

// Output returns the work of many groups, but the snapshots of only one.
func (s *Groups) Output() Output { return s.outlet.Output() }

// collect adds the output of a group to that of the node. It drops Compact, because the disk decides for all groups
// together which part of the log is needed.
func (s *Groups) collect(out *Output, g *group, more *Output) {
	for _, e := range more.Events {
		e.Group = g.name
		out.Events = append(out.Events, e)
	}
	for _, w := range more.Writes {
		s.wake(g) // a heartbeat has changed its term or its commit index
		s.pending = append(s.pending, groupWrite{g, w.Number})
		s.number++
		w.Group = g.index
		w.Number = s.number
		out.Writes = append(out.Writes, w)
	}
	for i := range more.Messages {
		s.send(g, &more.Messages[i])
	}
	for _, m := range more.SendSnapshots {
		s.queueStream(g, m)
	}
	out.Replies = append(out.Replies, more.Replies...)
	if more.Members != nil && g.index == 0 {
		out.Members = more.Members
	}
	out.Group = g.index
	out.SaveSnapshot = more.SaveSnapshot
	s.applied += g.store.Applied() - g.applied
	g.applied = g.store.Applied()
}

// Recycle lets the groups use the lists of a processed Output again, like [Replica.Recycle].
func (s *Groups) Recycle(done Output) { s.outlet.Recycle(done) }

// stream is a snapshot that waits to be sent. A peer receives one at a time.
type stream struct {
	group *group
	raft.Message
}

func (s *Groups) queueStream(g *group, m raft.Message) {
	if p := s.peer(m.To); p != nil {
		p.streams = append(slices.DeleteFunc(p.streams, func(old stream) bool { return old.group == g }), stream{g, m})
	}
}

func (p peer) canStream() bool { return len(p.streams) > 0 && !p.streaming && !p.refused }

// startStream outputs the next snapshot for a peer. That is the group's latest one, because the disk keeps no other.
func (s *Groups) startStream(out *Output) {
	i := slices.IndexFunc(s.peers, peer.canStream)
	if i < 0 {
		return
	}
	p := &s.peers[i]
	next := p.streams[0]
	p.streams = p.streams[1:]
	if status := next.group.Status(); status.Role != raft.Leader || status.Term != next.Term {
		return
	}
	if latest, err := next.group.config.Storage.Snapshot(); err == nil {
		next.Snapshot = latest
	}
	p.streaming = true
	out.Group = next.group.index
	out.SendSnapshots = []raft.Message{next.Message}
}

// SnapshotSent reports whether a snapshot in Output.SendSnapshots was delivered.
func (s *Groups) SnapshotSent(group int, to uint64, delivered bool) {
	if p := s.peer(to); p != nil {
		p.streaming = false
		p.refused = !delivered
	}
	s.Wake(group).SnapshotSent(to, delivered)
}
