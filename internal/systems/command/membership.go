package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	leaders "github.com/capsize-raft/capsize/internal/systems/members"
	"github.com/capsize-raft/capsize/systems"
)

// membership is the [systems.Membership] of a file with the key members or transfer.
type membership struct{ *System }

// roster is what the calls of a run have shown of the members. The zero value knows nothing.
type roster struct {
	mu     sync.Mutex
	listed map[string][]listedMember // the latest list, by the node that has returned it
	nodes  map[string]*nodeHistory
	// numbers has a number for each ID. The faults tell members apart by it, so it changes when an ID is used again.
	numbers map[string]uint64
	last    uint64 // the last number that was made up
}

// nodeHistory is what has happened to a node.
type nodeHistory struct {
	incarnation int    // how often it has lost its data to join the cluster
	unstarted   bool   // no process has run in this incarnation
	removedID   string // of the member that was removed last
	leaving     bool   // its removal was requested since it has joined
	removing    bool   // that request has no answer yet
	learner     bool   // its last acknowledged change has made it one

	starts  int             // how often a process was started
	ranAs   int             // the incarnation of the last one
	pending []*SequenceStep // the steps after its restart that have not succeeded yet
}

// The default timeouts of a command or a new client program, which need time to start.
const (
	programLimit = 1500 * time.Millisecond // for the status, for which the nodes are asked one after the other
	commandLimit = 3 * time.Second         // for the list and for a change
)

// addMembership adds the capabilities of the keys members and transfer.
func (s *System) addMembership(can *systems.Capabilities) {
	m := s.spec.Members
	if !s.spec.changesMembers() || s.spec.changesOneGroup() || s.spec.groupCount() > 1 {
		return
	}
	if m == nil {
		m = new(Members)
	}
	can.Membership = membership{s}
	can.SingleChanges = m.Replace == nil
	can.Demotes = m.Demote != nil
	can.RemovedMayRun = true
	can.JoinErrors = m.exits
	can.MemberLimits = clusters.MemberLimits{
		NoRemoval: m.Remove == nil, NoLearners: m.AddLearner == nil, NoDemotion: m.Demote == nil,
		NoTransfer: s.spec.Transfer == nil, JoinsByItself: m.Remove != nil && m.startsFirst(),
		CallTimeout: s.spec.memberTimeout(),
	}
}

// Members returns the members according to a node.
func (m membership) Members(ctx context.Context, c clusters.Cluster, node string) ([]systems.Member, error) {
	if m.spec.Members == nil {
		return nil, errors.New("the system file has no members.list")
	}
	list := m.spec.Members.List
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(m.spec.memberTimeout(), statusLimit))
	defer cancel()
	answer, err := m.call(ctx, c, &list.Call, invocation{node: node})
	if err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	listed, err := list.read(answer, m.nodeAt(c))
	if err != nil {
		return nil, fmt.Errorf("members according to %s: %w", node, err)
	}
	for _, member := range listed {
		m.roster.with(member.Node, func(h *nodeHistory) {
			if h.learner {
				m.unreadLearner.note(member.voteErr)
			}
		})
	}
	return m.roster.note(node, listed), nil
}

// memberTimeout returns how long a call about the members may take; 0 if the defaults for requests apply.
func (s *Spec) memberTimeout() time.Duration {
	switch m := s.Members; {
	case m == nil || m.List == nil:
		return s.AdminTimeout
	case m.List.Method == "":
		return cmp.Or(m.Timeout, s.AdminTimeout, commandLimit)
	default:
		return cmp.Or(m.Timeout, s.AdminTimeout)
	}
}

// Change asks the leader for a change, until it has taken effect.
func (m membership) Change(ctx context.Context, c clusters.Cluster, changes ...systems.MemberChange) error {
	call, known := m.callFor(changes)
	if !known {
		return histories.Definite(fmt.Errorf("change the members %v: the system file has no such call", changes))
	}
	node, op := changes[0].Node, changes[len(changes)-1].Op
	adds := op == systems.AddVoter || op == systems.AddLearner
	isStarted := len(changes) == 1 && m.spec.Members.Remove != nil && m.spec.Members.startsFirst()
	if adds && !isStarted {
		m.roster.with(node, (*nodeHistory).renew)
	}
	var asked string
	err := m.leaders().Change(ctx, c, changes, func(ctx context.Context, leader string, now []systems.Member) error {
		asked = leader
		isListed := leaders.On(now, node).ID != 0
		switch {
		case call == nil && isListed:
			return nil
		case call == nil:
			return fmt.Errorf("%s has not joined yet", node)
		case !adds && !isListed:
			return histories.Definite(fmt.Errorf("it does not list %s", node))
		case op == systems.RemoveMember:
			return m.remove(ctx, c, leader, node)
		}
		return m.request(ctx, c, call, leader, node)
	})
	makesLearner := op == systems.AddLearner || op == systems.DemoteMember
	m.roster.with(node, func(h *nodeHistory) { h.learner = makesLearner && err == nil })
	if err == nil && adds && len(changes) == 1 {
		_, _ = m.Members(ctx, c, asked) // without it an ID that is used again only costs another removal
		m.roster.noteAdded(asked, node)
	}
	return err
}

// callFor returns the call of the file that makes the changes. It is nil for a node that joins by itself.
func (m membership) callFor(changes []systems.MemberChange) (call *MemberCall, known bool) {
	calls := m.spec.Members
	if calls == nil || len(changes) == 0 {
		return nil, false
	}
	first := changes[0]
	replacement := []systems.MemberChange{
		{Op: systems.RemoveMember, Node: first.Node}, {Op: systems.AddVoter, Node: first.Node},
	}
	switch {
	case slices.Equal(changes, replacement):
		return calls.Replace, calls.Replace != nil
	case len(changes) > 1:
		return nil, false
	case first.Op == systems.AddVoter && calls.Remove == nil:
		// The system may replace a member in two steps, and an election has interrupted it after the removal.
		return calls.Replace, calls.Replace != nil
	case first.Op == systems.AddVoter:
		return calls.Add, true
	}
	call = calls.changes()[string(first.Op)]
	return call, call != nil
}

// remove requests the removal of a node once.
func (m membership) remove(ctx context.Context, c clusters.Cluster, leader, node string) error {
	id := m.roster.idOf(leader, node)
	m.roster.with(node, func(h *nodeHistory) {
		h.removing = true
		h.leaving = true
		h.removedID = id
	})
	defer m.roster.with(node, func(h *nodeHistory) { h.removing = false })
	return m.request(ctx, c, m.spec.Members.Remove, leader, node)
}

// request makes a call about a node once.
func (m membership) request(ctx context.Context, c clusters.Cluster, change *MemberCall, leader, node string) error {
	view := m.viewOf(c, node)
	view.setMembers(leader, m.roster.listOf(leader))
	_, err := m.call(ctx, c, &change.Call, change.invocation(view, leader))
	return err
}

// invocation returns the use of the call for the node of a view.
func (c *MemberCall) invocation(view *nodeView, leader string) invocation {
	node := view.Node
	in := invocation{node: leader, view: view}
	if c.On == onNode {
		in.node = node
	}
	if c.Program {
		addresses := make(map[string]string)
		for _, port := range view.ports {
			addresses[port], _ = view.Dial(port) // the port exists
		}
		in.args = map[string]any{
			"node": node, "index": view.Index, "id": view.ID, "incarnation": view.Incarnation, "addresses": addresses,
		}
	}
	return in
}

// Transfer asks the leader for a transfer, until the node leads.
func (m membership) Transfer(ctx context.Context, c clusters.Cluster, to string) error {
	if m.spec.Transfer == nil {
		return histories.Definite(errors.New("the system file has no transfer"))
	}
	asked := m.leaders()
	if m.spec.Members == nil {
		asked.Members = func(context.Context, clusters.Cluster, string) ([]systems.Member, error) { return nil, nil }
	}
	return asked.Transfer(ctx, c, to, func(ctx context.Context, leader string, _ systems.Member) error {
		return m.request(ctx, c, m.spec.Transfer, leader, to)
	})
}

// Joining returns the process of a node whose templates have .Joins.
func (m membership) Joining(c clusters.Cluster, node, through string) clusters.Process {
	isListed := m.roster.idOf(through, node) != ""
	m.roster.with(node, func(h *nodeHistory) {
		if h.leaving && !isListed && m.spec.Members.startsFirst() {
			h.renew()
		}
		h.unstarted = false
		h.leaving = false
	})
	view := m.viewOf(c, node)
	view.Joins = true
	view.setMembers(through, m.roster.listOf(through))
	return m.process(c, view)
}

func (m membership) leaders() leaders.System {
	const calls = 2 // an attempt lists the members before it changes them
	return leaders.System{
		Status: m.statusByAnyMeans, Members: m.Members, AttemptLimit: calls * m.spec.memberTimeout(),
	}
}

// statusByAnyMeans asks a node for its status, also if that takes a command or the client program. The start
// of that program does not count towards the timeout.
func (s *System) statusByAnyMeans(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	spec := s.spec.Status
	if spec.Method != "" {
		return s.status(ctx, c, node)
	}
	limit := max(programLimit, s.spec.AdminTimeout)
	if s.spec.Members != nil {
		limit = max(limit, s.spec.Members.Timeout)
	}
	ctx, cancel := new(startup.Meter).WithLimit(ctx, limit)
	defer cancel()
	if spec.Program {
		program := s.newProgram(c, node)
		defer func() { _ = program.Close() }() // always nil
		return program.status(ctx)
	}
	answer, err := s.call(ctx, c, &spec.call, invocation{node: node})
	if err != nil {
		return histories.Status{}, fmt.Errorf("status of %s: %w", node, err)
	}
	return spec.readAll([]httpAnswer{answer}, node, s.nodeAt(c))
}

// withholdsStatus reports whether a node must not be asked for its status now, because it may have been removed.
func (s *System) withholdsStatus(ctx context.Context, c clusters.Cluster, node string) bool {
	if s.spec.Members == nil || !s.spec.Members.NoStatusWhenRemoved {
		return false
	}
	history := s.roster.historyOf(node)
	if !history.leaving || history.removing {
		return history.removing
	}
	list, _ := membership{s}.Members(ctx, c, node) // empty without an answer
	return leaders.On(list, node).ID == 0
}

// renew begins the next incarnation. An attempt that is repeated keeps it, because the first one may still succeed.
func (h *nodeHistory) renew() {
	if !h.unstarted {
		h.incarnation++
		h.unstarted = true
	}
}

// with calls do with the history of a node.
func (r *roster) with(node string, do func(*nodeHistory)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nodes == nil {
		r.nodes = make(map[string]*nodeHistory)
	}
	if r.nodes[node] == nil {
		r.nodes[node] = new(nodeHistory)
	}
	do(r.nodes[node])
}

// historyOf returns a copy. It is empty for the roster nil of a [System] that [New] has not made.
func (r *roster) historyOf(node string) (history nodeHistory) {
	if r != nil {
		r.with(node, func(h *nodeHistory) { history = *h })
	}
	return history
}

// note keeps the list of a node, and returns its members with their numbers.
func (r *roster) note(by string, list []listedMember) []systems.Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listed == nil {
		r.listed = make(map[string][]listedMember)
		r.numbers = make(map[string]uint64)
	}
	r.listed[by] = list
	numbered := make([]systems.Member, len(list))
	for i, member := range list {
		if r.numbers[member.id] == 0 {
			r.numbers[member.id] = r.numberFor(member.id)
		}
		numbered[i] = member.Member
		numbered[i].ID = r.numbers[member.id]
		numbered[i].Unnumbered = strconv.FormatUint(numbered[i].ID, 10) != member.id
	}
	return numbered
}

// numberFor returns the ID itself if it is a positive number, and otherwise makes one up. The caller has the lock.
func (r *roster) numberFor(id string) uint64 {
	number, err := strconv.ParseUint(id, 10, 64)
	if err == nil && number > 0 {
		return number
	}
	r.last++
	return r.last
}

// reusedStep is added to the number of an ID that is used again. No cluster has that many nodes.
const reusedStep = 1000

// noteAdded gives another number to a member that was added with the ID that its node had before.
func (r *roster) noteAdded(by, node string) {
	id := r.idOf(by, node)
	r.with(node, func(h *nodeHistory) {
		if id != "" && id == h.removedID {
			r.numbers[id] += reusedStep
		}
	})
}

func (r *roster) listOf(by string) []listedMember {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.listed[by]
}

// idOf returns the ID of a node in the latest list of another one; "" if it has none.
func (r *roster) idOf(by, node string) string { return idIn(r.listOf(by), node) }

func idIn(list []listedMember, node string) string {
	at := slices.IndexFunc(list, func(m listedMember) bool { return m.Node == node })
	if at < 0 {
		return ""
	}
	return list[at].id
}

// setMembers tells the templates which node is asked, and which members it has listed.
func (v *nodeView) setMembers(through string, list []listedMember) {
	v.through = through
	v.listed = list
	v.ID = idIn(list, v.Node)
}

// Through returns the node through which this one joins, or the leader in a change of the members. Otherwise it is
// the first node.
func (v *nodeView) Through() Peer { return v.Peers()[max(0, slices.Index(v.all, v.through))] }

// Members returns the nodes that Through lists as members; all nodes, unless this one joins or is changed.
func (v *nodeView) Members() []Peer {
	return withCommas(slices.DeleteFunc(v.Peers(), func(p Peer) bool { return v.listed != nil && p.ID == "" }))
}
