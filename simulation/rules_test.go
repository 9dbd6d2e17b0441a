package simulation

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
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

func TestAChecklistInWhichNoRuleHeldFails(t *testing.T) {
	testenv.Slow(t)
	const inner = "CAPSIZE_SIMULATION_NO_RULE"
	if os.Getenv(inner) != "" {
		Test(t, Plan{Rules: true, Nodes: 2}, open(""))
		return
	}
	command := exec.Command(os.Args[0], "-test.run="+pattern(t))
	command.Env = append(os.Environ(), inner+"=1")
	out, err := command.CombinedOutput()
	if err == nil || !strings.Contains(string(out), " rules: 0 held, ") {
		t.Errorf("%v\n%s", err, out)
	}
}
