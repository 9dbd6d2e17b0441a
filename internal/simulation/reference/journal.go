package reference

import (
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// journal passes the protocol events of a host's node to the checker of Raft's invariants, and to its trace if
// there is one.
type journal struct {
	cluster     *cluster
	owner       string // the host
	self        string
	incarnation uint64
	seq         map[string]uint64 // by group
	file        io.WriteCloser    // nil: no trace
	trace       *trace.Writer     // of the current incarnation
}

func newJournal(c *cluster, host string) *journal {
	j := &journal{cluster: c, owner: host}
	if c.options.Trace != nil {
		j.file = c.options.Trace(host)
	}
	return j
}

// identity is a member's name in a trace, as in package server.
func identity(id uint64, name string) string { return fmt.Sprintf("%s#%d", name, id) }

// open begins a new incarnation of a member.
func (j *journal) open(self replica.Member, incarnation uint64) {
	j.self, j.incarnation, j.seq = called(self.ID), incarnation, make(map[string]uint64)
	if j.file != nil {
		names := trace.Names{}
		for _, m := range append(j.cluster.first, self) {
			names[m.ID] = identity(m.ID, m.Name)
		}
		j.trace = trace.NewWriter(j.file, self.ID, incarnation, names, func() time.Time { return Epoch.Add(j.cluster.now) })
	}
}

// name sets the names of members in the trace.
func (j *journal) name(members *replica.Members) {
	for _, m := range members.List {
		if j.trace != nil {
			j.trace.Name(m.ID, identity(m.ID, m.Name))
		}
	}
}

func (j *journal) write(events []trace.Event) error {
	j.cluster.traced += uint64(len(events))
	for i := range events {
		group := events[i].Group
		j.seq[group]++
		var e invariants.Event
		convert(&events[i], &e)
		e.Seq, e.Incarnation, e.Time = j.seq[group], j.incarnation, int64(j.cluster.now)
		e.Node, e.Owner, e.Group = j.self, j.owner, group
		j.cluster.invariants.Add(e)
		if events[i].Kind == trace.Leader && group == j.cluster.options.Groups.Main {
			j.cluster.elected(j.owner)
		}
		j.cluster.observe(j.owner, &events[i])
	}
	if j.trace != nil {
		return j.trace.Write(events)
	}
	return nil
}

var kinds = [...]invariants.Kind{
	trace.Boot: invariants.Boot, trace.Term: invariants.Term, trace.Campaign: invariants.Campaign,
	trace.VotePersist: invariants.VotePersist, trace.VoteSend: invariants.VoteSend, trace.Leader: invariants.Leader,
	trace.StepDown: invariants.StepDown, trace.Append: invariants.Append, trace.ConfAppend: invariants.ConfAppend,
	trace.Truncate: invariants.Truncate, trace.Persist: invariants.Persist, trace.AckSend: invariants.AckSend,
	trace.Commit: invariants.Commit, trace.Apply: invariants.Apply, trace.ConfApply: invariants.ConfApply,
	trace.SnapTake: invariants.SnapTake, trace.SnapInstall: invariants.SnapInstall, trace.Compact: invariants.Compact,
	trace.Progress: invariants.Progress, trace.ReadConfirm: invariants.ReadConfirm,
	trace.ReadStart: invariants.ReadStart, trace.ReadIndex: invariants.ReadIndex,
	trace.ReadServe: invariants.ReadServe, trace.PreVoteSend: invariants.PreVoteSend,
}

// convert sets what [invariants.Decode] reads from the event's line in a trace, without the time for JSON.
func convert(e *trace.Event, out *invariants.Event) {
	out.Kind = kinds[e.Kind]
	switch e.Kind {
	case trace.Boot:
		out.Term, out.Vote, out.Commit, out.Applied = e.T, called(e.Node), e.Commit, e.Applied
		out.Last, out.LastTerm, out.Hash = e.Last, e.LastTerm, invariants.Hash(e.Hash)
		out.SnapIndex, out.SnapTerm, out.Conf = e.Snap, e.SnapTerm, conf(&e.Conf)
	case trace.Term, trace.Campaign, trace.StepDown:
		out.Term = e.T
	case trace.VotePersist:
		out.Term, out.Candidate = e.T, called(e.Node)
	case trace.VoteSend:
		out.Term, out.To, out.Granted = e.T, called(e.Node), e.Granted
		out.CandLast = invariants.Position{Term: e.LastTerm, Index: e.Last}
	case trace.Leader:
		out.Term, out.Last, out.LastTerm, out.Hash = e.T, e.Last, e.LastTerm, invariants.Hash(e.Hash)
		out.Conf, out.Voters = conf(&e.Conf), all(e.Voters)
	case trace.ConfAppend:
		out.Index, out.Old = e.I, conf(&e.Conf)
		if e.New != nil {
			out.New = conf(e.New)
		}
	case trace.Truncate:
		out.From = e.I
	case trace.Persist:
		out.UpTo, out.UpToTerm, out.Term, out.Vote, out.Commit = e.Last, e.LastTerm, e.T, called(e.Node), e.Commit
	case trace.AckSend:
		out.To, out.Term, out.Index = called(e.Node), e.T, e.I
	case trace.ReadConfirm, trace.PreVoteSend:
		out.To, out.Term = called(e.Node), e.T
	case trace.ConfApply:
		out.Index, out.Conf = e.I, conf(&e.Conf)
	case trace.SnapTake, trace.SnapInstall:
		out.Conf = conf(&e.Conf)
		fallthrough
	case trace.Append, trace.Commit, trace.Apply:
		out.Index, out.Term, out.Hash, out.Digest, out.Role = e.I, e.T, invariants.Hash(e.Hash),
			invariants.Hash(e.Digest), e.Role
	case trace.Compact:
		out.Index = e.I
	case trace.Progress:
		out.Term, out.Peer, out.Match, out.Next = e.T, called(e.Node), e.Last, e.Next
	case trace.ReadStart, trace.ReadIndex, trace.ReadServe:
		out.ID, out.Index, out.Applied = e.ID, e.I, e.Applied
	}
}

// called returns the name of a member for the checker, which knows members by their IDs.
func called(id uint64) string {
	switch {
	case id == raft.None:
		return ""
	case id < uint64(len(usualNames)):
		return usualNames[id]
	}
	return "#" + strconv.FormatUint(id, 10)
}

var usualNames = func() (names [64]string) {
	for id := range names {
		names[id] = "#" + strconv.Itoa(id)
	}
	return names
}()

func all(ids []uint64) []string {
	return lists.Map(ids, called)
}

func conf(c *trace.Conf) *invariants.Conf {
	return &invariants.Conf{
		Voters: all(c.Voters), Outgoing: all(c.Outgoing), Learners: all(c.Learners), Next: all(c.Next), AutoLeave: c.Auto,
	}
}
