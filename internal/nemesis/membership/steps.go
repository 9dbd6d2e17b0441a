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

// This file has what the faults call. Each function returns the evidence that the node is what the step wants.

// joinTries is how often the process of a joining node is started if it exits before it serves.
const joinTries = 3

// claimLimit is how long a step waits for the step on which it depends to take effect.
const claimLimit = 2 * time.Second

// Remove removes a node from the cluster for a step.
func (m *Members) Remove(ctx context.Context, name string, r Request) (string, error) {
	if m.system == nil {
		return "", ErrNoSystem
	}
	m.node(name, func(n *node) { n.claim(r.Step, faultspec.Removed) })
	return m.apply(ctx, name, r)
}

// Demote makes a learner of a voter for a step.
func (m *Members) Demote(ctx context.Context, name string, r Request) (string, error) {
	if m.system == nil {
		return "", ErrNoSystem
	}
	state := m.stateOf(name)
	if want, by := state.wanted(); want == faultspec.Removed {
		return "", fmt.Errorf("demote %s: step %d has removed it", name, by)
	}
	m.node(name, func(n *node) { n.claim(r.Step, faultspec.Learner) })
	return m.apply(ctx, name, r)
}

func (m *Members) apply(ctx context.Context, name string, r Request) (string, error) {
	o, err := m.reconcile(ctx, name, r)
	if err != nil {
		return "", err
	}
	return m.describe(ctx, name, o)
}

// Release ends a step's claim to a node, which becomes what the other steps want, or a voter. If it was removed, it
// joins without its data.
func (m *Members) Release(ctx context.Context, name string, r Request) (string, error) {
	if m.system == nil {
		return "", nil // no step has changed anything
	}
	m.node(name, func(n *node) {
		n.claims = slices.DeleteFunc(n.claims, func(c claim) bool { return c.step == r.Step })
	})
	state := m.stateOf(name)
	want, _ := state.wanted()
	if watched, is := m.system.(watchedSystem); is && state.listed == faultspec.Learner && want == faultspec.Voter {
		watched.BeforePromotion(ctx, name)
	}
	for try := 1; ; try++ {
		line, err := m.apply(ctx, name, r)
		// The members may have changed since the process was started with them: etcd exits then.
		if !errors.Is(err, faultspec.ErrEnded) || try == joinTries || m.stateOf(name).forgotten == 0 ||
			!m.processes.AdoptExit(ctx, name, r.Step) {
			return line, stalled(err, name)
		}
	}
}

// stalled attributes an error to the system, unless an agent has failed.
func stalled(err error, pending ...string) error {
	if err == nil || errors.As(err, new(faultspec.HarnessError)) {
		return err
	}
	return &faultspec.StallError{Pending: pending, Err: err}
}

// Add adds a node that another step has removed, as a voter or a learner.
func (m *Members) Add(ctx context.Context, name string, as faultspec.State, r Request) (string, error) {
	if m.system == nil {
		return "", ErrNoSystem
	}
	r.AsVoter = as == faultspec.Voter
	if err := m.claimFrom(ctx, name, r.Step, faultspec.Removed, as); err != nil {
		return "", fmt.Errorf("add %s: %w", name, err)
	}
	o, err := m.reconcile(ctx, name, r)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s joins as %s%s: a majority of the voters lists %s", name, as,
		numberOf(o.after), Describe(o.list)), nil
}

// Promote makes a voter of a node that is a learner because of another step.
func (m *Members) Promote(ctx context.Context, name string, r Request) (string, error) {
	if m.system == nil {
		return "", ErrNoSystem
	}
	if err := m.claimFrom(ctx, name, r.Step, faultspec.Learner, faultspec.Voter); err != nil {
		return "", fmt.Errorf("promote %s: %w", name, err)
	}
	return m.apply(ctx, name, r)
}

// claimFrom claims a node that another step has brought into a state. It waits for that step, for claimLimit at most.
func (m *Members) claimFrom(ctx context.Context, name string, step int, from, want faultspec.State) error {
	ctx, cancel := context.WithTimeout(ctx, claimLimit)
	defer cancel()
	for {
		var present faultspec.State
		var by int
		claimed := false
		m.node(name, func(n *node) {
			present, by = n.wanted()
			isDone := n.listed == want && m.limits.NoDemotion && from == faultspec.Learner // by a step that was given up
			if claimed = by != 0 && present == from && (n.listed == from || isDone); claimed {
				n.claim(step, want)
			}
		})
		switch {
		case claimed:
			return nil
		case by != 0 && present == want:
			return fmt.Errorf("%s is %s already, by step %d", name, want, by)
		case !wait.Sleep(ctx, poll):
			return fmt.Errorf("%s is not %s", name, from)
		}
	}
}

// Replace puts a new member, without data, in the place of a voter, in one change.
func (m *Members) Replace(ctx context.Context, name string, r Request) (string, error) {
	if m.system == nil {
		return "", ErrNoSystem
	}
	before, err := m.forgetVoter(ctx, name, r.Step)
	if err != nil {
		return "", err
	}
	r.Replace = true
	o, err := m.reconcile(ctx, name, r)
	if err == nil && (o.after.ID == 0 || o.after.ID == before.ID) {
		err = fmt.Errorf("replace %s: another step has removed it", name)
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s%s, replaced: a majority of the voters lists %s", name, numberOf(before), Describe(o.list)), nil
}

// forgetVoter ends the process of a voter and puts its data aside. It returns that member.
func (m *Members) forgetVoter(ctx context.Context, name string, step int) (member clusters.Member, err error) {
	if err := m.turn.take(ctx); err != nil {
		return member, err
	}
	defer m.turn.pass()
	list, err := m.present(ctx)
	if err != nil {
		return member, err
	}
	if err := m.startOthers(ctx, name, list); err != nil {
		return member, err
	}
	state := m.note(name, list)
	if want, by := state.wanted(); state.listed != faultspec.Voter || want != faultspec.Voter {
		return member, fmt.Errorf("replace %s: it is %s, and should be %s by step %d", name, state.listed, want, by)
	}
	if by := m.processes.DownBy(name); by != 0 {
		return member, fmt.Errorf("%s is down: step %d killed it", name, by)
	}
	member, _ = memberOf(list, name)
	if err := m.checkData("replace", member, list, votersIn(list)); err != nil {
		return member, err
	}
	if err := m.awaitStoredRemoval(ctx, name, list); err != nil {
		return member, err
	}
	return member, m.forget(ctx, name, step)
}

// Transfer makes a voter the leader.
func (m *Members) Transfer(ctx context.Context, to string) error {
	if m.system == nil {
		return ErrNoSystem
	}
	return m.system.Transfer(ctx, to)
}

// IsFree reports whether no step has ended a node's process, or wants the node to be something.
func (m *Members) IsFree(name string) bool {
	state := m.stateOf(name)
	_, by := state.wanted()
	return by == 0 && m.processes.DownBy(name) == 0
}

// IsClaimed reports whether a step wants a node to be something, even if a later step decides what it should be.
func (m *Members) IsClaimed(name string, step int) bool {
	return slices.ContainsFunc(m.stateOf(name).claims, func(c claim) bool { return c.step == step })
}

// NeedsRelease reports whether anything of what a step did to a node is left, as far as is known. That includes a claim
// which a later step overrides, because it would decide again when that step has ended.
func (m *Members) NeedsRelease(name string, step int) bool {
	state := m.stateOf(name)
	want, _ := state.wanted()
	return m.IsClaimed(name, step) || state.listed != want || m.processes.DownBy(name) == step
}

// Refresh asks the cluster for its members, and returns them for people.
func (m *Members) Refresh(ctx context.Context) (string, error) {
	if m.system == nil {
		return "", nil
	}
	if err := m.turn.take(ctx); err != nil {
		return "", stalled(err, m.names...)
	}
	defer m.turn.pass()
	list, err := m.present(ctx)
	if err != nil {
		return "", stalled(err, m.names...)
	}
	for _, name := range m.names {
		m.note(name, list)
	}
	return Describe(list), nil
}

// afterAll is the step that changes the members when all others have ended.
const afterAll = -1

// ProveVoters makes every node a voter when all steps have ended: a change without an answer may have been made since.
// The error names a node that stays removed or stopped as pending, so that no checker demands an answer of it.
func (m *Members) ProveVoters(ctx context.Context) error {
	if err := m.turn.take(ctx); err != nil {
		return err
	}
	changed := m.changed
	m.unsure = changed
	m.turn.pass()
	if !changed {
		return nil
	}
	return wait.ForEach(m.names, func(name string) error { return m.proveVoter(ctx, name) })
}

func (m *Members) proveVoter(ctx context.Context, name string) error {
	m.node(name, func(n *node) { n.claims = nil })
	_, err := m.Release(ctx, name, Request{Step: afterAll})
	if m.NeedsRelease(name, afterAll) {
		return err
	}
	if by := m.processes.DownBy(name); by != 0 {
		return stalled(fmt.Errorf("step %d has left %s stopped", by, name), name)
	}
	return stalled(err) // the node was a voter when its last step was healed
}
