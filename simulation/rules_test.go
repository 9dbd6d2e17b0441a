package simulation

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/script/rules"
)

// The example in docs/examples/simulation/lab runs the scripts.
func TestARuleAppliesOnlyIfTheClusterHasItsSizeAndFaults(t *testing.T) {
	for _, c := range []struct {
		rule  string
		nodes int
		lack  string
	}{
		{"log-survives-power-loss", 0, ""},
		{"log-survives-power-loss", 1, "leave out Plan.Nodes"},
		{"failed-sync", 0, "the fault disk error"},
	} {
		plan, err := Plan{Rules: true, Nodes: c.nodes}.forTest()
		rule, known := rules.Named(c.rule)
		if err != nil || !known {
			t.Fatalf("%s: %v", c.rule, err)
		}
		if lack := plan.withScript(rule).lackFor(rule); !strings.Contains(lack, c.lack) || (lack == "") != (c.lack == "") {
			t.Errorf("%s on %d nodes: %q, want %q", c.rule, c.nodes, lack, c.lack)
		}
	}
	if _, err := (Plan{Rules: true, Explore: true}).forTest(); err == nil {
		t.Error("Rules is accepted together with Explore")
	}
}
