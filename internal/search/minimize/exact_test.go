package minimize

import (
	"context"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// longCase has a step in each of 24 seconds. The steps of the fault "kill" have these indexes, and the others are
// pauses.
func longCase(kills ...int) Case {
	c := Case{TimeLimit: 25 * time.Second, Nodes: 3}
	for i := range 24 {
		step := schedule.Step{At: time.Duration(i+1) * time.Second, Duration: 500 * time.Millisecond, Fault: "pause"}
		if slices.Contains(kills, i) {
			step.Fault = "kill"
		}
		c.Steps = append(c.Steps, step)
	}
	return c
}

// failureAfterKills returns the failure of a system that breaks at its nth kill. If isLatent, only the final checks see
// it.
func failureAfterKills(c Case, n int, isLatent bool) *Failure {
	var f Failure
	for i, step := range c.Steps {
		if f.At > 0 && !isLatent {
			break
		}
		f.Faults = append(f.Faults, Fault{Index: i, Began: step.At, Ended: step.At + step.Duration})
		if step.Fault == "kill" {
			n--
		}
		if n == 0 && f.At == 0 {
			f.At = step.At + 100*time.Millisecond
		}
	}
	if f.At == 0 {
		return nil
	}
	if isLatent {
		f.At = c.TimeLimit + time.Second
	}
	return &f
}

func TestACutChangesNothingBeforeTheViolation(t *testing.T) {
	c := longCase()
	cuts := Cuts(c, Failure{At: 2200 * time.Millisecond})
	clipped := c.Steps[1]
	clipped.Duration = 250 * time.Millisecond
	if len(cuts) != 2 || cuts[0].TimeLimit != 2250*time.Millisecond || cuts[1].TimeLimit != c.TimeLimit {
		t.Fatalf("got %v", cuts)
	}
	if !reflect.DeepEqual(cuts[0].Steps, []schedule.Step{c.Steps[0], clipped}) || !reflect.DeepEqual(cuts[1].Steps, c.Steps[:2]) {
		t.Errorf("got %+v and %+v", cuts[0].Steps, cuts[1].Steps)
	}
	for _, at := range []time.Duration{0, c.TimeLimit + time.Second} {
		if cuts := Cuts(c, Failure{At: at}); len(cuts) > 0 {
			t.Errorf("a violation at %s has the cuts %v", at, cuts)
		}
	}
}

func TestShortcutsTogetherAreShorterThanTheWayToTheViolation(t *testing.T) {
	for _, test := range []struct {
		kill, want int
		isLatent   bool
	}{{kill: 22, want: 4}, {kill: 8, want: 2}, {kill: 1, want: 0}, {kill: 22, isLatent: true, want: 0}} {
		whole := longCase(test.kill)
		failure := failureAfterKills(whole, 1, test.isLatent)
		shortcuts := Shortcuts(whole, *failure)
		var total time.Duration
		for i, c := range shortcuts {
			total += c.TimeLimit
			if len(c.Steps) != i+1 || c.Steps[i].Fault != "kill" || !c.IsUnprepared {
				t.Errorf("%+v: the shortcut %d is %+v", test, i, c)
			}
		}
		if len(shortcuts) != test.want || total > failure.At {
			t.Errorf("%+v: %d shortcuts take %s", test, len(shortcuts), total)
		}
	}
}

func TestPolishingTriesEachKindOfChangeAtMostTwice(t *testing.T) {
	first := Case{Nodes: 5, Concurrency: 8, Keys: 8, Rate: 100}
	for _, test := range []struct {
		fails      bool
		want       Case
		wantTrials int
	}{{true, Case{Nodes: 3, Concurrency: 1, Keys: 1, Rate: 10}, 4}, {false, first, 8}} {
		trials := 0
		got, err := Polish(t.Context(), first, func(context.Context, Case) (bool, error) {
			trials++
			return test.fails, nil
		})
		if err != nil || !reflect.DeepEqual(got, test.want) || trials != test.wantTrials {
			t.Errorf("%+v: %d trials gave %s, %v", test, trials, got, err)
		}
	}
}

func TestFewTrialsFindTheFaultsBeforeAViolation(t *testing.T) {
	for _, test := range []struct {
		kills    []int
		isLatent bool
		// luckyAttempt is the only attempt in which a case fails whose past has changed.
		luckyAttempt, maxTrials int
	}{
		{kills: []int{20}, maxTrials: 3},
		{kills: []int{19, 20}, luckyAttempt: 3, maxTrials: 25},
		{kills: []int{5, 7}, isLatent: true, maxTrials: 25},
	} {
		whole := longCase(test.kills...)
		trials := 0
		trial := func(_ context.Context, c Case, attempt int) (*Failure, error) {
			trials++
			isPrefix := len(c.Steps) == 0 || reflect.DeepEqual(c.Steps, whole.Steps[:len(c.Steps)])
			if !isPrefix && attempt != test.luckyAttempt {
				return nil, nil
			}
			return failureAfterKills(c, len(test.kills), test.isLatent), nil
		}
		got, err := FewestSteps(t.Context(), whole, *failureAfterKills(whole, len(test.kills), test.isLatent), trial)
		if err != nil || len(got.Steps) != len(test.kills) || got.TimeLimit > 5*time.Second || trials > test.maxTrials {
			t.Errorf("%+v: %d trials gave %s, %v", test, trials, got, err)
		}
	}
}
