package nemesis

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/internal/catalog"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// requestOf returns how a step changes the members.
func requestOf(p Planned) membership.Request {
	return membership.Request{Step: p.ID, MinVoters: int(p.Params.Count("voters"))}
}

// release ends what a step wanted its nodes to be.
func (i *Injector) release(ctx context.Context, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Release(ctx, node, requestOf(p)) })
}

// remove removes members from the cluster.
type remove struct{ catalog.Remove }

func (remove) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.removeMember(ctx, node, p) })
}

// removeMember removes a node for a step. It must be able to join again.
func (i *Injector) removeMember(ctx context.Context, node string, p Planned) (string, error) {
	if i.specs[node].Data == "" && i.members.Supported() {
		return "", fmt.Errorf("remove %s: it could not join again, since the data directory of its process is not known",
			node)
	}
	return i.members.Remove(ctx, node, requestOf(p))
}

func (remove) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// addMember adds a node that another step has removed, so no node has to leave the cluster only to be added.
type addMember struct{ catalog.AddMember }

func (addMember) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	as := membership.Learner
	if p.Params["as"] == catalog.AsVoter {
		as = membership.Voter
	}
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Add(ctx, node, as, requestOf(p)) })
}

func (addMember) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// demote makes learners of voters.
type demote struct{ catalog.Demote }

func (demote) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Demote(ctx, node, requestOf(p)) })
}

func (demote) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// promote makes voters of nodes that are learners because of another step.
type promote struct{ catalog.Promote }

func (promote) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Promote(ctx, node, requestOf(p)) })
}

func (promote) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// replace puts a new member in the place of another, in one change.
type replace struct{ catalog.Replace }

func (replace) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.members.Replace(ctx, node, requestOf(p)) })
}

func (replace) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.release(ctx, p)
}

// transfer transfers leadership.
type transfer struct{ catalog.Transfer }

func (transfer) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		if err := i.members.Transfer(ctx, node); err != nil {
			return "", err
		}
		return node + " leads, as the cluster reports, instead of " + p.Leader, nil
	})
}

func (transfer) Heal(context.Context, *Injector, Planned) (Proof, error) {
	return Proof{Lines: []string{"nothing to undo: the leader may change at any time"}}, nil
}

// churn removes members one after the other, and lets each of them join again.
type churn struct{ catalog.Churn }

const freePoll = 20 * time.Millisecond

// Inject removes the first target that no other step uses.
func (churn) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	if !i.members.Supported() {
		return Proof{}, membership.ErrNoSystem
	}
	for {
		if at := slices.IndexFunc(p.Nodes, i.members.IsFree); at >= 0 {
			return onEach(p.Nodes[at:at+1], func(node string) (string, error) { return i.removeMember(ctx, node, p) })
		}
		if !control.Sleep(ctx, freePoll) {
			return Proof{}, fmt.Errorf("other steps keep all targets down or removed: %w", ctx.Err())
		}
	}
}

// Sustain removes one target after the other, and lets each join again.
func (churn) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	rounds := 0
	result := func() []string { return []string{fmt.Sprintf("%d members removed and joined again", rounds)} }
	out := slices.IndexFunc(p.Nodes, func(node string) bool { return i.members.IsClaimed(node, p.ID) })
	for next := max(out, 0); ; next++ {
		node := p.Nodes[next%len(p.Nodes)]
		if next != out && !i.members.IsFree(node) {
			if !control.Sleep(ctx, freePoll) {
				return result(), nil
			}
			continue
		}
		// A change that has begun is completed, so that the members are known.
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("out")+i.readyLimit)
		var err error
		if next != out {
			_, err = i.removeMember(uncut, node, p)
		}
		if err == nil && control.Sleep(ctx, p.Params.Duration("out")) {
			if _, err = i.members.Release(uncut, node, requestOf(p)); err == nil {
				rounds++
			}
		}
		cancel()
		if err != nil || ctx.Err() != nil {
			return result(), err
		}
	}
}

// Heal lets the nodes join that are still removed.
func (churn) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	left := func(node string) bool { return i.members.NeedsRelease(node, p.ID) }
	if !slices.ContainsFunc(p.Nodes, left) {
		list, err := i.members.Refresh(ctx) // a change without an answer may have been made
		if err != nil || !slices.ContainsFunc(p.Nodes, left) {
			return Proof{Lines: []string{"nothing left to undo: a majority of the voters lists " + list}}, err
		}
	}
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(node string) bool { return !left(node) })
	return i.release(ctx, p)
}
