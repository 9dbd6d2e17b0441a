package coverage

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog" // Registers the faults that schedule.Faults returns.
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestAStateHasNoNamesAndNoAbsoluteTerms(t *testing.T) {
	type pair struct {
		leader, follower, paused string
		leaderTerm, followerTerm uint64
	}
	stateOf := func(p pair) string {
		return cluster{
			nodes:  []string{"n1", "n2"},
			faults: map[int]*histories.Fault{1: {Name: "pause", Nodes: []string{p.paused}}},
			status: map[string]histories.Status{
				p.leader:   {Up: true, Role: "leader", Term: p.leaderTerm},
				p.follower: {Up: true, Role: "follower", Term: p.followerTerm},
			},
		}.abstract()
	}
	original := pair{leader: "n1", follower: "n2", paused: "n1", leaderTerm: 5, followerTerm: 5}
	first := stateOf(original)

	renamed := pair{leader: "n2", follower: "n1", paused: "n2", leaderTerm: 9, followerTerm: 9}
	if got := stateOf(renamed); got != first {
		t.Errorf("with other names and terms the state is %q, want %q", got, first)
	}

	behind := original
	behind.followerTerm--
	if got := stateOf(behind); got == first {
		t.Errorf("with a follower that is a term behind the state is still %q, want another one", got)
	}

	pausedFollower := original
	pausedFollower.paused = original.follower
	if got := stateOf(pausedFollower); got == first {
		t.Errorf("with a paused follower the state is still %q, want another one", got)
	}
}

// coverageOfOneTest returns the coverage of a search whose only test has the workload, has the fault twice, and skips
// one of the checkers "traces" and "states". The search allows three workloads and three faults, of which "clock" is
// impossible.
func coverageOfOneTest(workload, fault, skipped string) results.Coverage {
	results := []checkers.Result{{Evidence: &checkers.FaultsEvidence{ByName: map[string]int{fault: 2}}}}
	for _, name := range []string{"traces", "states"} {
		results = append(results,
			checkers.Result{Checker: name, Verdict: checkers.Valid, Skip: name == skipped, Needs: checkers.Need(name)})
	}
	c := New()
	c.Add(Test{Workload: workload, Nodes: 3, Results: results}, time.Second)
	return c.Result(Scope{
		Workloads: []string{"register", "set", "bank"},
		Nemesis:   []string{"kill", "pause", "clock"},
		Obstacle: func(fault schedule.Fault, _ schedule.Params) string {
			return map[string]string{"clock": "needs root"}[fault.About().Name]
		},
	})
}

// whyUntested returns the reason why a fault, workload or check is untested, or "" if it is tested.
func whyUntested(c results.Coverage, name string) string {
	if i := slices.IndexFunc(c.Untested, func(u results.Untested) bool { return u.Name == name }); i >= 0 {
		return c.Untested[i].Why
	}
	return ""
}

func TestWhatNoTestHasHadIsNamedWithItsReason(t *testing.T) {
	c := coverageOfOneTest("register", "kill", "traces")
	for name, want := range map[string]string{
		"kill": "", "register": "", "states": "",
		"pause":     "supported, but not drawn, or without effect",
		"clock":     "needs root",
		"partition": "not among the faults of --nemesis",
		"set":       "the search ended too early",
		"traces":    "needs " + checkers.NeedTraces.Advice(),
	} {
		if got := whyUntested(c, name); got != want {
			t.Errorf("the reason why %s is untested is %q, want %q", name, got, want)
		}
	}
}

func TestWhatOneWorkerHasTestedIsTested(t *testing.T) {
	sum := Merge([]results.Coverage{
		coverageOfOneTest("register", "kill", "traces"),
		coverageOfOneTest("set", "pause", "states"),
	})
	for _, name := range []string{"register", "set", "kill", "pause", "traces", "states"} {
		if why := whyUntested(sum, name); why != "" {
			t.Errorf("%s is untested because %q, want it tested", name, why)
		}
	}
	for _, name := range []string{"bank", "clock"} {
		if whyUntested(sum, name) == "" {
			t.Errorf("%s is tested, want it untested because neither worker has had it", name)
		}
	}
	if got := sum.FaultCount(); got != 4 {
		t.Errorf("the workers have had %d faults, want 4, two from each", got)
	}
}

func TestTheCurveOfALongSearchHasFewPoints(t *testing.T) {
	const tests = 100_000
	c := New()
	for i := 1; i <= tests; i++ {
		c.Add(Test{States: map[string]bool{strconv.Itoa(i): true}}, time.Duration(i)*time.Second)
	}
	if len(c.Growth) > tests/10 {
		t.Errorf("the curve has %d points, want at most %d", len(c.Growth), tests/10)
	}
	if got := c.StatesBy(tests * time.Second); got != tests {
		t.Errorf("the curve ends with %d states, want %d", got, tests)
	}
	if half := c.StatesBy(tests / 2 * time.Second); half > tests/2 || half < tests/2*99/100 {
		t.Errorf("the curve has %d states after half of the time, want %d or up to 1 %% fewer", half, tests/2)
	}
}

func TestTheListOfTestsIsBoundedButKeepsRoomForFailures(t *testing.T) {
	c := New()
	for seed := range uint64(3 * maxListedAny) {
		c.Add(Test{Seed: seed, Verdict: "valid"}, time.Second)
	}
	c.Add(Test{Verdict: "invalid", Report: "in/a/pod"}, time.Second)
	if got, want := len(c.Listed), maxListedAny+1; got != want {
		t.Errorf("%d tests are listed, want %d", got, want)
	}
	// Of the second worker, only the failure finds room.
	merged := Merge([]results.Coverage{c.Coverage, c.Coverage}).Listed
	if got, want := len(merged), maxListedAny+2; got != want {
		t.Fatalf("%d tests of two workers are listed, want %d", got, want)
	}
	if report := merged[maxListedAny].Report; report != "" {
		t.Errorf("the test of a worker has the report %q, want none", report)
	}
}
