package simulation

import (
	"testing"
	"time"
)

func TestSeedsDrawWhatThePlanLeavesOpen(t *testing.T) {
	for _, c := range []struct {
		given  Plan
		varies bool // the number of nodes
	}{{Plan{Rate: 7}, true}, {Plan{Rate: 7, Nodes: 4}, false}, {Plan{Rate: 7, NemesisInterval: time.Second}, false}} {
		plan, err := c.given.drawn().withDefaults()
		if err != nil {
			t.Fatal(err)
		}
		nodes, clients := make(map[int]bool), make(map[int]bool)
		for seed := range uint64(20) {
			drawn := plan.of(seed + 1)
			nodes[drawn.Nodes], clients[drawn.Concurrency] = true, true
			if drawn.Rate != 7 {
				t.Errorf("seed %d has the rate %g", seed+1, drawn.Rate)
			}
		}
		if len(nodes) > 1 != c.varies || len(clients) > 1 != (c.given.NemesisInterval == 0) {
			t.Errorf("%+v: nodes %v, clients %v", c.given, nodes, clients)
		}
	}
}
