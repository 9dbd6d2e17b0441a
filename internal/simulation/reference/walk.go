package reference

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

// walk is a random walk through the states of a cluster, which never heals it. Each round makes a few moves, of which
// each interrupts the one before at a protocol event. It then connects a bare quorum, and demands what Raft promises in
// that state. A schedule cannot demand this, because the quorums depend on what each node has applied.
type walk struct {
	*cluster
	quorum   []*host // that is connected while demands are made
	revision uint64  // the highest in any answer so far
	met      map[string]bool
	origin   *host // of the event that the last move has waited for; nil if that did not happen
	isStuck  bool  // no nodes can elect a leader
}

const (
	walkRounds    = 40
	movesPerRound = 6 // at most
)

// walkMoves has the moves. One that stands twice is drawn twice as often.
var walkMoves = []func(*walk){
	(*walk).changeMembers, (*walk).changeMembers, (*walk).changeMembers,
	(*walk).sendRequests, (*walk).sendRequests,
	(*walk).isolate, (*walk).isolate, (*walk).cutAtRandom, (*walk).connectAll, (*walk).leaveBehind,
	(*walk).crash, (*walk).requestTransfer, (*walk).requestSnapshot, (*walk).slowDown,
}

// walk ends a simulation, because the cluster may have no quorum afterwards.
func (c *cluster) walk() {
	w := &walk{cluster: c, met: make(map[string]bool)}
	c.walking = true
	c.recoveries = newRecoveries(c.random.Uint64(), walkRecoveryBudget)
	c.conditions.segment = magnitude(c.random, 512, 4)
	c.conditions.repeats = oneOf(w, 0, 4, 16, 64)
	for _, h := range c.hosts {
		h.kill("")
		w.restart(h)
	}
	for round := 0; round < walkRounds && !w.isOver(); round++ {
		w.record(evidence.ScriptBegan, "")
		c.roughUntil = clock.Never
		for range 1 + c.random.IntN(movesPerRound) {
			oneOf(w, walkMoves...)(w)
			w.startNewMembers(c.chance(8))
		}
		c.roughUntil = c.now
		w.connectQuorum()
		w.makeDemands()
		w.record(evidence.ScriptReached, "")
		if len(c.invariants.Checkpoint()) > 0 {
			return // so that the story of the last round is near the violation
		}
	}
}

func (w *walk) isOver() bool { return w.isStuck || w.refuted || w.broken != "" || w.isInterrupted() }

func (w *walk) record(key, text string) {
	w.history.Record(histories.Event{
		Process: histories.Observer, Type: histories.Info, F: evidence.ScriptEvent, Key: key, Error: text,
	})
}

// tell adds a sentence to the story of the round.
func (w *walk) tell(format string, args ...any) {
	if !w.isOver() {
		w.record(evidence.ScriptMoved, fmt.Sprintf(format, args...))
	}
}

func oneOf[T any](w *walk, choices ...T) T { return choices[w.random.IntN(len(choices))] }

// shuffledAfter returns a host, and then the others in a random order.
func (w *walk) shuffledAfter(first *host) []*host {
	order := lists.Map(w.random.Perm(len(w.hosts)), func(i int) *host { return w.hosts[i] })
	order[slices.Index(order, first)] = order[0]
	order[0] = first
	return order
}

// target returns the host of a move. It prefers the one that is in the middle of something, and the leader.
func (w *walk) target() *host {
	if w.origin != nil && w.chance(2) {
		return w.origin
	}
	if leader := w.latestLeader(); leader != nil && w.chance(2) {
		return leader
	}
	return w.anyHost()
}

func (w *walk) electionTime() time.Duration { return time.Duration(w.conditions.election) * tick }

// await lets the cluster run until one of these events has happened on a few nodes, or for three election timeouts.
func (w *walk) await(kinds ...trace.Kind) {
	kind := oneOf(w, kinds...)
	goal := w.happened[kind].count + oneOf[uint64](w, 1, 1, 1, 2, 2, 3, 4, 6)
	hasHappened := func() bool { return w.happened[kind].count >= goal }
	w.runUntil(w.now+3*w.electionTime(), hasHappened)
	w.origin = nil
	if hasHappened() {
		w.origin = w.host(w.happened[kind].host)
	}
}

// changeMembers asks any node that believes that it leads for a change of up to three members.
func (w *walk) changeMembers() {
	leaders := lists.Filter(w.hosts, (*host).leads)
	if len(leaders) == 0 {
		w.await(trace.Leader, trace.Commit)
		return
	}
	leader := oneOf(w, leaders...)
	list := leader.process.replica.Members()
	var changes []replica.Change
	for _, h := range w.shuffledAfter(w.target())[:1+w.random.IntN(3)] {
		for _, op := range w.drawChange(h, list) {
			changes = append(changes, replica.Change{Op: op, Name: h.name, Address: h.name})
		}
	}
	w.tell("%s is asked to %s", leader.name, lists.Join(changes, " and ", describeChange))
	leader.ask(replica.Request{Kind: replica.Reconfigure, Changes: changes})
	w.await(trace.ConfAppend, trace.ConfApply, trace.ConfApply)
}

// drawChange returns the operations that change a host. It seldom takes one of the last three votes.
func (w *walk) drawChange(h *host, list []replica.MemberStatus) []replica.ChangeOp {
	type ops = []replica.ChangeOp
	i := slices.IndexFunc(list, func(m replica.MemberStatus) bool { return m.Name == h.name })
	voters := len(lists.Filter(list, func(m replica.MemberStatus) bool { return m.Voter }))
	switch {
	case i < 0:
		return oneOf(w, ops{replica.AddVoter}, ops{replica.AddLearner})
	case !list[i].Voter:
		return oneOf(w, ops{replica.Promote}, ops{replica.Promote}, ops{replica.Remove})
	case voters <= leastVoters && w.chance(2):
		return ops{replica.Update}
	}
	return oneOf(w, ops{replica.Demote}, ops{replica.Demote}, ops{replica.Remove}, ops{replica.Remove},
		ops{replica.Remove, replica.AddVoter})
}

func describeChange(change replica.Change) string {
	verbs := [...]string{
		replica.AddVoter: "add the voter", replica.AddLearner: "add the learner", replica.Promote: "promote",
		replica.Demote: "demote", replica.Remove: "remove", replica.Update: "update",
	}
	return verbs[change.Op] + " " + change.Name
}

// startNewMembers gives each host the latest member of its name. A removed member keeps running until then. One that a
// joint configuration replaces may be needed to leave it, so it stays unless evenIfJoint is true.
func (w *walk) startNewMembers(evenIfJoint bool) {
	for _, witness := range lists.Filter(w.hosts, (*host).runs) {
		for _, m := range witness.process.replica.Members() {
			h := w.host(m.Name)
			isNeeded := slices.Contains(witness.conf.Outgoing, h.member.ID) && !evenIfJoint
			if m.ID <= h.member.ID || isNeeded {
				continue
			}
			w.tell("%s loses its data, and starts as member %d", h.name, m.ID)
			h.forget()
			h.member.ID = m.ID
			w.byMember[m.ID] = h
			w.restart(h)
		}
	}
}

// restart starts a node that is down, with other settings for its snapshots.
func (w *walk) restart(h *host) {
	w.conditions.snapshot = uint64(magnitude(w.random, 1, 8))
	w.conditions.keep = uint64(magnitude(w.random, 1, 2))
	h.wanted = true
	h.start()
}

// sendRequests sends reads and writes that overlap.
func (w *walk) sendRequests() {
	count := magnitude(w.random, 1, 5)
	w.tell("the nodes get %d reads and writes", count)
	gap := w.conditions.latency << w.random.IntN(4)
	for range count {
		w.send(w.target(), oneOf(w, walkRead, walkWrite), func(replica.Reply) {})
		w.runUntil(w.now+time.Duration(w.random.Int64N(int64(gap))), w.isOver)
	}
}

var (
	walkRead  = replica.Request{Kind: replica.Read, Command: kv.Command{Op: kv.Get, Key: "walk"}}
	walkWrite = replica.Request{Command: kv.Command{Op: kv.Put, Key: "walk", Value: "1"}}
)

// send passes a request to a node. The answer to a read or a write must not be older than any earlier answer.
func (w *walk) send(h *host, q replica.Request, answered func(replica.Reply)) {
	p := h.process
	if p == nil {
		return
	}
	q.Ticks = memberTicks
	sent, known := w.now, w.revision
	check := func(reply replica.Reply, err error) {
		if err != nil {
			return
		}
		revision := reply.Result.Revision
		if reply.Outcome == replica.Done && q.Kind < replica.Reconfigure && revision < known {
			w.violate(answerCurrent, h.name, sent,
				fmt.Errorf("it has revision %d, but an answer before its request had %d", revision, known))
		}
		w.revision = max(w.revision, revision)
		answered(reply)
	}
	p.input(func() error {
		p.request(q, check)
		return nil
	})
}

// setLinks cuts exactly the links for which isCut reports true. What they have held arrives late, or never.
func (w *walk) setLinks(isCut func(from, to *host) bool) {
	loses := w.chance(2)
	for _, from := range w.hosts {
		for _, to := range w.hosts {
			if loses {
				from.wires[to.number].held = nil
			}
			w.cutLink(from.name, to.name, from != to && isCut(from, to))
		}
	}
}

func (w *walk) awaitAnything() {
	if !w.chance(3) {
		w.await(trace.Campaign, trace.VoteSend, trace.Leader, trace.Commit, trace.AckSend, trace.Truncate,
			trace.SnapInstall, trace.ConfApply)
	}
}

func (w *walk) isolate() {
	h := w.target()
	sends, receives := w.chance(4), w.chance(4)
	w.tell("%s is cut off; it can send: %t, receive: %t", h.name, sends, receives)
	w.setLinks(func(from, to *host) bool {
		if from == h {
			return !sends
		}
		return to == h && !receives
	})
	w.awaitAnything()
}

func (w *walk) cutAtRandom() {
	w.tell("a third of the links is cut")
	w.setLinks(func(_, _ *host) bool { return w.chance(3) })
	w.awaitAnything()
}

func (w *walk) connectAll() {
	w.tell("all nodes are connected")
	w.setLinks(func(_, _ *host) bool { return false })
	w.awaitAnything()
}

// leaveBehind lets a node miss entries, which the leader or the node itself may then compact. The node returns, and
// the next move meets it while it catches up.
func (w *walk) leaveBehind() {
	h := w.anyHost()
	receives := w.chance(4)
	w.tell("%s is cut off; it can receive: %t", h.name, receives)
	w.setLinks(func(from, to *host) bool {
		if to == h {
			return !receives
		}
		return from == h
	})
	w.origin = nil
	if w.chance(3) {
		w.changeMembers()
	}
	w.sendRequests()
	w.origin = h
	w.requestSnapshot()
	w.tell("all nodes are connected")
	w.setLinks(func(_, _ *host) bool { return false })
	w.await(trace.SnapInstall, trace.SnapInstall, trace.Persist, trace.AckSend)
}

// crash crashes one node or all. Each restarts at once, or at the end of the moves.
func (w *walk) crash() {
	hosts := []*host{w.target()}
	if w.chance(8) {
		hosts = w.hosts
	}
	lost := oneOf(w, "", faultspec.PowerAll, faultspec.PowerPages)
	for _, h := range hosts {
		w.tell("%s crashes; its power fails: %t", h.name, lost != "")
		h.kill(lost)
		if w.chance(2) {
			w.restart(h)
		}
	}
	w.awaitAnything()
}

func (w *walk) requestTransfer() {
	to := w.anyHost()
	w.tell("a transfer of the leadership to %s is requested", to.name)
	w.target().ask(replica.Request{Kind: replica.Transfer, To: to.name})
	w.awaitAnything()
	w.origin = to
}

func (w *walk) requestSnapshot() {
	h := w.target()
	w.tell("%s is asked to take a snapshot", h.name)
	h.ask(replica.Request{Kind: replica.TakeSnapshot})
	w.await(trace.SnapTake, trace.Compact)
}

// slowDown pauses a node, or makes its syncs take as long as an election, until the end of the moves.
func (w *walk) slowDown() {
	h := w.target()
	if w.chance(3) {
		w.tell("%s is paused", h.name)
		h.pause(true)
	} else {
		w.tell("the disk of %s becomes slow", h.name)
		h.sync = 2 * w.electionTime()
	}
	w.awaitAnything()
}

// connectQuorum connects the fewest nodes of a random order that can elect a leader, with or without the present
// one. The others are isolated, deaf to the quorum, or linked at random.
func (w *walk) connectQuorum() {
	for _, h := range w.hosts {
		h.sync = min(w.conditions.sync, w.electionTime()/8)
		if h.paused {
			h.pause(false)
		}
		if h.process == nil {
			w.restart(h)
		}
	}
	order := w.shuffledAfter(w.anyHost())
	if i := slices.Index(order, w.latestLeader()); i >= 0 {
		place := oneOf(w, 0, i, len(order)-1)
		order[i], order[place] = order[place], order[i]
	}
	size := 1
	for size < len(order) && !canElect(order[:size]) {
		size++
	}
	w.quorum = order[:size]
	w.startNewMembers(!canElect(w.quorum))
	others := oneOf(w, "isolated", "isolated", "deaf to them", "linked at random")
	w.tell("%s are connected, and any others are %s", hostNames(w.quorum), others)
	w.setLinks(func(from, to *host) bool {
		inside := slices.Contains(w.quorum, from)
		switch {
		case inside && slices.Contains(w.quorum, to):
			return false
		case others == "deaf to them":
			return inside
		}
		return others == "isolated" || w.chance(2)
	})
}

func hostNames(hosts []*host) string {
	return lists.And(lists.Map(hosts, func(h *host) string { return h.name }))
}
