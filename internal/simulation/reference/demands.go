package reference

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/disturb"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

var (
	quorumServed = demands.Demand{
		Key: histories.QuorumServed, Checker: demands.Progress, Class: demands.Liveness,
		Met:     "bare quorums served",
		Unmet:   "a quorum that can elect a leader does not serve",
		Excuses: demands.NeedsEveryNode,
	}
	answerCurrent = demands.Demand{
		Key: histories.AnswerCurrent, Checker: demands.Progress, Class: demands.Safety,
		Unmet: "an answer of NODE is stale",
	}
	crashSurvived = demands.Demand{
		Key: histories.CrashSurvived, Checker: demands.Progress, Class: demands.Safety,
		Unmet: "the node NODE would not recover from a crash",
	}
	membersRestored = demands.Demand{
		Key: histories.MembersRestored, Checker: demands.Membership, Class: demands.Liveness,
		Unmet:   "the members could not be changed to make NODE a voter again",
		Excuses: demands.DuringFaults,
	}
)

// demand is something that the cluster must achieve in a [walk], while no node and no link changes.
type demand struct {
	kind   demands.Demand
	node   string      // is named in the event
	what   string      // has not happened if it is not met
	isOwed func() bool // Raft promises it in the present state
	try    func()      // sends its requests; it may be nil
	isMet  func() bool
}

const (
	// demandLimit is how long a demand must be owed without any progress until that is a violation. It allows for about
	// a hundred elections.
	demandLimit = time.Minute
	// excusedElections is the number of election timeouts after which a demand that is not owed is dropped.
	excusedElections = 4
	demandPoll       = heartbeatTicks * tick
)

// demand reports whether a demand was met.
func (w *walk) demand(d demand) bool {
	began := w.now
	owedSince, lastOwed, nextTry := w.now, w.now, w.now
	goal := slices.Max(lists.Map(w.hosts, func(h *host) uint64 { return h.lastEntry().Index }))
	replicated := w.replicatedUpTo(goal)
	for !d.isMet() {
		if d.isOwed() {
			lastOwed = w.now
		} else {
			owedSince = w.now
		}
		if now := w.replicatedUpTo(goal); now > replicated {
			replicated = now
			owedSince = w.now
		}
		switch {
		case w.isOver(), w.now-lastOwed > excusedElections*w.electionTime(), w.now-began > 3*demandLimit:
			return false
		case w.now-owedSince > demandLimit:
			w.violate(d.kind, d.node, owedSince, fmt.Errorf("%s, although %s were connected: %s", d.what,
				hostNames(w.quorum), lists.Join(w.hosts, "; ", (*host).describe)))
			return false
		case d.try != nil && w.now >= nextTry:
			d.try()
			nextTry = w.now + max(demandPoll, (w.now-began)/4)
		}
		w.runUntil(w.now+demandPoll, d.isMet)
	}
	if !w.met[d.kind.Key+d.node] {
		w.met[d.kind.Key+d.node] = true
		w.recordProbe(d.kind, d.node, began, nil)
	}
	return true
}

// replicatedUpTo returns a number that grows while any node catches up with the entries up to an index.
func (w *walk) replicatedUpTo(index uint64) (sum uint64) {
	for _, h := range w.hosts {
		sum += min(h.lastEntry().Index, index)
	}
	return sum
}

func (w *walk) violate(kind demands.Demand, node string, since time.Duration, err error) {
	if !w.isOver() {
		w.recordProbe(kind, node, since, err)
	}
}

// recordProbe records the result of a demand.
func (c *cluster) recordProbe(kind demands.Demand, node string, since time.Duration, err error) {
	event := histories.Event{
		Process: histories.Observer, Type: histories.Info, F: histories.Probed, Key: kind.Key, Node: node, Since: since,
	}
	if err != nil {
		event.Error = err.Error()
		c.refuted = true
	}
	c.history.Record(event)
}

// makeDemands makes some of the demands. Many rounds begin with a read, because a write can repair a follower. The walk
// ends if even all nodes together cannot elect a leader, which the loss of a replaced member can cause.
func (w *walk) makeDemands() {
	if !w.demandAnswer(oneOf(w, walkRead, walkWrite)) {
		w.isStuck = len(w.quorum) == len(w.hosts)
		return
	}
	for _, h := range w.hosts { // a deposed leader may still believe that it leads
		w.send(h, walkRead, func(replica.Reply) {})
	}
	w.startNewMembers(false)
	for _, h := range w.hosts {
		w.demandCatchUp(h)
	}
	switch w.random.IntN(6) {
	case 0:
		w.demandTransfer(oneOf(w, w.quorum...))
	case 1:
		w.demandChange()
	}
}

func (w *walk) hasQuorum() bool { return canElect(w.quorum) }

// askLeaders returns a function that sends a request to every node that believes that it leads, and one that reports
// whether any has succeeded.
func (w *walk) askLeaders(request func(leader *host) replica.Request) (try func(), succeeded func() bool) {
	done := false
	try = func() {
		for _, h := range lists.Filter(w.hosts, (*host).leads) {
			w.send(h, request(h), func(reply replica.Reply) { done = done || reply.Outcome == replica.Done })
		}
	}
	return try, func() bool { return done }
}

func (w *walk) demandAnswer(q replica.Request) bool {
	try, succeeded := w.askLeaders(func(*host) replica.Request { return q })
	return w.demand(demand{
		kind: quorumServed, what: fmt.Sprintf("no %v succeeded", q.Command.Op),
		isOwed: w.hasQuorum, try: try, isMet: succeeded,
	})
}

// demandChange demands a change without effect, which has to wait for earlier ones like any other. It also writes,
// because a leader that could not leave a joint configuration during a transfer tries again at its next entry.
func (w *walk) demandChange() {
	write, _ := w.askLeaders(func(*host) replica.Request { return walkWrite })
	change, succeeded := w.askLeaders(func(leader *host) replica.Request {
		update := replica.Change{Op: replica.Update, Name: leader.name, Address: leader.name}
		return replica.Request{Kind: replica.Reconfigure, Changes: []replica.Change{update}}
	})
	try := func() {
		write()
		change()
	}
	w.demand(demand{
		kind: disturb.ChangeEnds, node: "the leader", what: "no update of its address succeeded",
		isOwed: w.hasQuorum, try: try, isMet: succeeded,
	})
}

// demandCatchUp demands that a member which the leader reaches applies what is committed, and then answers a read.
func (w *walk) demandCatchUp(h *host) {
	follows := func() bool {
		leader := w.latestLeader()
		return leader != nil && leader.hasMember(h) && w.reachable(leader.name, h.name)
	}
	if !follows() {
		return
	}
	commit := w.latestLeader().process.replica.Status().Commit
	hasCaughtUp := w.demand(demand{
		kind: probe.IdleCatchUp, node: h.name, what: fmt.Sprintf("it has not applied entry %d", commit),
		isOwed: follows, isMet: func() bool { return h.runs() && h.process.replica.Status().Applied >= commit },
	})
	if !hasCaughtUp || !w.chance(3) {
		return
	}
	answered := false
	try := func() {
		w.send(h, walkRead, func(reply replica.Reply) { // a follower may refuse it
			answered = answered || !errors.Is(reply.Err, replica.ErrTimeout)
		})
	}
	w.demand(demand{
		kind: probe.IdleRead, node: h.name, what: "its reads time out",
		isOwed: follows, try: try, isMet: func() bool { return answered },
	})
}

func (w *walk) demandTransfer(to *host) {
	isOwed := func() bool {
		leader := w.latestLeader()
		return slices.Contains(w.quorum, leader) && slices.Contains(leader.conf.Voters, to.member.ID) &&
			to.canWin(w.quorum)
	}
	if !isOwed() {
		return
	}
	w.tell("a transfer of the leadership to %s is requested", to.name)
	try, _ := w.askLeaders(func(*host) replica.Request { return replica.Request{Kind: replica.Transfer, To: to.name} })
	w.demand(demand{
		kind: disturb.TransferEnds, node: to.name, what: "it does not lead", isOwed: isOwed, try: try, isMet: to.leads,
	})
}

// canElect reports whether one of some connected hosts can win an election. Even a majority of the latest configuration
// may be unable to, if the node with the newest log has not learned that it votes.
func canElect(connected []*host) bool {
	return slices.ContainsFunc(connected, func(h *host) bool { return h.canWin(connected) })
}

// canWin reports whether the node votes in the configuration that it has applied, and whether the connected hosts whose
// logs are no newer than its own are a quorum of that configuration.
func (h *host) canWin(connected []*host) bool {
	if !h.runs() || !h.hasVoter(h) {
		return false
	}
	own, status := h.lastEntry(), h.process.replica.Status()
	grants := func(id uint64) bool {
		voter := h.cluster.byMember[id]
		if !slices.Contains(connected, voter) || !voter.runs() {
			return false
		}
		// Only a pre-vote of an old term is answered, so a voter that keeps campaigning can stay ahead of a candidate.
		if status.Role == raft.Candidate && voter.process.replica.Status().Term > status.Term {
			return false
		}
		last := voter.lastEntry()
		if last.Term != own.Term {
			return last.Term < own.Term
		}
		return last.Index <= own.Index
	}
	hasMajority := func(voters []uint64) bool {
		return len(voters) == 0 || 2*len(lists.Filter(voters, grants)) > len(voters)
	}
	return hasMajority(h.conf.Voters) && hasMajority(h.conf.Outgoing)
}

func (h *host) hasVoter(other *host) bool {
	return slices.Contains(h.conf.Voters, other.member.ID) || slices.Contains(h.conf.Outgoing, other.member.ID)
}

func (h *host) hasMember(other *host) bool {
	return h.hasVoter(other) || slices.Contains(h.conf.Learners, other.member.ID)
}

func (h *host) runs() bool { return h.process != nil && !h.paused }

func (h *host) leads() bool { return h.runs() && h.process.replica.Status().Role == raft.Leader }

// lastEntry returns the end of the node's durable log.
func (h *host) lastEntry() raft.Entry {
	if h.opened == nil {
		return raft.Entry{}
	}
	return lastEntry(h.opened.Storage())
}

// latestLeader returns the host that leads the highest term right now, or nil.
func (c *cluster) latestLeader() (leader *host) {
	var highest uint64
	for _, h := range c.hosts {
		if h.leads() && h.process.replica.Status().Term > highest {
			leader, highest = h, h.process.replica.Status().Term
		}
	}
	return leader
}

// describe returns what decides whether the node can be elected.
func (h *host) describe() string {
	if !h.runs() {
		return h.name + " is down"
	}
	status, last := h.process.replica.Status(), h.lastEntry()
	text := fmt.Sprintf("%s is %v in term %d, with entries up to %d of term %d and the voters %v",
		identity(h.member.ID, h.name), status.Role, status.Term, last.Index, last.Term, h.conf.Voters)
	if len(h.conf.Outgoing) > 0 {
		text += fmt.Sprintf(" joint with %v", h.conf.Outgoing)
	}
	return text
}
