package control

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestSilenceWithoutDroppedPacketsIsUnexplained(t *testing.T) {
	request, answer := faultspec.Pair{From: clusters.Client, To: "n1"}, faultspec.Pair{From: "n1", To: clusters.Client}
	for name, c := range map[string]struct {
		cut         []faultspec.Pair
		dropped     map[faultspec.Pair]uint64
		arrived     bool // the request
		unprobed    bool // the answer
		unexplained []faultspec.Pair
	}{
		"requests, counted":     {[]faultspec.Pair{request}, map[faultspec.Pair]uint64{request: 1}, false, true, nil},
		"requests, not counted": {[]faultspec.Pair{request}, nil, false, true, []faultspec.Pair{request}},
		"answers, counted":      {[]faultspec.Pair{answer}, map[faultspec.Pair]uint64{answer: 1}, true, false, nil},
		"answers, not counted":  {[]faultspec.Pair{answer}, nil, false, false, []faultspec.Pair{answer}},
		"both, counted":         {[]faultspec.Pair{request, answer}, map[faultspec.Pair]uint64{request: 1, answer: 1}, false, false, nil},
		"both, answers only":    {[]faultspec.Pair{request, answer}, map[faultspec.Pair]uint64{answer: 1}, false, false, []faultspec.Pair{request}},
		"nothing":               {nil, nil, false, false, nil},
	} {
		p := &connections{nodes: []string{"n1"}, addresses: map[string][]string{"n1": {"a", "b"}}, reached: map[string]bool{}}
		found := Probed{Arrived: make(map[faultspec.Pair]bool), Unprobed: make(map[faultspec.Pair]bool), Dropped: c.dropped}
		expected := func(pair faultspec.Pair) bool { return !slices.Contains(c.cut, pair) }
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
