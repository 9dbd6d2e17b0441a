package control

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

func TestSilenceWithoutDroppedPacketsIsUnexplained(t *testing.T) {
	request, answer := agent.Pair{From: clusters.Client, To: "n1"}, agent.Pair{From: "n1", To: clusters.Client}
	for name, c := range map[string]struct {
		cut         []agent.Pair
		dropped     map[agent.Pair]uint64
		arrived     bool // the request
		unprobed    bool // the answer
		unexplained []agent.Pair
	}{
		"requests, counted":     {[]agent.Pair{request}, map[agent.Pair]uint64{request: 1}, false, true, nil},
		"requests, not counted": {[]agent.Pair{request}, nil, false, true, []agent.Pair{request}},
		"answers, counted":      {[]agent.Pair{answer}, map[agent.Pair]uint64{answer: 1}, true, false, nil},
		"answers, not counted":  {[]agent.Pair{answer}, nil, false, false, []agent.Pair{answer}},
		"both, counted":         {[]agent.Pair{request, answer}, map[agent.Pair]uint64{request: 1, answer: 1}, false, false, nil},
		"both, answers only":    {[]agent.Pair{request, answer}, map[agent.Pair]uint64{answer: 1}, false, false, []agent.Pair{request}},
		"nothing":               {nil, nil, false, false, nil},
	} {
		p := &connections{nodes: []string{"n1"}, addresses: map[string][]string{"n1": {"a", "b"}}, reached: map[string]bool{}}
		found := Probed{Arrived: make(map[agent.Pair]bool), Unprobed: make(map[agent.Pair]bool), Dropped: c.dropped}
		expected := func(pair agent.Pair) bool { return !slices.Contains(c.cut, pair) }
		p.collect(0, expected, &found)
		if found.Arrived[request] != c.arrived || found.Arrived[answer] || found.Unprobed[answer] != c.unprobed || !slices.Equal(found.Unexplained, c.unexplained) {
			t.Errorf("%s: %+v", name, found)
		}
		p.reached["a"] = true // over an open link both must be reached, over a cut one neither
		p.collect(0, expected, &found)
		if leaked := found.Arrived[request] && found.Arrived[answer]; leaked != (len(c.cut) > 0) {
			t.Errorf("%s, and one of two ports is reached: %+v", name, found)
		}
	}
}
