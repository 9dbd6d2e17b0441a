package nemesis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// failDisk makes the disk of running processes fail, or slow.
type failDisk struct{ catalog.FailDisk }

const diskPoll = 20 * time.Millisecond

// Inject returns when an operation of the process is affected. If another fault may keep the process from using its
// disk, the rules in the disk layer are enough.
func (failDisk) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		layers := i.disks[node]
		layers.Lock()
		_, err := layers.set(ctx, p.ID, p.Disk)
		layers.Unlock()
		for end := time.Now().Add(p.Params.Duration("patience")); err == nil; {
			var met disk.RuleStats
			if met, err = i.affected(ctx, node, p.Disk); err != nil {
				break
			}
			if met.Fired > 0 {
				return fmt.Sprintf("%s: %d operations of its process affected, at %s", node, met.Fired, met.Path), nil
			}
			if time.Now().After(end) || !wait.Sleep(ctx, diskPoll) {
				return i.notYetAffected(node, p, met)
			}
		}
		return "", err
	})
}

// notYetAffected decides about a fault that no operation has met. With another active fault the process may have had no
// reason to use its disk.
func (i *Injector) notYetAffected(node string, p Planned, met disk.RuleStats) (string, error) {
	result := fmt.Sprintf("%s: active, but no operation was affected within %s (%d of that kind)", node,
		p.Params["patience"], met.Matched)
	for _, other := range i.active() {
		if other.ID != p.ID {
			return fmt.Sprintf("%s; step %d (%s) is active too", result, other.ID, other), nil
		}
	}
	return "", errors.New(result)
}

// Sustain detects processes that exit because of their disk, and a fault that affects no operation.
func (failDisk) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	began := time.Now()
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		for wait.Sleep(ctx, 2*diskPoll) {
			if i.processes.AdoptExit(ctx, node, p.ID) {
				return fmt.Sprintf("%s: its process had exited %s after the fault took effect", node,
					time.Since(began).Round(time.Millisecond)), nil
			}
		}
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		defer cancel()
		met, err := i.affected(uncut, node, p.Disk)
		if err == nil && met.Fired == 0 {
			err = fmt.Errorf("%w: no operation of %s was affected (%d of that kind)", errNoEffect, node, met.Matched)
		}
		return "", err
	})
	return proof.Lines, err
}

func (failDisk) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		layers := i.disks[node]
		layers.Lock()
		reply, err := layers.remove(ctx, p.ID)
		layers.Unlock()
		if err != nil {
			return "", err
		}
		met := sumRuleStats(reply.Met, p.Disk)
		line := fmt.Sprintf("%s: disk healed; %d of %d operations were affected", node, met.Fired, met.Matched)
		if met.Fired == 0 {
			return line, nil
		}
		if !p.MayEnd() {
			i.processes.AdoptExit(ctx, node, p.ID) // A watchdog may have ended the process at the end of a stall.
			return line, nil
		}
		restart := p.Params[faultspec.Restart]
		if i.diskErrorsNeedRestart {
			restart = faultspec.RestartAlways
		}
		recovery, err := i.processes.Recover(ctx, node, p.ID, restart)
		return line + "; its process " + recovery.String(), err
	})
	if err != nil {
		return proof, err
	}
	return i.restore(ctx, p, proof)
}

// affected returns how many operations of a node's process the rules have affected.
func (i *Injector) affected(ctx context.Context, node string, rules []faultspec.Rule) (disk.RuleStats, error) {
	layers := i.disks[node]
	layers.Lock()
	defer layers.Unlock()
	reply, err := layers.refresh(ctx)
	return sumRuleStats(reply.Met, rules), err
}

func sumRuleStats(met map[string]disk.RuleStats, rules []faultspec.Rule) disk.RuleStats {
	var sum disk.RuleStats
	for _, rule := range rules {
		one := met[rule.ID]
		sum.Matched, sum.Fired = sum.Matched+one.Matched, sum.Fired+one.Fired
		sum.Path = cmp.Or(one.Path, sum.Path)
	}
	return sum
}
