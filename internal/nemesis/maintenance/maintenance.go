// Package maintenance runs the nodes' own maintenance, such as compaction. It is no fault by itself; but a node that is
// killed meanwhile must not be left with half of it.
package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Actions are what a node can be asked to do, by name. The name is empty if a system has only one action.
type Actions map[string]func(ctx context.Context, node string) error

// actionLimit is how long a repeated action may take.
const actionLimit = 5 * time.Second

// Procedure returns the fault maintain. isDown reports whether another step keeps the process of a node down.
func (a Actions) Procedure(isDown func(node string) bool) schedule.Procedure {
	return a.ProcedureWithin(0, isDown)
}

// ProcedureWithin is like [Actions.Procedure] for a system that says how long an action may take. 0: it does not.
func (a Actions) ProcedureWithin(limit time.Duration, isDown func(node string) bool) schedule.Procedure {
	var all time.Duration
	if limit > 0 {
		all = time.Duration(len(a))*limit + actionLimit
	}
	return schedule.Procedure{
		Limit:  all,
		Inject: func(ctx context.Context, p schedule.Planned) ([]string, error) { return a.inject(ctx, p, isDown) },
		Sustain: func(ctx context.Context, p schedule.Planned) ([]string, error) {
			return a.repeat(ctx, p, cmp.Or(limit, actionLimit))
		},
		Heal: func(context.Context, schedule.Planned) ([]string, error) {
			return []string{"nothing to undo: maintenance changes nothing that clients can see"}, nil
		},
	}
}

// namesOf returns the actions of a step.
func (a Actions) namesOf(p schedule.Planned) ([]string, error) {
	all := slices.Sorted(maps.Keys(a))
	switch name := p.Params["action"]; {
	case len(a) == 0:
		return nil, errors.New("the system has no interface to maintain a node")
	case name == "":
		return all, nil
	case a[name] != nil:
		return []string{name}, nil
	case a[""] != nil:
		return nil, fmt.Errorf("no action %q: the maintenance of this system has no names", name)
	default:
		return nil, fmt.Errorf("no action %q; %s", name, mistakes.ThereAre(all))
	}
}

// inject performs the actions on each node, except for those that are down. A node must perform at least one, because
// a system may refuse an action that has nothing to do, such as a snapshot without new entries.
func (a Actions) inject(ctx context.Context, p schedule.Planned, isDown func(string) bool) ([]string, error) {
	names, err := a.namesOf(p)
	if err != nil {
		return nil, err
	}
	var maintained atomic.Bool
	lines, err := wait.ForEachLine(p.Nodes, func(node string) (string, error) {
		done, err := a.perform(ctx, node, names)
		switch {
		case len(done) > 0:
			maintained.Store(true)
			return strings.TrimSuffix(fmt.Sprintf("%s: maintained (%s)", node, strings.Join(done, ", ")), " ()"), nil
		case isDown(node):
			return node + ": is down", nil
		}
		return "", err
	})
	if err == nil && !maintained.Load() {
		err = errors.New("all targets are down")
	}
	return lines, err
}

// perform performs actions on a node, one after the other, and returns those that have succeeded.
func (a Actions) perform(ctx context.Context, node string, names []string) (done []string, err error) {
	for _, name := range names {
		failure := a[name](ctx, node)
		if failure == nil {
			done = append(done, name)
		}
		err = errors.Join(err, failure)
	}
	return done, err
}

// repeat maintains one target after the other. A node that is killed meanwhile, or does not answer, has its turn again.
func (a Actions) repeat(ctx context.Context, p schedule.Planned, limit time.Duration) ([]string, error) {
	names, err := a.namesOf(p)
	if err != nil {
		return nil, err
	}
	times, failed := 0, 0
	for ; wait.Sleep(ctx, max(p.Params.Duration("pause"), time.Millisecond)); times++ {
		action := a[names[times/len(p.Nodes)%len(names)]]
		once, cancel := context.WithTimeout(ctx, limit)
		err := action(once, p.Nodes[times%len(p.Nodes)])
		cancel()
		if err != nil {
			failed++
		}
	}
	return []string{fmt.Sprintf("repeated %d times, %d failed", times, failed)}, nil
}
