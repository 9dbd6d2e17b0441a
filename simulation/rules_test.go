package simulation

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject"
)

// The example in docs/examples/simulation/lab runs the scripts.
func TestARuleAppliesOnlyIfTheClusterHasItsSizeAndFaults(t *testing.T) {
	for _, c := range []struct {
		rule  string
		nodes int
		lack  string
	}{
		{"log-survives-power-loss", 0, ""},
		{"log-survives-power-loss", 1, "has only clusters of 1"},
		{"failed-sync", 0, "only a whole program"},
	} {
		r := runnerOf(t, Plan{Rules: true, Nodes: c.nodes})
		s := &subject.Subject{Runner: r, Plan: r.usual, Described: r.described, System: r.described.Space}
		rule, known := rules.Named(c.rule)
		if !known {
			t.Fatal(c.rule)
		}
		if lack := s.WhyUntestable(rule); !strings.Contains(lack, c.lack) || (lack == "") != (c.lack == "") {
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
	command := exec.Command(os.Args[0], "-test.run="+pattern(t.Name()))
	command.Env = append(os.Environ(), inner+"=1")
	out, err := command.CombinedOutput()
	if err == nil || !strings.Contains(string(out), " rules: 0 held, ") {
		t.Errorf("%v\n%s", err, out)
	}
}
