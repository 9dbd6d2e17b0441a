package statistics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

// Clocks reports the offsets of the nodes' wall clocks. It is never invalid, since a correct system tolerates any
// offset.
type Clocks struct{}

// Name is "clocks".
func (*Clocks) Name() string { return "clocks" }

// Check reports the range of each node's offset.
func (*Clocks) Check(_ context.Context, run *checkers.Run) checkers.Result {
	e := checkers.ClocksOf(run)
	if len(e.Nodes) == 0 {
		return checkers.Result{Verdict: checkers.Valid, Evidence: e, Summary: "not recorded: no node reports its clock"}
	}
	var words []string
	for _, node := range slices.Sorted(maps.Keys(e.Nodes)) {
		points := e.Nodes[node]
		low, high := points[0].Offset, points[0].Offset
		for _, p := range points {
			low, high = min(low, p.Offset), max(high, p.Offset)
		}
		words = append(words, fmt.Sprintf("%s %s to %s", node, signed(low), signed(high)))
	}
	return checkers.Result{
		Verdict: checkers.Valid, Evidence: e, Summary: "clock offsets relative to the checker: " + strings.Join(words, ", "),
	}
}

// signed writes an offset with its sign, in milliseconds.
func signed(d time.Duration) string {
	d = d.Round(time.Millisecond)
	if d < 0 {
		return "−" + (-d).String()
	}
	return "+" + d.String()
}
