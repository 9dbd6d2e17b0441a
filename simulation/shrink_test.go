package simulation

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestTheSmallestTestThatFailsAgainIsReported(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("TMPDIR", t.TempDir())
	before := os.Args
	t.Cleanup(func() { os.Args = before })
	os.Args = []string{before[0], "-behaviour", "process id"} // any two nodes disagree, so only a single node passes
	k := &shrinking{
		searching: &searching{t: t, plan: brief(t), program: before[0], test: "^TestBehaviour$", call: "TestBehaviour#1"},
	}
	k.first.Checker = "state-agreement"
	for _, nodes := range []int{3, 2, 1} {
		plan, err := k.plan.reduce(smaller{Seed: 1, Nodes: nodes, Clients: 1, Rate: 20, Time: second})
		if err != nil {
			t.Fatal(err)
		}
		k.smaller = append(k.smaller, failed{plan: plan, Seed: 1})
	}

	smallest, err := k.reportSmallest(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if smallest.plan.Nodes != 2 || !strings.Contains(smallest.Failure, "\nreport: ") {
		t.Errorf("want a report of 2 nodes, got %d nodes and\n%s", smallest.plan.Nodes, smallest.Failure)
	}

	k.smaller = k.smaller[2:]
	if _, err := k.reportSmallest(t.Context()); err == nil || !strings.Contains(err.Error(), "did not fail again") {
		t.Errorf("a test that passes: %v", err)
	}
}
