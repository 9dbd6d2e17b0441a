package minimize

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	_ "github.com/capsize-raft/capsize/nemesis/builtin"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// large is a case with 40 faults.
func large() Case {
	c := Case{TimeLimit: 2 * time.Minute, Nodes: 7, Concurrency: 20, Keys: 5, Rate: 1000}
	for i := range 40 {
		fault := []string{"pause", "kill", "partition", "packet"}[i%4]
		c.Steps = append(c.Steps, schedule.Step{At: time.Duration(i) * 2 * time.Second, Duration: 4 * time.Second, Fault: fault})
	}
	return c
}

// needs fails where a kill begins while a partition is active, with two clients and a rate of 20.
func needs(_ context.Context, c Case) (bool, error) {
	for _, cut := range c.Steps {
		if cut.Fault == "partition" && slices.ContainsFunc(c.Steps, func(s schedule.Step) bool {
			return s.Fault == "kill" && s.At >= cut.At && s.At < cut.At+cut.Duration || s.Fault == "kill" && cut.At >= s.At && cut.At < s.At+s.Duration
		}) {
			return c.Nodes >= 2 && c.Concurrency >= 2 && c.Rate >= 20, nil
		}
	}
	return false, nil
}

func TestACaseBecomesAsSmallAsItCan(t *testing.T) {
	trials := 0
	got, err := Minimize(t.Context(), large(), func(ctx context.Context, c Case) (bool, error) {
		trials++
		return needs(ctx, c)
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Steps) != 2 || got.Nodes != 2 || got.Concurrency != 2 || got.Keys != 1 || got.Rate >= 40 || got.TimeLimit > 10*time.Second {
		t.Errorf("%s: %+v", got, got.Steps)
	}
	if fails, _ := needs(t.Context(), got); !fails {
		t.Error("the smallest case does not fail")
	}
	if trials > 300 {
		t.Errorf("%d trials", trials)
	}
}

func TestAnErrorKeepsTheSmallestCase(t *testing.T) {
	trials, ended := 0, errors.New("no time left")
	got, err := Minimize(t.Context(), large(), func(ctx context.Context, c Case) (bool, error) {
		if trials++; trials > 10 {
			return false, ended
		}
		return needs(ctx, c)
	})
	if !errors.Is(err, ended) || got.size() >= large().size() {
		t.Errorf("%s, %v", got, err)
	}
}

func TestWhatDoesNotHelpChangesNothing(t *testing.T) {
	got, err := Minimize(t.Context(), large(), func(_ context.Context, c Case) (bool, error) { return false, nil })
	if err != nil || !cmp.Equal(got, large()) {
		t.Errorf("%s, %v", got, err)
	}
}

func TestStepsThatNameNodesSurviveFewerNodes(t *testing.T) {
	c := Case{TimeLimit: minTime, Nodes: 7, Steps: []schedule.Step{
		{Duration: minStep, Fault: "kill", Target: "n7"},
		{Duration: minStep, Fault: "partition", Params: map[string]string{"kind": "links", "pairs": "n7>n1,n6>n5"}},
	}}
	got, err := Minimize(t.Context(), c, func(_ context.Context, c Case) (bool, error) {
		return c.Nodes >= 2 && len(c.Steps) == 2 && strings.HasPrefix(c.Steps[1].Params["pairs"], c.Steps[0].Target+">"), nil
	})
	if err != nil || got.Nodes != 2 || got.Steps[0].Target != "n2" || got.Steps[1].Params["pairs"] != "n2>n1" {
		t.Errorf("%s: %+v, %v", got, got.Steps, err)
	}
	if c.Steps[1].Params["pairs"] != "n7>n1,n6>n5" {
		t.Errorf("the first case was changed: %+v", c.Steps)
	}
}

func TestAStepThatLastsIntoTheOvertimeMovesWithTheTimeLimit(t *testing.T) {
	c := Case{TimeLimit: 10 * time.Second, Steps: []schedule.Step{
		{At: 4 * time.Second, Duration: 4 * time.Second}, {At: 8 * time.Second, Duration: 32 * time.Second},
	}}
	got := Until(c, 5*time.Second).Steps
	if len(got) != 2 || got[0].At != 3*time.Second || got[0].Duration != 32*time.Second || got[1].Duration != time.Second {
		t.Errorf("%+v", got)
	}
}

func TestALateStepMovesToTheTimeThatItNeeds(t *testing.T) {
	late := Case{TimeLimit: time.Minute, Nodes: 1, Concurrency: 1, Keys: 1, Rate: 1}
	late.Steps = []schedule.Step{{At: 50 * time.Second, Duration: time.Second, Fault: "kill"}}
	got, err := Minimize(t.Context(), late, func(_ context.Context, c Case) (bool, error) {
		return len(c.Steps) == 1 && c.Steps[0].At >= 2*time.Second, nil
	})
	if err != nil || len(got.Steps) != 1 || got.Steps[0].At < 2*time.Second || got.TimeLimit > 5*time.Second {
		t.Errorf("%s: %+v, %v", got, got.Steps, err)
	}
}

func TestAnEarlierStepDoesNotKeepClientsThatAreNotNeeded(t *testing.T) {
	whole := Case{TimeLimit: time.Minute, Nodes: 1, Concurrency: 10, Keys: 1, Rate: 50}
	whole.Steps = []schedule.Step{{At: 4 * time.Second, Duration: time.Second, Fault: "power-failure"}}
	got, err := Minimize(t.Context(), whole, func(_ context.Context, c Case) (bool, error) {
		// The third operation is the first write, and each client begins with one operation at once.
		return len(c.Steps) == 1 && float64(c.Concurrency)+c.Rate*c.Steps[0].At.Seconds() >= 3, nil
	})
	if err != nil || got.Concurrency != 1 {
		t.Errorf("%s: %+v, %v", got, got.Steps, err)
	}
}

func TestARateIsPrintedWithOneDecimal(t *testing.T) {
	if got := (Case{Rate: 98.0 / 3}).String(); !strings.Contains(got, "per second: 32.7,") {
		t.Error(got)
	}
}

func TestSuspectsAreTriedFirstAndWrongOnesDoNoHarm(t *testing.T) {
	steps := large().Steps
	for name, c := range map[string]struct {
		suspects [][]schedule.Step
		want     int // steps after two trials
	}{
		"the second set": {[][]schedule.Step{steps[30:31], steps[29:31]}, 2},
		"wrong ones":     {[][]schedule.Step{steps[:1], steps[3:5]}, 40},
	} {
		trials := 0
		got, _ := WithSuspects(t.Context(), large(), c.suspects, func(ctx context.Context, c Case) (bool, error) {
			if trials++; trials > 2 {
				return false, context.DeadlineExceeded
			}
			return needs(ctx, c)
		})
		if len(got.Steps) != c.want {
			t.Errorf("%s: %s after two trials", name, got)
		}
		if got, err := WithSuspects(t.Context(), large(), c.suspects, needs); err != nil || len(got.Steps) != 2 {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}
