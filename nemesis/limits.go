package nemesis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/limits"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// limitFault limits a resource of the system's process. Several such faults may be active on a node: the tightest limit
// applies.
type limitFault struct {
	catalog.ResourceLimit
	limit func(Params) limits.Limit
}

var (
	limitCPU    = limitFault{catalog.LimitCPU, func(p Params) limits.Limit { return limits.Limit{CPU: p.Number("cores")} }}
	limitMemory = limitFault{catalog.LimitMemory, func(p Params) limits.Limit {
		return limits.Limit{Memory: p.Size("room"), Refuse: p.Is(catalog.AtLimit, catalog.AtLimitRefuse)}
	}}
	limitFiles = limitFault{catalog.LimitFiles, func(p Params) limits.Limit {
		return limits.Limit{Files: int(p.Count("room"))}
	}}
	limitProcesses = limitFault{catalog.LimitProcesses, func(p Params) limits.Limit {
		return limits.Limit{Processes: int(p.Count("room"))}
	}}
	limitIO = limitFault{catalog.LimitIO, func(p Params) limits.Limit {
		limit := limits.Limit{ReadRate: p.Size("rate"), WriteRate: p.Size("rate")}
		if p.Is("of", "read") {
			limit.WriteRate = 0
		}
		if p.Is("of", "write") {
			limit.ReadRate = 0
		}
		return limit
	}}
	freeze = limitFault{catalog.Freeze, func(Params) limits.Limit { return limits.Limit{Frozen: true} }}
)

// tightest combines the limits of several steps.
func tightest(all []limits.Limit) limits.Limit {
	var combined limits.Limit
	for _, limit := range all {
		combined = combined.Tightest(limit)
	}
	return combined
}

// Inject returns when the kernel reports the limit. Sustain finds out whether it has an effect.
func (f limitFault) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.onEachUp(p, func(node string) (string, error) {
		process := i.processes.Lock(node)
		defer process.Unlock()
		if err := process.CheckUp(); err != nil {
			return "", err
		}
		layers := i.limits[node]
		layers.Lock()
		defer layers.Unlock()
		want := f.limit(p.Params)
		reply, err := layers.set(ctx, p.ID, want)
		if err != nil {
			return "", err
		}
		if err := checkLimited(want, reply.Seen); err != nil {
			return "", fmt.Errorf("%s: pid %d: %w", node, reply.Pid, err)
		}
		return fmt.Sprintf("%s: pid %d: %s", node, reply.Pid, strings.Join(reply.Seen.Lines(), "; ")), nil
	})
}

const limitPoll = 100 * time.Millisecond

// Sustain fails if a process never reached its limit.
func (f limitFault) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	if f.limit(p.Params).Frozen {
		return nil, nil // a process that does not run is affected
	}
	ended := make(chan error, len(p.Nodes)) // by other steps
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		line, err := f.watch(ctx, i, node, p)
		if errors.Is(err, faultspec.ErrEnded) {
			ended <- err
			return "", nil
		}
		return line, err
	})
	close(ended)
	if err == nil && len(proof.Lines) == 0 {
		for one := range ended {
			err = errors.Join(err, one)
		}
	}
	return proof.Lines, err
}

// watch follows a limited process until the step's time is over, and tightens the limit if the step asks for that.
func (f limitFault) watch(ctx context.Context, i *Injector, node string, p Planned) (string, error) {
	limit, before, err := i.checkLimit(ctx, node, p.ID, nil)
	if limit == (limits.Limit{}) {
		return "", nil // it was down when the others were limited
	}
	resource := limits.Resource(p.Fault)
	most, loose := limits.Use{Resource: resource}, p.Params.Is(catalog.Tighten, "yes")
	for at, on := time.Now(), true; on; {
		on = wait.Sleep(ctx, limitPoll)
		var now limits.Seen
		limit, now, err = i.checkLimit(ctx, node, p.ID, nil)
		if errors.Is(err, faultspec.ErrEnded) && p.MayEnd() && i.processes.AdoptExit(ctx, node, p.ID) {
			return node + ": its process exited at the limit", nil
		}
		if err != nil || !limit.Has(resource) {
			continue // another step has ended the process
		}
		took := time.Since(at)
		use := limit.Use(resource, before, now, took)
		if loose && (!use.Held || use.Weak) {
			// The kernel counts how long it has stopped a process when it resumes it, which every other limit makes it
			// do.
			next := f.limit(p.Params)
			if on {
				next = limit.Fit(use)
			}
			if _, now, err = i.checkLimit(ctx, node, p.ID, &next); err == nil {
				use = limit.Use(resource, before, now, took)
			}
		}
		loose = loose && (!use.Held || use.Weak)
		most, before, at = most.Most(use), now, time.Now()
	}
	switch {
	case most.Held:
		return fmt.Sprintf("%s: reached its limit, used %s", node, most), nil
	case errors.Is(err, faultspec.ErrEnded):
		return "", fmt.Errorf("%w: %s: %w", errNoEffect, node, faultspec.ErrEnded)
	case most.Allowed > 0:
		return "", fmt.Errorf("%w: %s used at most %s", errNoEffect, node, most)
	default:
		return "", errors.Join(fmt.Errorf("%w: the process of %s did not run under the limit", errNoEffect, node), err)
	}
}

// checkLimit returns a step's limit on a node, and the kernel's counts of the process. It replaces the limit first if
// there is another.
func (i *Injector) checkLimit(
	ctx context.Context, node string, step int, other *limits.Limit,
) (limits.Limit, limits.Seen, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
	defer cancel()
	layers := i.limits[node]
	layers.Lock()
	defer layers.Unlock()
	var reply agent.LimitsReply
	var err error
	if other != nil {
		reply, err = layers.set(ctx, step, *other)
	} else {
		reply, err = layers.refresh(ctx)
	}
	var limit limits.Limit
	if at := layers.find(step); at >= 0 {
		limit = layers.steps[at].what
	}
	return limit, reply.Seen, err
}

// checkLimited returns an error unless the kernel reports the limit.
func checkLimited(want limits.Limit, seen limits.Seen) error {
	for _, resource := range limits.Resources {
		if want.Has(resource) && seen.How[resource] == "" {
			return fmt.Errorf("the agent reports no limit of %s", resource)
		}
	}
	if want.Frozen && !seen.Frozen {
		return errors.New("the kernel reports that it is not frozen")
	}
	return nil
}

// checkLifted returns an error if more is limited than what is left.
func checkLifted(left limits.Limit, seen limits.Seen) error {
	for _, resource := range limits.Resources {
		if !left.Has(resource) && seen.How[resource] != "" {
			return fmt.Errorf("%s is still limited: %s", resource, seen.How[resource])
		}
	}
	if !left.Frozen && seen.Frozen {
		return errors.New("the kernel reports that it is still frozen")
	}
	return nil
}

func (f limitFault) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		line, err := i.lift(ctx, node, p)
		if err != nil || !p.MayEnd() {
			return line, err
		}
		recovery, err := i.processes.AwaitExitOrServing(ctx, node, p.ID)
		return line + "; its process " + recovery.String(), err
	})
	if err != nil || !p.MayEnd() {
		return proof, err
	}
	return i.restore(ctx, p, proof)
}

// lift ends a step's limit on a node, and keeps those of others.
func (i *Injector) lift(ctx context.Context, node string, p Planned) (string, error) {
	process := i.processes.Lock(node)
	defer process.Unlock()
	layers := i.limits[node]
	layers.Lock()
	defer layers.Unlock()
	reply, err := layers.remove(ctx, p.ID)
	if errors.Is(err, faultspec.ErrEnded) {
		return node + ": nothing is limited any more, " + err.Error(), nil
	}
	if err != nil {
		return "", err
	}
	left := tightest(layers.all())
	if err := checkLifted(left, reply.Seen); err != nil {
		return "", fmt.Errorf("%s: pid %d: %w", node, reply.Pid, err)
	}
	line := fmt.Sprintf("%s: pid %d: limit lifted; before: %s", node, reply.Pid, strings.Join(reply.Before.Lines(), "; "))
	if left != (limits.Limit{}) {
		line += "; another step still limits it"
	}
	return line, nil
}

// endLimits drops the limits that end with a process.
func (i *Injector) endLimits(node string) {
	layers := i.limits[node]
	layers.Lock()
	defer layers.Unlock()
	for at := range layers.steps {
		layers.steps[at].what = layers.steps[at].what.Outlasting()
	}
}
