package faults

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// implementation says how one fault is simulated. A fault sets only the fields that it needs.
type implementation struct {
	// injecting, active and healing return what a step does to the cluster when it has been in that phase for some time.
	injecting, active, healing func(p schedule.Planned, elapsed time.Duration) effect
	// changeAfter returns how long after elapsed the result of active may change. By default it never does.
	changeAfter func(p schedule.Planned, elapsed time.Duration) time.Duration
	// diskRules replaces the rules that the step has planned for the disks of its nodes.
	diskRules func(schedule.Planned) []faultspec.Rule

	// inject is called once, when a step begins.
	inject func(Cluster, schedule.Planned)
	// await activates a step if it has taken effect, and otherwise lets it wait. By default a step is active at once.
	await func(*Nemesis, *step)
	// heal replaces [Nemesis.healAtOnce].
	heal func(*Nemesis, *step)
}

// implementation is the only function that tells faults apart by their names. A fault that only damages files, or that
// has a procedure, needs no case here.
func (s *step) implementation() implementation {
	switch s.Planned.Fault {
	case "partition":
		return implementation{active: cutLinks, changeAfter: nextFlap, heal: (*Nemesis).healPartition}
	case "packet":
		return implementation{active: shapePackets}
	case faultspec.DNS:
		return implementation{active: hideNames}
	case "hold":
		return implementation{
			injecting: holdReceived, active: holdAll, healing: releaseClientsFirst,
			await: (*Nemesis).awaitStagger, heal: (*Nemesis).healHold,
		}
	case "pause":
		return implementation{active: pauseProcesses}
	case "kill":
		return implementation{active: killProcesses}
	case "readdress":
		return implementation{inject: changeAddresses, active: killProcesses}
	case "term":
		return implementation{injecting: askToExit, active: askToExit, await: (*Nemesis).awaitExits}
	case "crash-loop":
		return implementation{active: killRepeatedly, changeAfter: nextCrashOrStart}
	case "rolling-restart":
		return implementation{active: restartInTurn, changeAfter: nextRollingChange}
	case "power-failure":
		return implementation{active: failPower}
	case "kill-at":
		return implementation{
			injecting: stallAtKillPoint, active: killAtKillPoint, diskRules: killPoints, await: (*Nemesis).awaitKillPoints,
		}
	case "disk":
		return implementation{
			injecting: disturbDisks, active: disturbDisks, await: (*Nemesis).awaitDiskOperations, heal: (*Nemesis).healDisk,
		}
	case "cpu":
		return implementation{active: slowProcesses}
	case "clock":
		return implementation{active: changeClocks}
	case "transfer":
		return implementation{inject: requestTransfer, await: (*Nemesis).awaitTransfer}
	}
	return implementation{}
}

const (
	// never is the time until an effect changes that stays as it is.
	never time.Duration = math.MaxInt64
	// servingTime is how long a rolling restart leaves a node alone before the next one.
	servingTime = time.Second
)

// nextAlternation returns how long after elapsed one of two periods ends, if they alternate for ever.
func nextAlternation(elapsed, first, second time.Duration) time.Duration {
	at := elapsed % (first + second)
	if at < first {
		return first - at
	}
	return first + second - at
}

func cutLinks(p schedule.Planned, elapsed time.Duration) effect {
	if period := p.Params.Duration("period"); period > 0 && elapsed%period >= period/2 {
		return effect{}
	}
	return effect{cut: p.Pairs}
}

func nextFlap(p schedule.Planned, elapsed time.Duration) time.Duration {
	if period := p.Params.Duration("period"); period > 0 {
		return nextAlternation(elapsed, period/2, period-period/2)
	}
	return never
}

func shapePackets(p schedule.Planned, _ time.Duration) effect {
	return effect{shaped: p.Shaped, shape: p.Shape}
}

func hideNames(p schedule.Planned, _ time.Duration) effect { return effect{nameless: p.Nodes} }

// holdReceived lets the nodes still send, so that the answers are among what is held.
func holdReceived(p schedule.Planned, _ time.Duration) effect {
	isReceived := func(pair faultspec.Pair) bool { return slices.Contains(p.Nodes, pair.To) }
	return effect{held: lists.Filter(p.Shaped, isReceived)}
}

func holdAll(p schedule.Planned, _ time.Duration) effect {
	if p.Params.Is("clients", "hold") {
		return effect{held: p.Shaped, heldClients: p.Nodes}
	}
	return effect{held: p.Shaped}
}

func releaseClientsFirst(p schedule.Planned, elapsed time.Duration) effect {
	if elapsed < p.Params.Duration("after") {
		return holdAll(p, elapsed)
	}
	return effect{held: p.Shaped}
}

func pauseProcesses(p schedule.Planned, _ time.Duration) effect { return effect{paused: p.Nodes} }

func killProcesses(p schedule.Planned, _ time.Duration) effect { return effect{down: p.Nodes} }

func changeAddresses(c Cluster, p schedule.Planned) {
	for _, node := range p.Nodes {
		c.Kill(node, "")
		c.Readdress(node)
	}
}

func askToExit(p schedule.Planned, _ time.Duration) effect { return effect{down: p.Nodes, asked: true} }

func killRepeatedly(p schedule.Planned, elapsed time.Duration) effect {
	if down := p.Params.Duration("down"); elapsed%(down+p.Params.Duration("up")) < down {
		return effect{down: p.Nodes}
	}
	return effect{}
}

func nextCrashOrStart(p schedule.Planned, elapsed time.Duration) time.Duration {
	return nextAlternation(elapsed, p.Params.Duration("down"), p.Params.Duration("up"))
}

func restartInTurn(p schedule.Planned, elapsed time.Duration) effect {
	down := p.Params.Duration("down")
	if turn := elapsed / (down + servingTime); elapsed%(down+servingTime) < down {
		return effect{down: p.Nodes[int(turn)%len(p.Nodes):][:1], asked: p.Params.Is("signal", "term")}
	}
	return effect{}
}

func nextRollingChange(p schedule.Planned, elapsed time.Duration) time.Duration {
	return nextAlternation(elapsed, p.Params.Duration("down"), servingTime)
}

func failPower(p schedule.Planned, _ time.Duration) effect {
	return effect{down: p.Nodes, lost: p.Params["lost"]}
}

func stallAtKillPoint(p schedule.Planned, _ time.Duration) effect {
	return effect{disks: p.Nodes, rules: killPoints(p)}
}

// killAtKillPoint keeps the rules, because the operation must wait until the process is dead.
func killAtKillPoint(p schedule.Planned, _ time.Duration) effect {
	e := effect{down: p.Nodes, disks: p.Nodes, rules: killPoints(p)}
	if !p.Params.Is("lost", "none") {
		e.lost = p.Params["lost"]
	}
	return e
}

// killPoints returns the rules that hold up the operation at which a process dies.
func killPoints(p schedule.Planned) []faultspec.Rule {
	stall := func(on string) faultspec.Rule {
		return faultspec.Rule{ID: fmt.Sprintf("%d/%s", p.ID, on), On: on, Effect: faultspec.EffectStall}
	}
	var rules []faultspec.Rule
	if fsyncs := p.Params.Count("fsyncs"); fsyncs > 0 {
		rule := stall(faultspec.OnFsync)
		rule.After = fsyncs - 1
		rules = append(rules, rule)
	}
	if writes := p.Params.Count("writes"); writes > 0 {
		rule := stall(faultspec.OnWrite)
		rule.ID += "-number"
		rule.After = writes - 1
		rules = append(rules, rule)
	}
	if bytes := p.Params.Size("bytes"); bytes > 0 {
		rule := stall(faultspec.OnWrite)
		rule.AfterBytes = bytes - 1
		rules = append(rules, rule)
	}
	return rules
}

func disturbDisks(p schedule.Planned, _ time.Duration) effect {
	return effect{disks: p.Nodes, rules: p.Disk}
}

func slowProcesses(p schedule.Planned, _ time.Duration) effect {
	if delay := p.Params.Duration("delay"); delay > 0 {
		return effect{delayed: p.Nodes, delay: delay}
	}
	return effect{starved: p.Nodes, cores: p.Params.Number("cores")}
}

func changeClocks(p schedule.Planned, _ time.Duration) effect {
	return effect{slow: p.Nodes, rate: p.Clock.Monotonic.Rate, wall: p.Clock.Realtime}
}

func requestTransfer(c Cluster, p schedule.Planned) { c.Transfer(p.Nodes[0]) }
