package bisect

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestABackgroundIsReadWithoutItsImpossibleCounts(t *testing.T) {
	run := harness.Directory(t.TempDir())
	if got, err := loadBackground(run); err != nil || !reflect.DeepEqual(got, Background{}) {
		t.Errorf("a run without a background has %+v (%v)", got, err)
	}
	saved := Background{
		Symptoms: []recurrence.Identity{{Kind: "invariant-I14"}},
		Followed: recurrence.Identity{Kind: "invariant-I14"},
		Variants: map[string]results.VariantCounts{"a": {Failed: 2, Passed: 90}, "b": {Passed: -1}, "c": {Failed: 1 << 30}},
	}
	if err := saved.Save(run); err != nil {
		t.Fatal(err)
	}
	want := saved
	want.Variants = map[string]results.VariantCounts{"a": saved.Variants["a"]}
	if got, err := loadBackground(run); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v (%v), want %+v", got, err, want)
	}
}

func TestBuildsCountTowardsTheBudgetOnlyBeyondTheirOwnTime(t *testing.T) {
	for buildTime, want := range map[time.Duration]time.Duration{0: 60, 30: 90, 100: 105} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			ended := make(chan time.Duration, 1)
			c := &budgetClock{end: began.Add(time.Minute), buildTime: buildTime * time.Second}
			c.timer = time.AfterFunc(time.Minute, func() { ended <- time.Since(began) })
			for range 3 {
				resume := c.pause()
				time.Sleep(15 * time.Second)
				resume()
			}
			if got := <-ended; got != want*time.Second {
				t.Errorf("with %d s for builds it has ended after %s, want %d s", buildTime, got, want)
			}
		})
	}
}
