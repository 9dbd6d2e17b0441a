package simulation

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/raftnode/files"
)

func searched(t *testing.T, given Plan) *Plan {
	t.Helper()
	plan, err := given.forTest()
	if err != nil {
		t.Fatal(err)
	}
	return &plan
}

func TestSeedsDrawWhatAnExploringPlanLeavesOpen(t *testing.T) {
	for _, c := range []struct {
		given  Plan
		varies bool // the number of nodes
	}{{Plan{Rate: 7, Explore: true}, true}, {Plan{Rate: 7, Nodes: 4, Explore: true}, false}, {Plan{Rate: 7}, false}} {
		nodes, clients := make(map[int]bool), make(map[int]bool)
		for _, test := range testsOf(t, runnerOf(t, c.given), 20) {
			nodes[test.Plan.Nodes], clients[test.Plan.Concurrency] = true, true
			if test.Plan.Rate != 7 || test.Plan.Faultless() || (len(test.Faults.Steps) > 0) != c.given.Explore {
				t.Errorf("seed %d has the rate %g and the faults %v", test.Plan.Seed, test.Plan.Rate, test.Faults)
			}
		}
		if len(nodes) > 1 != c.varies || len(clients) > 1 != c.given.Explore {
			t.Errorf("%+v: nodes %v, clients %v", c.given, nodes, clients)
		}
	}
}

func TestAPlanThatSaysWhenFaultsHappenCannotExplore(t *testing.T) {
	for _, plan := range []Plan{{NemesisInterval: time.Second}, {Nemesis: []string{"none"}}} {
		searched(t, plan)
		plan.Explore = true
		if _, err := plan.forTest(); err == nil {
			t.Errorf("%+v is accepted", plan)
		}
	}
}

func TestThePrintedSeedNamesTheSameTest(t *testing.T) {
	for _, c := range []struct {
		explores, draws, isOfSeed bool
		want                      string
	}{{false, false, true, "3"}, {false, true, true, "explore:3"}, {true, true, true, "3"}, {true, true, false, "{seed: 3, "}} {
		r := runnerOf(t, Plan{Explore: c.explores})
		r.choice.draws = c.draws
		test := testsOf(t, r, 3)[2]
		test.IsOfSeed = c.isOfSeed
		text := r.repetitionOf(test).seed
		var err error
		if r.choice, err = r.plan.choiceOf(text); err != nil || !strings.HasPrefix(text, c.want) {
			t.Fatalf("%q, want %q: %v", text, c.want, err)
		}
		if first, again := writtenOf(test, r.usual), writtenOf(testsOf(t, r, 1)[0], r.usual); first.String() != again.String() {
			t.Errorf("%s names\n%s instead of\n%s", text, again, first)
		}
	}
}

// lazyDisk does not sync files, which only a power failure reveals.
type lazyDisk struct{ files.FS }

type lazyFile struct{ files.File }

func (lazyFile) Sync() error { return nil }

func (d lazyDisk) Create(path string) (files.File, error) {
	file, err := d.FS.Create(path)
	return lazyFile{file}, err
}

func openLazily(n *Node) (Server, error) {
	n.Disk = lazyDisk{n.Disk}
	return open("")(n)
}

func TestTheDefaultFaultsSpareUnsyncedWrites(t *testing.T) {
	testenv.Slow(t)
	Test(t, Plan{Nodes: 1, Seeds: 10, TimeLimit: 20 * second, Rate: 20}, openLazily)
}

func TestAnExpectedViolationIsAlsoSearchedInDrawnTests(t *testing.T) {
	testenv.Slow(t)
	t.Setenv("TMPDIR", t.TempDir())
	plan := Plan{Nodes: 1, Seeds: 20, TimeLimit: 20 * second, Rate: 20, Expect: "linearizability"}
	Test(t, plan, openLazily)
}

func TestASearchWithFewDecidedSeedsFails(t *testing.T) {
	testenv.Slow(t)
	const inner = "CAPSIZE_SIMULATION_UNDECIDED"
	if os.Getenv(inner) != "" {
		workload := &undecidable{Workload: brief(t).Workload, later: checkers.Valid}
		Test(t, Plan{Seeds: 6, TimeLimit: time.Second, Nemesis: []string{"none"}, Workload: workload}, open(""))
		return
	}
	command := exec.Command(os.Args[0], "-test.run="+pattern(t.Name()))
	command.Env = append(os.Environ(), inner+"=1")
	out, err := command.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "Too few tests were decided: 2 of 6") {
		t.Errorf("%v\n%s", err, out)
	}
}
