package nemesis

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// sayPeriod follows the phases of a step, and prints one line with both of its times when the step ends. Until then the
// line of progress shows the fault.
func (n *Nemesis) sayPeriod(p Planned, phase histories.Phase, at time.Duration) {
	n.mu.Lock()
	step := n.steps[p.ID-1]
	since := step.since
	switch phase {
	case histories.TookEffect:
		step.since = &at
	case histories.Healed, histories.Stuck:
		step.since = nil
	}
	n.mu.Unlock()
	switch {
	case since == nil:
	case phase == histories.Healed:
		n.config.Say("%4.1f s to %4.1f s  %s", since.Seconds(), at.Seconds(), titleOf(p, n.config.Nodes))
	case phase == histories.Stuck:
		n.config.Say("%4.1f s onwards    %s", since.Seconds(), titleOf(p, n.config.Nodes))
	}
}

// sayTrouble prints why a step has not gone as planned.
func (n *Nemesis) sayTrouble(p Planned, trouble string) {
	if n.config.IsBroken == nil || !n.config.IsBroken() {
		n.config.Say("%s: %s", titleOf(p, n.config.Nodes), trouble)
	}
}

// titleOf names a step in the progress, with its target and the entry of --nemesis that has asked for it. If there are
// several Raft groups, a role has its group. A partition says in words who cannot reach whom.
func titleOf(p Planned, nodes []string) string {
	about := p.Target
	if p.Target == schedule.Leader || p.Target == schedule.Follower {
		if len(p.Pairs) > 0 && len(p.Nodes) == 1 { // The sides of a partition do not show which node has the role.
			about += " " + p.Nodes[0]
		}
		if p.Group != "" {
			about += " of group " + p.Group
		}
	}
	if entry := histories.EntryBeside(p.Fault, p.Entry); entry != "" {
		about += ", for " + entry
	}
	links := words.Links(nodes, schedule.PairNames(p.Pairs))
	if !p.About().Effect.CutsLinks || p.Flaps || links == words.Links(nodes, nil) {
		return fmt.Sprintf("%s (%s)", p, about)
	}
	return fmt.Sprintf("%s (%s): %s", histories.StepTitle(p.Fault, p.Entry), about, links)
}
