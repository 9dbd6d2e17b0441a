package minimize

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// large returns a case with 40 steps that repeat a pause, a kill, a partition and a packet fault. Each step overlaps
// the next one, so each kill and the partition after it suffice for [simulatedBug].
func large() Case {
	c := Case{TimeLimit: 2 * time.Minute, Nodes: 7, Concurrency: 20, Keys: 5, Rate: 1000}
	for i := range 40 {
		fault := []string{"pause", "kill", "partition", "packet"}[i%4]
		at := time.Duration(i) * 2 * time.Second
		c.Steps = append(c.Steps, schedule.Step{At: at, Duration: 4 * time.Second, Fault: fault})
	}
	return c
}

// simulatedBug fails if a kill overlaps a partition, with at least two nodes, two clients and a rate of 20.
func simulatedBug(_ context.Context, c Case) (bool, error) {
	beginsDuring := func(a, b schedule.Step) bool { return b.At <= a.At && a.At < b.At+b.Duration }
	for _, cut := range c.Steps {
		isOverlappingKill := func(s schedule.Step) bool {
			return s.Fault == "kill" && (beginsDuring(s, cut) || beginsDuring(cut, s))
		}
		if cut.Fault == "partition" && slices.ContainsFunc(c.Steps, isOverlappingKill) {
			return c.Nodes >= 2 && c.Concurrency >= 2 && c.Rate >= 20, nil
		}
	}
	return false, nil
}

func TestACaseBecomesAsSmallAsItCan(t *testing.T) {
	trials := 0
	got, err := Minimize(t.Context(), large(), func(ctx context.Context, c Case) (bool, error) {
		trials++
		return simulatedBug(ctx, c)
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Steps) != 2 || got.Nodes != 2 || got.Concurrency != 2 || got.Keys != 1 {
		t.Errorf("got %s, want 2 faults, 2 nodes, 2 clients and 1 key", got)
	}
	// The bug needs a rate of 20, so a rate of 40 or more could still have been halved.
	if got.Rate >= 40 || got.TimeLimit > 10*time.Second {
		t.Errorf("got %s, want a rate below 40 and at most 10 s", got)
	}
	// simulatedBug never returns an error.
	if fails, _ := simulatedBug(t.Context(), got); !fails {
		t.Error("the smallest case passes, want it to fail like the first one")
	}
	// Each trial stands for a run of a cluster, so a change that needs many more of them is a regression.
	const maxTrials = 300
	if trials > maxTrials {
		t.Errorf("it took %d trials, want at most %d", trials, maxTrials)
	}
}

func TestAnErrorKeepsTheSmallestCase(t *testing.T) {
	trials := 0
	ended := errors.New("no time left")
	got, err := Minimize(t.Context(), large(), func(ctx context.Context, c Case) (bool, error) {
		trials++
		if trials > 10 {
			return false, ended
		}
		return simulatedBug(ctx, c)
	})
	if !errors.Is(err, ended) {
		t.Errorf("the error is %v, want %v", err, ended)
	}
	if got.size() >= large().size() {
		t.Errorf("got %s, want a case smaller than %s", got, large())
	}
}

func TestWhatDoesNotHelpChangesNothing(t *testing.T) {
	got, err := Minimize(t.Context(), large(), func(_ context.Context, c Case) (bool, error) { return false, nil })
	if err != nil {
		t.Fatal(err)
	}
	if !cmp.Equal(got, large()) {
		t.Errorf("got %s, want the unchanged case", got)
	}
}

func TestStepsThatNameNodesSurviveFewerNodes(t *testing.T) {
	c := Case{TimeLimit: minTime, Nodes: 7, Steps: []schedule.Step{
		{Duration: minStepDuration, Fault: "kill", Target: "n7"},
		{Duration: minStepDuration, Fault: "partition", Params: map[string]string{"kind": "links", "pairs": "n7>n1,n6>n5"}},
	}}
	got, err := Minimize(t.Context(), c, func(_ context.Context, c Case) (bool, error) {
		return c.Nodes >= 2 && len(c.Steps) == 2 && strings.HasPrefix(c.Steps[1].Params["pairs"], c.Steps[0].Target+">"), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got.Nodes != 2 || got.Steps[0].Target != "n2" || got.Steps[1].Params["pairs"] != "n2>n1" {
		t.Errorf("got %s with %+v, want 2 nodes, a kill of n2 and the cut n2>n1", got, got.Steps)
	}
	if c.Steps[1].Params["pairs"] != "n7>n1,n6>n5" {
		t.Errorf("the original case has the steps %+v, want them unchanged", c.Steps)
	}
}

func TestAStepThatLastsIntoTheOvertimeMovesWithTheTimeLimit(t *testing.T) {
	c := Case{TimeLimit: 10 * time.Second, Steps: []schedule.Step{
		{At: 4 * time.Second, Duration: 4 * time.Second}, {At: 8 * time.Second, Duration: 32 * time.Second},
	}}
	got := Until(c, 5*time.Second).Steps
	want := []schedule.Step{
		// The second step still begins 2 s before the limit, so it now comes first.
		{At: 3 * time.Second, Duration: 32 * time.Second},
		// The first step is cut off at the limit.
		{At: 4 * time.Second, Duration: time.Second},
	}
	if !cmp.Equal(got, want) {
		t.Errorf("the steps are %+v, want %+v", got, want)
	}
}

func TestALateStepMovesToTheTimeThatItNeeds(t *testing.T) {
	late := Case{TimeLimit: time.Minute, Nodes: 1, Concurrency: 1, Keys: 1, Rate: 1}
	late.Steps = []schedule.Step{{At: 50 * time.Second, Duration: time.Second, Fault: "kill"}}
	got, err := Minimize(t.Context(), late, func(_ context.Context, c Case) (bool, error) {
		return len(c.Steps) == 1 && c.Steps[0].At >= 2*time.Second, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Steps) != 1 || got.Steps[0].At < 2*time.Second || got.TimeLimit > 5*time.Second {
		t.Errorf("got %s with %+v, want one step at 2 s or later, within 5 s", got, got.Steps)
	}
}

func TestAnEarlierStepDoesNotKeepClientsThatAreNotNeeded(t *testing.T) {
	whole := Case{TimeLimit: time.Minute, Nodes: 1, Concurrency: 10, Keys: 1, Rate: 50}
	whole.Steps = []schedule.Step{{At: 4 * time.Second, Duration: time.Second, Fault: "power-failure"}}
	got, err := Minimize(t.Context(), whole, func(_ context.Context, c Case) (bool, error) {
		// The third operation is the first write, and each client begins with one operation at once.
		return len(c.Steps) == 1 && float64(c.Concurrency)+c.Rate*c.Steps[0].At.Seconds() >= 3, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got.Concurrency != 1 {
		t.Errorf("got %s with %+v, want one client", got, got.Steps)
	}
}

func TestARateIsPrintedWithOneDecimal(t *testing.T) {
	if got := (Case{Rate: 98.0 / 3}).String(); !strings.Contains(got, "per second: 32.7,") {
		t.Errorf("got %q, want the rate 32.7", got)
	}
}

func TestSuspectsAreTriedFirstAndWrongOnesDoNoHarm(t *testing.T) {
	steps := large().Steps
	// These subsets follow the order of the faults in large. Only killAndPartition causes the bug.
	pause, packetAndPause := steps[:1], steps[3:5]
	partition, killAndPartition := steps[30:31], steps[29:31]
	for name, tc := range map[string]struct {
		suspects [][]schedule.Step
		// want is the number of steps after two trials.
		want int
	}{
		"the second set": {suspects: [][]schedule.Step{partition, killAndPartition}, want: 2},
		"wrong ones":     {suspects: [][]schedule.Step{pause, packetAndPause}, want: len(steps)},
	} {
		t.Run(name, func(t *testing.T) {
			trials := 0
			// The error is not checked, because it only ends the search after two trials.
			got, _ := WithSuspects(t.Context(), large(), tc.suspects, func(ctx context.Context, c Case) (bool, error) {
				trials++
				if trials > 2 {
					return false, context.DeadlineExceeded
				}
				return simulatedBug(ctx, c)
			})
			if len(got.Steps) != tc.want {
				t.Errorf("got %s after two trials, want %d faults", got, tc.want)
			}
			smallest, err := WithSuspects(t.Context(), large(), tc.suspects, simulatedBug)
			if err != nil {
				t.Fatal(err)
			}
			if len(smallest.Steps) != 2 {
				t.Errorf("got %s, want 2 faults in the end", smallest)
			}
		})
	}
}

func TestAScriptIsNotSaidToHaveNoFaults(t *testing.T) {
	if got := (Case{Script: "late-vote", Nodes: 3}).String(); strings.Contains(got, "faults: 0") {
		t.Error(got)
	}
}
