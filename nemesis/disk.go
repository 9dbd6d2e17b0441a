package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/agent/disk"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// disks is the group of the storage faults.
const disks = "disk"

// failDisk makes the disk of running processes fail, or slow.
type failDisk struct{}

// Kinds of the fault, and the parameter for the operations.
const (
	diskError  = "error"
	fsyncgate  = "fsyncgate"
	diskFull   = "full"
	tornWrite  = "torn"
	shortWrite = "short"
	flippedBit = "flip"
	slowDisk   = "slow"
	stallDisk  = "stall"

	onOperation = "on"
)

// exitKinds are the kinds under which many correct programs exit, since it would be worse to continue.
var exitKinds = []string{diskError, fsyncgate, diskFull, tornWrite, shortWrite, flippedBit}

var diskParams = []Param{
	{
		Name: "kind", Default: diskError, Allowed: []string{
			diskError, fsyncgate, diskFull, tornWrite, shortWrite, flippedBit, slowDisk, stallDisk,
		},
		Meaning: "error: operations fail and change nothing; fsyncgate: an fsync fails, and its data is never made " +
			"durable though later ones succeed; " +
			"full: nothing can be written or created (ENOSPC); torn: a write fails after a prefix that ends at a sector; " +
			"short: a write takes only a part of its bytes and reports that, as POSIX allows; " +
			"flip: reads return one wrong bit; slow: operations take longer; stall: operations block until the fault " +
			"is healed",
	},
	{
		Name: onOperation, Default: disk.OnFsync, Allowed: []string{disk.OnRead, disk.OnWrite, disk.OnFsync, disk.OnCreate},
		Meaning: "for error, slow and stall: which operations",
	},
	{
		Name: "errno", Default: "EIO", Allowed: []string{"EIO", "ENOSPC", "EROFS", "EDQUOT"},
		Meaning: "for error and fsyncgate: the error that the program gets",
	},
	{
		Name: "share", Kind: Number, Default: "1", Least: "0.001", Most: "1",
		Meaning: "the share of the operations that is affected, at random",
	},
	{
		Name: "after", Kind: Count, Default: "0", Least: "0", Most: "1000000000",
		Meaning: "how many operations succeed first",
	},
	{
		Name: "count", Kind: Count, Default: "0", Least: "0", Most: "1000000000",
		Meaning: "how many operations are affected; 0: all, but only one with fsyncgate",
	},
	{
		Name: "delay", Kind: Duration, Default: "20ms", Least: "0s", Most: "1m",
		Meaning: "for slow: how much longer each operation takes",
	},
	{
		Name: "rate", Kind: Size, Default: "0", Least: "0", Most: "1024GiB",
		Meaning: "for slow reads and writes: bytes per second; 0: no limit",
	},
	{
		Name: "files", Kind: Text, Default: "",
		Meaning: "names of files, or paths below the data directory, with * and ?; default: all",
	},
	{
		Name: "patience", Kind: Duration, Default: "3s", Least: "100ms", Most: "9s",
		Meaning: "how long the process may take to be affected; after that, without another active fault, this one did " +
			"not take effect",
	},
}

func (failDisk) About() About {
	return About{
		Name: "disk", Group: disks, Effect: histories.FaultEffect{SlowsStorage: true},
		Meaning: "makes the disk with the data of the process fail, or slow. Healing restarts a process that exits " +
			"because of it",
		Params: diskParams,
		Target: schedule.Always(One), Needs: schedule.Always([]string{agent.Disks}),
		MayEnd: func(p Params) bool { return slices.Contains(exitKinds, p["kind"]) },
		Beyond: func(p Params) Beyond {
			if p.Is("kind", flippedBit) {
				return Beyond{
					Why:      "a read returns what was written, or an error (Raft paper, section 2: failures are not Byzantine)",
					Corrupts: true,
				}
			}
			return Beyond{}
		},
		BeyondOnLoss: func(p Params) Beyond {
			if !p.Is("kind", fsyncgate) {
				return Beyond{}
			}
			return Beyond{
				Why: "an fsync that succeeds makes durable everything that was written before it: after a failed fsync a node " +
					"reads its log again, takes for durable what is not, " +
					"and loses that in the power failure (Raft paper, figure 2: persistent state)",
				Corrupts: true,
			}
		},
		Cards: []Card{
			card(Leader, kindOf(diskError), 1, 3),
			card(Leader, kindAnd(slowDisk, "delay", "30ms"), 2, 1),
			card(Minority, kindOf(diskFull), 3, 3),
			card(Leader, kindOf(tornWrite), 3, 3),
			card(One, kindAnd(shortWrite, "share", "0.2"), 3, 3),
			card(Leader, kindOf(stallDisk), 3, 3),
			card(All, kindAnd(slowDisk, "delay", "5ms"), 3, 1),
			card(Minority, kindAnd(diskError, onOperation, disk.OnWrite), 3, 3),
		},
	}
}

func (failDisk) Plan(scene Scene) (Planned, error) {
	p := scene.Params
	rules := diskRules(scene.ID, p)
	if wrong := (disk.Setting{Rules: rules}).Validate(); wrong != nil {
		return Planned{}, &ScheduleError{
			Key: "params", Value: p["kind"], Allowed: "parameters that go together: " + wrong.Error(),
		}
	}
	what := p["kind"]
	if slices.Contains([]string{diskError, slowDisk, stallDisk}, what) {
		what += " on " + p[onOperation]
	}
	planned := Planned{Nodes: scene.Targets, Disk: rules, Detail: what + " at " + strings.Join(scene.Targets, " ")}
	if p.Is("kind", stallDisk) || slices.Contains(exitKinds, p["kind"]) {
		planned.Down = scene.Targets
	}
	return planned, nil
}

// diskRules returns what a step does to a disk. The IDs of the rules begin with that of the step.
func diskRules(id int, p Params) []disk.Rule {
	rule := disk.Rule{
		On: p[onOperation], Effect: disk.EffectError, Errno: p["errno"], Files: p["files"],
		Probability: p.Number("share"), After: p.Count("after"), Count: p.Count("count"),
	}
	ons := []string{rule.On}
	switch p["kind"] {
	case fsyncgate:
		ons, rule.Effect = []string{disk.OnFsync}, disk.EffectLose
		rule.Count = max(rule.Count, 1)
	case diskFull:
		ons, rule.Errno = []string{disk.OnWrite, disk.OnCreate}, "ENOSPC"
	case tornWrite:
		ons, rule.Effect = []string{disk.OnWrite}, disk.EffectTorn
	case shortWrite:
		ons, rule.Effect = []string{disk.OnWrite}, disk.EffectShort
	case flippedBit:
		ons, rule.Effect = []string{disk.OnRead}, disk.EffectFlip
	case slowDisk:
		rule.Effect, rule.Delay, rule.Rate = disk.EffectDelay, p.Duration("delay"), p.Size("rate")
	case stallDisk:
		rule.Effect = disk.EffectStall
	}
	rules := make([]disk.Rule, len(ons))
	for i, on := range ons {
		rules[i] = rule
		rules[i].On, rules[i].ID = on, fmt.Sprintf("%d/%s", id, on)
	}
	return rules
}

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
			if time.Now().After(end) || !control.Sleep(ctx, diskPoll) {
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
		for control.Sleep(ctx, 2*diskPoll) {
			if i.processes.AdoptExit(ctx, node, p.ID) {
				return fmt.Sprintf("%s: its process exited %s after the fault took effect", node,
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
		if met.Fired == 0 || !p.MayEnd() {
			return line, nil
		}
		recovery, err := i.processes.AwaitExitOrServing(ctx, node, p.ID)
		return line + "; its process " + recovery.String(), err
	})
	if err != nil {
		return proof, err
	}
	return i.restore(ctx, p, proof)
}

// affected returns how many operations of a node's process the rules have affected.
func (i *Injector) affected(ctx context.Context, node string, rules []disk.Rule) (disk.RuleStats, error) {
	layers := i.disks[node]
	layers.Lock()
	defer layers.Unlock()
	reply, err := layers.refresh(ctx)
	return sumRuleStats(reply.Met, rules), err
}

func sumRuleStats(met map[string]disk.RuleStats, rules []disk.Rule) disk.RuleStats {
	var sum disk.RuleStats
	for _, rule := range rules {
		one := met[rule.ID]
		sum.Matched, sum.Fired = sum.Matched+one.Matched, sum.Fired+one.Fired
		if one.Path != "" {
			sum.Path = one.Path
		}
	}
	return sum
}
