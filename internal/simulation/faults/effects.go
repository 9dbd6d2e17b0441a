package faults

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Most faults begin and end in an instant. This file has those that wait for the cluster, or act once on its files.

const (
	// refusalTime is how long healing waits for a process to exit over damaged files, before it lets it keep them.
	refusalTime = 2 * time.Second
	// exitTime is how long healing waits for a process to exit after a disk error, before it leaves it running.
	exitTime = 500 * time.Millisecond
	// clientLead is the time for released requests to reach their node before the held messages do.
	clientLead = 10 * time.Millisecond
)

var errNoEffect = errors.New("it made no difference to the process")

// damageOf returns the kind of damage that a step does to the files of its nodes; "" for none.
func damageOf(p schedule.Planned) string {
	switch {
	case p.About().Effect.ChangesFiles:
		return p.Params["kind"]
	case p.WipesData():
		return damage.Wipe
	}
	return ""
}

// inject does what a step does once, when it begins.
func (n *Nemesis) inject(s *step) error {
	if inject := s.implementation().inject; inject != nil {
		inject(n.cluster, s.Planned)
	}
	if damageOf(s.Planned) != faultspec.DamageSwap {
		return nil
	}
	for _, node := range s.Planned.Nodes {
		if _, err := n.damage(s, node, damage.Keep); err != nil {
			return err
		}
	}
	return nil
}

// awaitEffect makes a step active when its fault has taken effect.
func (n *Nemesis) awaitEffect(s *step) {
	switch await := s.implementation().await; {
	case s.running != nil:
		n.awaitProcedure(s)
	case damageOf(s.Planned) != "":
		n.injectDamage(s)
	case await != nil:
		await(n, s)
	default:
		n.activate(s, nil)
	}
}

func (n *Nemesis) awaitTransfer(s *step) {
	successor := s.Planned.Nodes[0]
	if n.cluster.Leader() == successor {
		n.activate(s, nil)
		return
	}
	n.await(s, transferLimit, fmt.Errorf("%s did not become the leader within %s", successor, transferLimit))
}

func (n *Nemesis) awaitExits(s *step) {
	p := s.Planned
	limit := p.Params.Duration("patience") + faultspec.ExtraPatience(n.cluster.StopsWithin)
	switch {
	case n.cluster.Stop == nil || !slices.ContainsFunc(p.Nodes, n.cluster.Runs):
		n.activate(s, nil)
		if n.ending {
			n.scheduler.Heal(n.now, &s.Step)
		}
	case n.now-s.Since < limit:
		s.Next = n.now + poll
	default:
		n.missExits(s, limit)
	}
}

// missExits ends a step of which some process still runs after the limit.
func (n *Nemesis) missExits(s *step, limit time.Duration) {
	hung := lists.Filter(s.Planned.Nodes, func(node string) bool {
		return n.cluster.Runs(node) && n.cluster.DumpIfAsked != nil && n.cluster.DumpIfAsked(node)
	})
	err := fmt.Errorf("a process did not exit within %s, so it was killed", limit)
	if len(hung) > 0 {
		err = &faultspec.Hang{Node: hung[0], Waited: limit, Err: err}
	}
	n.miss(s, err)
}

func (n *Nemesis) awaitDiskOperations(s *step) {
	p := s.Planned
	switch patience := p.Params.Duration("patience"); {
	case n.cluster.Affected == nil || len(n.affected(s)) == len(p.Nodes):
		n.activate(s, nil)
	case n.now-s.Since >= patience && len(n.scheduler.InEffect()) > 1:
		n.activate(s, nil) // Under another fault the process may have no reason to use its disk.
	default:
		n.await(s, patience, fmt.Errorf("no operation was affected within %s, so %w", p.Params["patience"], errNoEffect))
	}
}

func (n *Nemesis) awaitKillPoints(s *step) {
	p := s.Planned
	if len(n.affected(s)) == len(p.Nodes) {
		n.activate(s, nil)
		return
	}
	n.await(s, p.Params.Duration("patience"),
		fmt.Errorf("a process did not make that call within %s", p.Params["patience"]))
}

func (n *Nemesis) awaitStagger(s *step) {
	end := s.Since + s.Planned.Params.Duration("stagger")
	if n.now >= end {
		n.activate(s, nil)
		return
	}
	s.Next = end
}

// await lets a step take effect later, or records that it has not done so within a time.
func (n *Nemesis) await(s *step, limit time.Duration, late error) {
	if n.now-s.Since >= limit {
		n.miss(s, late)
		return
	}
	s.Next = n.now + poll
}

// affected returns the nodes on which the rules of a step have affected an operation.
func (n *Nemesis) affected(s *step) []string {
	return lists.Filter(s.Planned.Nodes, func(node string) bool {
		hasFired := func(rule faultspec.Rule) bool { return n.cluster.Affected(node, rule) }
		return slices.ContainsFunc(s.diskRules(), hasFired)
	})
}

// injectDamage restarts the nodes of a step with damaged files.
func (n *Nemesis) injectDamage(s *step) {
	kind := damageOf(s.Planned)
	if age := s.Planned.Params.Duration("age"); kind == faultspec.DamageSwap && n.now-s.Since < age {
		s.Next = s.Since + age
		return
	}
	var proof []string
	for _, node := range s.Planned.Nodes {
		n.cluster.Kill(node, "")
		n.restarts = append(n.restarts, node)
		reply, err := n.damage(s, node, kind)
		if err != nil {
			n.miss(s, err)
			return
		}
		proof = append(proof, node+": "+reply.What)
		s.losesData = s.losesData || kind == faultspec.DamageFlip && reply.Following < n.cluster.WriteSize
	}
	n.activate(s, proof)
}

func (n *Nemesis) damage(s *step, node, kind string) (damage.Reply, error) {
	params := s.Planned.Params
	request := damage.Request{Kind: kind, Mark: strconv.Itoa(s.ID), Files: params["files"]}
	if kind == faultspec.DamageTruncate {
		request.Bytes = params.Size("bytes")
	}
	return n.cluster.Damage(node, request)
}

// heal ends the effect of a step, or begins to.
func (n *Nemesis) heal(s *step) {
	n.record(n.scheduler.Event(s.Planned, histories.Heal, nil))
	s.losesData = false
	switch heal := s.implementation().heal; {
	case s.running != nil:
		n.healProcedure(s)
	case damageOf(s.Planned) != "" && !faultspec.MustRejoin(s.Planned.Params):
		s.Next = n.now + refusalTime
	case heal != nil:
		heal(n, s)
	default:
		n.healAtOnce(s)
	}
}

func (n *Nemesis) healAtOnce(s *step) {
	n.restartAffected(s)
	n.healed(s, nil)
}

func (n *Nemesis) healPartition(s *step) {
	if s.Planned.Params.Is("connections", "reset") {
		n.cluster.Reset(s.Planned.Pairs)
		n.healed(s, nil)
		return
	}
	n.healAtOnce(s)
}

// healDisk gives a process that is to keep running the time to exit, because a later exit would count against it.
func (n *Nemesis) healDisk(s *step) {
	if n.cluster.Runs != nil && n.cluster.Affected != nil && n.leavesRunning(s) {
		s.mayExit = n.affected(s) // The cluster forgets them together with the rules.
		s.Next = n.now + exitTime
		return
	}
	n.healAtOnce(s)
}

// leavesRunning reports whether a process that survives the disk errors of a step must go on without a restart.
func (n *Nemesis) leavesRunning(s *step) bool {
	return s.Planned.Params.Is(faultspec.Restart, faultspec.RestartExited) && !n.cluster.DiskErrorsNeedRestart
}

// healHold only sets the time for [Nemesis.continueHealing], because the messages are held for a little longer.
func (n *Nemesis) healHold(s *step) { s.Next = n.now + s.Planned.Params.Duration("after") }

// continueHealing is called when a step that heals is due.
func (n *Nemesis) continueHealing(s *step) {
	switch {
	case s.running != nil:
		n.healProcedure(s)
	case damageOf(s.Planned) != "":
		n.restoreFiles(s)
	case n.leavesRunning(s):
		n.restarts = append(n.restarts, slices.DeleteFunc(s.mayExit, n.cluster.Runs)...)
		n.healed(s, nil)
	case n.now-s.Since < s.Planned.Params.Duration("after")+clientLead: // a hold has released only its clients
		s.Next = n.now + clientLead
	default:
		n.healed(s, nil)
	}
}

// restartAffected restarts the processes that a failing disk has met. A correct one may have exited, or may refuse to
// write until it is restarted. After a stall, which a watchdog may end, and after a step that leaves its processes
// running, it restarts only a process that has ended.
func (n *Nemesis) restartAffected(s *step) {
	if n.cluster.Runs == nil || n.cluster.Affected == nil {
		return
	}
	for _, node := range n.affected(s) {
		if s.Planned.MayEnd() && !n.leavesRunning(s) || !n.cluster.Runs(node) {
			n.restarts = append(n.restarts, node)
		}
	}
}

// restoreFiles gives the former files back to the nodes that do not run. The others have taken over the damaged ones.
func (n *Nemesis) restoreFiles(s *step) {
	if slices.ContainsFunc(s.Planned.Nodes, n.mayStillRefuse) {
		s.Next = n.now + poll
		return
	}
	var proof []string
	for _, node := range s.Planned.Nodes {
		if n.cluster.Runs(node) {
			proof = append(proof, node+": keeps running")
			continue
		}
		n.restarts = append(n.restarts, node)
		reply, err := n.damage(s, node, damage.Restore)
		if err != nil {
			event := n.scheduler.Event(s.Planned, histories.Stuck, err)
			n.end(s)
			n.record(event)
			return
		}
		proof = append(proof, node+": "+reply.What)
		s.losesData = s.losesData || reply.RolledBack
	}
	n.healed(s, proof)
}

// mayStillRefuse reports whether a process has not had the time to read its files, because another fault has paused or
// restarted it.
func (n *Nemesis) mayStillRefuse(node string) bool {
	return n.cluster.Runs(node) && (n.state.paused[node] || n.now-n.runsSince[node] < refusalTime)
}

// healed ends a step that was active.
func (n *Nemesis) healed(s *step, proof []string) {
	n.end(s)
	event := n.scheduler.Event(s.Planned, histories.Healed, nil)
	event.Fault.Took = n.now - s.Since
	event.Fault.Proof = proof
	event.Fault.LosesData = s.losesData
	if n.cluster.Storage != nil && NeedsData(s.Planned.Fault, s.Planned.Params) {
		event.Fault.Storage = lists.Map(s.Planned.Nodes, n.cluster.Storage)
	}
	n.record(event)
}

// NeedsData reports whether a fault acts on the data directories of its nodes.
func NeedsData(fault string, params schedule.Params) bool {
	planned := schedule.Planned{Fault: fault, Params: params}
	abilities := planned.About().Abilities()
	return slices.Contains(abilities, faultspec.Disks) || slices.Contains(abilities, faultspec.DataFiles) ||
		damageOf(planned) != ""
}
