package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// healLimit returns how long a fault may take to be healed. Each restart has the whole limit for a node to serve.
func (n *Nemesis) healLimit(planned Planned) time.Duration {
	if limit := n.injector.procedures[planned.Fault].Limit; limit > 0 {
		return limit
	}
	restart := commandLimit + n.config.ReadyLimit
	if n.Known().Uses(catalog.ReaddressName) { // no request reaches a node while it moves
		restart += control.MoveLimit
	}
	if planned.Fault == catalog.ReaddressName {
		restart += planned.Params.Duration("ttl")
	}
	switch {
	case planned.About().Upgrades(): // the nodes return one after the other
		return restart * time.Duration(len(planned.Nodes)+1)
	case planned.MayEnd(): // a process that does not recover is restarted
		return 2*restart + commandLimit
	}
	return restart
}

// HealLimit returns how long Run may take after its context has ended, and how long HealAll may take, with the faults
// that are active now. Only a system that does not serve takes that long.
func (n *Nemesis) HealLimit() time.Duration {
	limit := 3*commandLimit + n.config.ReadyLimit // to complete an injection, or to verify that nothing is left
	for _, steps := range n.healRounds() {
		var longest time.Duration
		for _, planned := range steps {
			longest = max(longest, n.healLimit(planned))
			if planned.Fault == catalog.TermName { // The nemesis may still wait for the exit.
				longest = max(longest, n.injectLimit(planned)+n.healLimit(planned))
			}
		}
		limit += longest
	}
	return limit
}

// heal heals an active fault, or undoes what a failed injection has done. lines are what it did while it was active.
func (n *Nemesis) heal(ctx context.Context, planned Planned, lines []string) error {
	n.record(planned, histories.Heal, Proof{}, nil)
	ctx, cancel := context.WithTimeout(ctx, n.healLimit(planned))
	defer cancel()
	proof, err := faultOf(planned).Heal(ctx, n.injector, planned)
	if err == nil && n.config.Schedule.Part != schedule.StartSteps { // a node may have stored nothing yet
		proof.storage, err = n.injector.storageOf(ctx, planned)
	}
	if err != nil {
		n.notHealed(planned, err)
		return fmt.Errorf("step %d, %s, is not healed: %w", planned.ID, planned, err)
	}
	n.deactivate(planned)
	proof.Lines = append(lines, proof.Lines...)
	n.record(planned, histories.Healed, proof, nil)
	return nil
}

func (n *Nemesis) notHealed(planned Planned, err error) {
	n.record(planned, histories.Stuck, Proof{}, err)
	if !n.config.Controller.HasLostAgent() { // the loss was announced, and the agent undoes its faults by itself
		n.sayTrouble(planned, "not healed: "+err.Error())
	}
}

// pending reports whether only the system keeps a step from being healed, and returns the nodes on which a part of the
// fault may be left.
func (n *Nemesis) pending(planned Planned, err error) (nodes []string, stalled bool) {
	left, stalled := faultspec.IsStall(err)
	if !stalled {
		return nil, false
	}
	for _, node := range n.config.Nodes {
		if slices.Contains(left, node) || n.injector.processes.DownBy(node) == planned.ID {
			nodes = append(nodes, node)
		}
	}
	return nodes, true
}

// HealAll heals what is still active, and verifies that nothing is left: every pair of nodes reaches each other, every
// node is a voter, and no process is paused. It is called after Run has returned. The error names what could not be
// healed; [control.Stalled] reports whether the system is the only cause.
func (n *Nemesis) HealAll(ctx context.Context) error {
	var problems []error
	for _, steps := range n.healRounds() {
		problems = append(problems, wait.ForEach(steps, func(planned Planned) error { return n.heal(ctx, planned, nil) }))
	}
	return errors.Join(append(problems, n.verifyHealed(ctx))...)
}

// healRounds returns the active steps by their healOrder. The steps of a round are healed at the same time: the node of
// one step may need the node of another for a majority.
func (n *Nemesis) healRounds() (rounds [4][]Planned) {
	for _, planned := range n.activeSteps() {
		rounds[healOrder(planned)] = append(rounds[healOrder(planned)], planned)
	}
	return rounds
}

// healOrder sorts faults that are healed together: links first, and restarted processes after those that only continue,
// since a restarted node may not serve before it reaches the others. Members change only while a majority serves: they
// are last.
func healOrder(p Planned) int {
	about := p.About()
	switch {
	case about.Effect.Links:
		return 0
	case about.ChangesMembers():
		return 3
	case about.Effect.Process == histories.ProcessEnded, p.MayEnd():
		return 2
	default:
		return 1
	}
}

func (n *Nemesis) verifyHealed(ctx context.Context) error {
	var problems []error
	shaped := n.Known().Uses("packet") || n.Known().Uses(catalog.HoldName)
	if shaped || n.Known().Uses("partition") {
		if err := n.injector.network.ProveWhole(ctx, shaped); err != nil {
			problems = append(problems, fmt.Errorf("the network may not be healed: %w", err))
		}
	}
	if err := n.proveVoters(ctx); err != nil {
		problems = append(problems, fmt.Errorf("not every node may be a voter: %w", err))
	}
	problems = append(problems, n.proveRestarted())
	if n.Known().Uses("pause") {
		if err := wait.ForEach(n.config.Nodes, func(node string) error {
			return n.injector.processes.ProveRunning(ctx, node)
		}); err != nil {
			problems = append(problems, fmt.Errorf("not every process may run: %w", err))
		}
	}
	return errors.Join(problems...)
}

// proveRestarted records each step that counts as healed although it keeps a process down, because the final reads
// would otherwise accuse a node that nobody has started.
func (n *Nemesis) proveRestarted() error {
	var problems []error
	for _, node := range n.config.Nodes {
		step := n.injector.processes.DownBy(node)
		n.mu.Lock()
		planned, began := n.began[step]
		_, isActive := n.active[step]
		n.mu.Unlock()
		if began && !isActive {
			err := &faultspec.StallError{Pending: []string{node}, Err: fmt.Errorf("step %d has left %s stopped", step, node)}
			n.notHealed(planned, err)
			problems = append(problems, err)
		}
	}
	return errors.Join(problems...)
}

// proveVoters verifies that every node is a voter, unless a step is known not to be healed. A failure is recorded for
// the last step that changed the members.
func (n *Nemesis) proveVoters(ctx context.Context) error {
	changesMembers := func(p Planned) bool { return p.About().ChangesMembers() }
	if slices.ContainsFunc(n.activeSteps(), changesMembers) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandLimit+n.config.ReadyLimit)
	defer cancel()
	err := n.injector.members.ProveVoters(ctx)
	if err == nil {
		return nil
	}
	var last Planned
	n.mu.Lock()
	for _, planned := range n.began {
		if changesMembers(planned) && planned.ID > last.ID {
			last = planned
		}
	}
	n.mu.Unlock()
	if last.ID != 0 {
		n.notHealed(last, err)
	}
	return err
}
