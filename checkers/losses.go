package checkers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Loss is a part of a node's host that the harness lost: the host, the agent, a disk layer. Exits and missing answers
// of the node after Since are no evidence against the system. A wrong answer still is.
type Loss struct {
	Node string
	// Since is the last time at which the lost part worked.
	Since time.Duration
	// Why is what was lost, and how.
	Why string
}

// String names the node and what was lost.
func (l Loss) String() string { return fmt.Sprintf("%s (%s)", l.Node, l.Why) }

// Losses returns the losses of a run, the earliest of each node, in order of time.
func Losses(events []histories.Event) []Loss {
	byNode := make(map[string]Loss)
	for i := range events {
		e := &events[i]
		if e.Process != histories.Observer || e.F != histories.Lost {
			continue
		}
		loss := Loss{Node: e.Node, Since: cmp.Or(e.Since, e.Time), Why: e.Error}
		if known, again := byNode[e.Node]; !again || loss.Since < known.Since {
			byNode[e.Node] = loss
		}
	}
	return slices.SortedFunc(maps.Values(byNode), func(a, b Loss) int {
		return cmp.Or(cmp.Compare(a.Since, b.Since), strings.Compare(a.Node, b.Node))
	})
}

// CutTraces returns the traces whose end may be missing, with the reason.
func CutTraces(r *Run) map[string]string {
	cut := make(map[string]string)
	if r.Unfinished {
		for node := range r.Traces {
			cut[node] = "the checker was killed before it stopped the node"
		}
	}
	for _, loss := range Losses(r.History) {
		cut[loss.Node] = "lost by the harness: " + loss.Why
	}
	return cut
}
