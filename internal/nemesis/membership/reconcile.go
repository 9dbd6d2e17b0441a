package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// Request is a step that changes what nodes are.
type Request struct {
	Step      int
	MinVoters int  // that must be left
	AsVoter   bool // a removed node is added as a voter at once, instead of a learner
	Replace   bool // a member that lost its data is removed and added in one change
	// KeepRunning: the process of a removed node is not ended before the node is added again.
	KeepRunning bool
}

// action is what brings a node closer to what it should be.
type action uint8

const (
	awaitJoint    action = iota // a change of its vote is under way
	remove                      // from the cluster, and end its process
	add                         // to the cluster, without its data
	replaceMember               // that the cluster still lists, but whose data was put aside
	run                         // it is what it should be: only its process must run
	runAndVote                  // promote it, once its process runs
	runAndNotVote               // demote it, likewise
)

// next is the transition function of the state machine.
func (n *node) next(joint bool, limits clusters.MemberLimits) action {
	want, _ := n.wanted()
	switch {
	case joint:
		return awaitJoint
	case want == faultspec.Removed:
		return remove
	case n.listed == faultspec.Removed:
		return add
	case n.id == n.forgotten:
		return replaceMember
	case n.listed == want:
		return run
	case want == faultspec.Voter:
		return runAndVote
	case limits.NoDemotion: // its promotion cannot be undone
		return run
	default:
		return runAndNotVote
	}
}

// outcome is how a node became what it should be.
type outcome struct {
	list          []clusters.Member // nil before the members are known
	before, after clusters.Member   // zero if it was, or is, none
	process       string            // what happened to the process of a removed node
	exits         int               // of a new learner, while it waited for its vote
}

// turnLimit returns how long a step may keep others from changing the members. A learner that is down, for one, cannot
// be promoted yet. A turn must have time to list the members twice and to change them.
func (m *Members) turnLimit() time.Duration { return max(5*time.Second, 3*m.limits.CallTimeout) }

// reconcile makes one change after the other until the node is what the steps want, or ctx ends. Other steps have their
// turns in between.
func (m *Members) reconcile(ctx context.Context, name string, r Request) (outcome, error) {
	var o outcome
	var last error
	for {
		done, err := m.reconcileOnce(ctx, name, r, &o)
		if done {
			return o, nil
		}
		if errors.Is(err, faultspec.ErrStopped) {
			return o, err
		}
		if err != nil && (last == nil || ctx.Err() == nil) {
			last = err // the error of a try that ctx has ended is less useful than the one before
		}
		if !wait.Sleep(ctx, poll) {
			return o, errors.Join(last, ctx.Err())
		}
	}
}

// reconcileOnce makes at most one change, and reports whether the node is what the steps want.
func (m *Members) reconcileOnce(ctx context.Context, name string, r Request, o *outcome) (done bool, err error) {
	if err := m.turn.take(ctx); err != nil {
		return false, err
	}
	defer m.turn.pass()
	ctx, cancel := context.WithTimeout(ctx, m.turnLimit())
	defer cancel()
	list, err := m.present(ctx)
	if err != nil {
		return false, err
	}
	if err := m.startOthers(ctx, name, list); err != nil {
		return false, err
	}
	state := m.note(name, list)
	if o.after, _ = memberOf(list, name); o.list == nil {
		o.before = o.after
	}
	o.list = list
	switch action := state.next(o.after.Joint, m.limits); action {
	case awaitJoint:
		return false, fmt.Errorf("a change of the vote of %s is under way", name)
	case remove:
		return m.remove(ctx, name, r, o)
	case add:
		return false, m.add(ctx, name, r, list)
	case replaceMember:
		return false, m.replace(ctx, name, state.forgotten, r)
	default:
		if action == runAndVote && state.forgotten != 0 {
			m.adoptLearner(ctx, name, r.Step, o)
		}
		step := r.Step
		if by := m.processes.DownBy(name); by != 0 && by == state.leftDownBy { // its request has taken effect later
			step = by
		}
		if err := m.processes.Restart(ctx, name, step); err != nil || action == run {
			return err == nil, err
		}
		return false, m.changeVote(ctx, action == runAndVote, r, o)
	}
}

// startOthers starts the new members that wait for the next turn of their own steps. The caller has the turn. If it
// made a further change without them, no majority of the voters might run, and no step could list the members again.
func (m *Members) startOthers(ctx context.Context, name string, list []clusters.Member) error {
	for _, other := range m.names {
		step := m.stateOf(other).forgottenBy
		if other == name || step == 0 || m.processes.DownBy(other) != step {
			continue
		}
		if state := m.note(other, list); state.listed == faultspec.Removed || state.id == state.forgotten {
			continue
		}
		if err := m.processes.Restart(ctx, other, step); err != nil {
			return err
		}
	}
	return nil
}

// adoptLearner lets a step restart a new learner that has exited, because many systems promote only one that has caught
// up. It may have applied an earlier entry that does not list it, and have taken that for its removal.
func (m *Members) adoptLearner(ctx context.Context, name string, step int, o *outcome) {
	if o.exits+1 < joinTries && m.processes.AdoptExit(ctx, name, step) {
		o.exits++
	}
}

// remove removes a node from the cluster, and ends its process.
func (m *Members) remove(ctx context.Context, name string, r Request, o *outcome) (done bool, err error) {
	if o.after.ID != 0 {
		if err := m.checkRemoval(o.after, o.list, r.MinVoters); err != nil {
			return false, err
		}
		list, err := m.change(ctx, "no "+name, notListed(name), clusters.MemberChange{Op: clusters.RemoveMember, Node: name})
		if err != nil {
			return false, err
		}
		m.note(name, list)
		o.list, o.after = list, clusters.Member{}
	}
	m.node(name, func(n *node) { n.joining = false })
	if r.KeepRunning && m.processes.DownBy(name) == 0 {
		o.process = name + ": its process is left running, with its data"
		return true, nil
	}
	if !m.IsClaimed(name, r.Step) {
		m.node(name, func(n *node) { n.leftDownBy = r.Step })
	}
	o.process, err = m.processes.TakeOver(ctx, name, r.Step)
	return err == nil, err
}

// add adds a node without its data. Its process is started when it is listed, as after a change without an answer.
func (m *Members) add(ctx context.Context, name string, r Request, list []clusters.Member) error {
	op := clusters.AddLearner
	if r.AsVoter || m.limits.NoLearners {
		op = clusters.AddVoter
		if err := m.checkNewVoter("add", name, list); err != nil {
			return err
		}
	}
	prepare := m.forget
	if m.limits.JoinsByItself {
		prepare = m.startJoining
	}
	if err := prepare(ctx, name, r.Step); err != nil {
		return err
	}
	change := func() error {
		_, err := m.change(ctx, name, listed(name), clusters.MemberChange{Op: op, Node: name})
		return err
	}
	if op == clusters.AddVoter && votersIn(list) == 1 && !m.limits.JoinsByItself {
		return m.addSecondVoter(ctx, name, r.Step, change)
	}
	return change()
}

// listingLimit is how long the start of a second voter waits until the first one lists it. That may take a quorum.
const listingLimit = 2 * time.Second

// addSecondVoter starts a node while change adds it, because no majority exists without it from then on.
func (m *Members) addSecondVoter(ctx context.Context, name string, step int, change func() error) error {
	changed := make(chan error, 1)
	go func() { changed <- change() }() // ends with ctx
	lists := func(v view) bool { return listed(name)(v.list) }
	end := time.Now().Add(listingLimit)
	for !slices.ContainsFunc(m.views(ctx), lists) && time.Now().Before(end) {
		select {
		case err := <-changed:
			return err
		case <-time.After(poll):
		}
	}
	startErr := m.processes.Restart(ctx, name, step)
	return errors.Join(<-changed, startErr)
}

// startJoining starts a node without its data before it is a member. It may ask to be added at any moment
// from then on, so a later attempt must leave its new data alone, and only starts it again if it has given up.
func (m *Members) startJoining(ctx context.Context, name string, step int) error {
	if m.stateOf(name).joining {
		m.processes.AdoptExit(ctx, name, step)
	} else if err := m.forget(ctx, name, step); err != nil {
		return err
	}
	m.node(name, func(n *node) { n.joining = true })
	m.unsure, m.changed = true, true
	return m.processes.Restart(ctx, name, step)
}

// replace removes a member whose data was put aside, and adds a new one in the same change if the request says so.
func (m *Members) replace(ctx context.Context, name string, forgotten uint64, r Request) error {
	remove := clusters.MemberChange{Op: clusters.RemoveMember, Node: name}
	if !r.Replace && !m.limits.NoRemoval {
		m.node(name, func(n *node) { n.joining = false })
		_, err := m.change(ctx, "no "+name, notListed(name), remove)
		return err
	}
	add := clusters.MemberChange{Op: clusters.AddVoter, Node: name}
	_, err := m.change(ctx, "a new "+name, listedAs(name, faultspec.Voter, forgotten), remove, add)
	return err
}

// changeVote promotes a learner, or demotes a voter.
func (m *Members) changeVote(ctx context.Context, promote bool, r Request, o *outcome) error {
	name, op, state := o.after.Node, clusters.PromoteMember, faultspec.Voter
	err := m.checkNewVoter("promote", name, o.list)
	if !promote {
		op, state = clusters.DemoteMember, faultspec.Learner
		err = m.checkVoters("demote", o.after, o.list, r.MinVoters)
	}
	if err != nil {
		return err
	}
	goal, change := fmt.Sprintf("%s as %s", name, state), clusters.MemberChange{Op: op, Node: name}
	_, err = m.change(ctx, goal, listedAs(name, state, 0), change)
	return err
}

// describe returns what a node is after it was reconciled, as evidence. A voter must serve.
func (m *Members) describe(ctx context.Context, name string, o outcome) (string, error) {
	is, listed := "is", ": a majority of the voters lists "+Describe(o.list)
	if o.before == o.after {
		is = "stays"
	}
	switch {
	case o.after.ID == 0 && o.before.ID == 0:
		return fmt.Sprintf("%s stays removed%s; %s", name, listed, o.process), nil
	case o.after.ID == 0:
		return fmt.Sprintf("%s%s, removed%s; %s", name, numberOf(o.before), listed, o.process), nil
	case !o.after.Voter:
		return fmt.Sprintf("%s %s a learner%s%s", name, is, numberOf(o.after), listed), nil
	}
	err := m.processes.AwaitServing(ctx, name)
	if by := m.processes.DownBy(name); by != 0 {
		return fmt.Sprintf("%s %s a voter%s%s; its process is down, by step %d", name,
			is, numberOf(o.after), listed, by), nil
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s %s a voter%s, and answers%s", name, is, numberOf(o.after), listed), nil
}
