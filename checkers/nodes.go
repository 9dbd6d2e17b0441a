package checkers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// AgreementEvidence has the reported states of the nodes.
type AgreementEvidence struct {
	// States has the last state of each node, in the order of the nodes.
	States      []NodeState  `json:"states,omitempty"`
	Differences []Difference `json:"differences,omitempty"`
}

// NodeState is the reported state of a node, or the error of the request.
type NodeState struct {
	Node string        `json:"node"`
	Time time.Duration `json:"time"`
	// At is the index of the last applied change.
	At    uint64            `json:"at,omitempty"`
	Parts map[string]string `json:"parts,omitempty"`
	Error string            `json:"error,omitempty"`
}

// Difference is a part of the state that differs between nodes after the same change.
type Difference struct {
	At   uint64 `json:"at"`
	Part string `json:"part"`
	// Held maps each value to the nodes that have it.
	Held map[string][]string `json:"held"`
	// Node is set if one node has reported both values, one after the other.
	Node string `json:"node,omitempty"`
}

// String returns the values with their nodes.
func (d Difference) String() string {
	values := slices.SortedFunc(maps.Keys(d.Held), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(d.Held[b]), len(d.Held[a])), cmp.Compare(d.Held[a][0], d.Held[b][0]))
	})
	sides := lists.Join(values, "; ", func(value string) string {
		return fmt.Sprintf("%q on %s", value, strings.Join(d.Held[value], ", "))
	})
	who := "the nodes differ"
	if d.Node != "" {
		who = d.Node + " differs from itself"
	}
	return fmt.Sprintf("after the same change %d %s in %s: %s", d.At, who, d.Part, sides)
}

// ClocksEvidence has the recorded offsets.
type ClocksEvidence struct {
	// Nodes has the polls of each node in order of time.
	Nodes map[string][]ClockPoint `json:"nodes"`
}

// ClockPoint is a poll of a node's clock. Between two points the offset changed by less than the harness records, or
// jumped just before the second.
type ClockPoint struct {
	Time time.Duration `json:"time"`
	// Offset is relative to the checker's clock.
	Offset time.Duration `json:"offset"`
	// Within is the error of the offset.
	Within time.Duration `json:"within"`
}

// ClocksOf gathers the recorded offsets.
func ClocksOf(run *Run) *ClocksEvidence {
	e := &ClocksEvidence{Nodes: make(map[string][]ClockPoint)}
	for i := range run.History {
		if event := &run.History[i]; event.Clock != nil {
			e.Nodes[event.Node] = append(e.Nodes[event.Node], ClockPoint{event.Time, event.Clock.Offset, event.Clock.Within})
		}
	}
	return e
}

// Moment converts a time of a node's clock to a time of the run, by the recorded offsets. The run started at a time of
// the checker's clock.
func (e *ClocksEvidence) Moment(node string, shown, started time.Time) time.Duration {
	raw := shown.Sub(started)
	at := raw
	for _, point := range e.Nodes[node] { // The last offset applies whose point is before the result.
		if raw-point.Offset >= point.Time {
			at = raw - point.Offset
		}
	}
	return at
}

// DescribeConflict names the leaders of a term with the sources of their claims.
func DescribeConflict(c LeaderConflict) string {
	who := lists.Join(c.Claims, " and ", func(claim Leadership) string {
		return fmt.Sprintf("%s (%s)", claim.Node, claim.Source)
	})
	return fmt.Sprintf("%sterm %d had %d leaders: %s", InGroup(c.Group), c.Term, len(c.Claims), who)
}

// MessagesEvidence has the numbers of messages.
type MessagesEvidence struct {
	// Operations counts the operations of the clients.
	Operations int `json:"operations"`
	// Clients counts the messages from and to clients.
	Clients int `json:"clients"`
	// Servers counts all other messages.
	Servers int `json:"servers"`
}

// PerOperation returns how many messages there are for each operation.
func (e *MessagesEvidence) PerOperation(n int) float64 {
	return float64(n) / float64(max(1, e.Operations))
}
