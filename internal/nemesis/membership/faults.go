package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Procedures returns the faults of the group membership, by name. limit is how long a node may take to be removed and
// to serve again. hasData reports whether the data directory of a node is known, without which it could not join again.
func (m *Members) Procedures(limit time.Duration, hasData func(node string) bool) map[string]schedule.Procedure {
	const turns, usualLimit = 4, 10 * time.Second // of a step
	isSlow := m.turnLimit() > usualLimit
	if isSlow {
		limit += turns * m.turnLimit()
	}
	f := faults{m, limit, hasData}
	release := onEach(m.Release)
	procedures := map[string]schedule.Procedure{
		"remove":         {Inject: onEach(f.remove), Heal: release},
		"remove-running": {Inject: onEach(f.removeRunning), Heal: release},
		"add":            {Inject: f.add, Heal: release},
		"demote":         {Inject: onEach(m.Demote), Heal: release},
		"promote":        {Inject: onEach(m.Promote), Heal: release},
		"replace":        {Inject: onEach(m.Replace), Heal: release},
		"transfer":       {Inject: f.transfer, Heal: keepLeader},
		"churn":          {Inject: f.beginChurn, Sustain: f.churn, Heal: f.endChurn},
	}
	for name, procedure := range procedures {
		procedure.Inject = givingUp(procedure.Inject)
		if isSlow {
			procedure.Limit = limit
		}
		procedures[name] = procedure
	}
	return procedures
}

// givingUp returns an injection that ends after the parameter give-up-after, if its step has that.
func givingUp(
	inject func(context.Context, schedule.Planned) ([]string, error),
) func(context.Context, schedule.Planned) ([]string, error) {
	return func(ctx context.Context, p schedule.Planned) ([]string, error) {
		if limit := p.Params.Duration("give-up-after"); limit > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, limit)
			defer cancel()
		}
		return inject(ctx, p)
	}
}

// faults has the arguments of [Members.Procedures].
type faults struct {
	members *Members
	limit   time.Duration
	hasData func(node string) bool
}

// requestOf returns how a step changes the members.
func requestOf(p schedule.Planned) Request {
	return Request{Step: p.ID, MinVoters: int(p.Params.Count("voters"))}
}

// onEach returns a function that changes all nodes of a step at the same time.
func onEach(
	change func(ctx context.Context, node string, r Request) (string, error),
) func(context.Context, schedule.Planned) ([]string, error) {
	return func(ctx context.Context, p schedule.Planned) ([]string, error) {
		return wait.ForEachLine(p.Nodes, func(node string) (string, error) { return change(ctx, node, requestOf(p)) })
	}
}

// remove removes a node for a step. It must be able to join again.
func (f faults) remove(ctx context.Context, node string, r Request) (string, error) {
	if f.members.Supported() && !f.hasData(node) {
		return "", fmt.Errorf("remove %s: it could not join again, since the data directory of its process is not known",
			node)
	}
	return f.members.Remove(ctx, node, r)
}

func (f faults) removeRunning(ctx context.Context, node string, r Request) (string, error) {
	r.KeepRunning = true
	return f.remove(ctx, node, r)
}

// add adds nodes that another step has removed, so no node has to leave the cluster only to be added.
func (f faults) add(ctx context.Context, p schedule.Planned) ([]string, error) {
	as := faultspec.Learner
	if p.Params["as"] == catalog.AsVoter {
		as = faultspec.Voter
	}
	return wait.ForEachLine(p.Nodes, func(node string) (string, error) {
		return f.members.Add(ctx, node, as, requestOf(p))
	})
}

func (f faults) transfer(ctx context.Context, p schedule.Planned) ([]string, error) {
	to := p.Nodes[0] // a plan has only one
	if err := f.members.Transfer(ctx, to); err != nil {
		return nil, err
	}
	line := to + " leads, as the cluster reports"
	switch p.Leader {
	case "":
	case to:
		line += ", but it was already the leader as last seen"
	default:
		line += ", instead of " + p.Leader
	}
	return []string{line}, nil
}

func keepLeader(context.Context, schedule.Planned) ([]string, error) {
	return []string{"nothing to undo: the leader may change at any time"}, nil
}

// beginChurn removes the first target that no other step uses.
func (f faults) beginChurn(ctx context.Context, p schedule.Planned) ([]string, error) {
	if !f.members.Supported() {
		return nil, ErrNoSystem
	}
	for {
		if at := slices.IndexFunc(p.Nodes, f.members.IsFree); at >= 0 {
			p.Nodes = p.Nodes[at : at+1]
			return onEach(f.remove)(ctx, p)
		}
		if !wait.Sleep(ctx, poll) {
			return nil, fmt.Errorf("other steps keep all targets down or removed: %w", ctx.Err())
		}
	}
}

// churn removes one target after the other, and lets each join again.
func (f faults) churn(ctx context.Context, p schedule.Planned) ([]string, error) {
	m := f.members
	rounds := 0
	result := func() []string { return []string{fmt.Sprintf("%d members removed and joined again", rounds)} }
	out := slices.IndexFunc(p.Nodes, func(node string) bool { return m.IsClaimed(node, p.ID) })
	for next := max(out, 0); ; next++ {
		node := p.Nodes[next%len(p.Nodes)]
		if next != out && !m.IsFree(node) {
			if !wait.Sleep(ctx, poll) {
				return result(), nil
			}
			continue
		}
		// A change that has begun is completed, so that the members are known.
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), f.limit+p.Params.Duration("out"))
		var err error
		if next != out {
			_, err = f.remove(uncut, node, requestOf(p))
		}
		if err == nil && wait.Sleep(ctx, p.Params.Duration("out")) {
			_, err = m.Release(uncut, node, requestOf(p))
			if err == nil {
				rounds++
			}
		}
		cancel()
		if err != nil || ctx.Err() != nil {
			return result(), err
		}
	}
}

// endChurn lets the nodes join that are still removed.
func (f faults) endChurn(ctx context.Context, p schedule.Planned) ([]string, error) {
	left := func(node string) bool { return f.members.NeedsRelease(node, p.ID) }
	if !slices.ContainsFunc(p.Nodes, left) {
		list, err := f.members.Refresh(ctx) // a change without an answer may have been made
		if err != nil || !slices.ContainsFunc(p.Nodes, left) {
			return []string{"nothing left to undo: a majority of the voters lists " + list}, err
		}
	}
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(node string) bool { return !left(node) })
	return onEach(f.members.Release)(ctx, p)
}
