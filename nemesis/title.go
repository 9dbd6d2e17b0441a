package nemesis

import (
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// titleOf names a step in the progress, with its target and the entry of --nemesis that has asked for it. If there are
// several Raft groups, a role has its group.
func titleOf(p Planned) string {
	about := p.Target
	if p.Group != "" && (p.Target == schedule.Leader || p.Target == schedule.Follower) {
		about += " of group " + p.Group
	}
	if entry := histories.EntryBeside(p.Fault, p.Entry); entry != "" {
		about += ", for " + entry
	}
	return fmt.Sprintf("%s (%s)", p, about)
}

// linksOf says who cannot reach whom under a step, as a clause before another one; "" if it cuts no link between nodes
// for good.
func (n *Nemesis) linksOf(p Planned) string {
	text := words.Links(n.config.Nodes, schedule.PairNames(p.Pairs))
	if !p.About().Effect.CutsLinks || p.Flaps || text == words.Links(n.config.Nodes, nil) {
		return ""
	}
	return text + "; "
}
