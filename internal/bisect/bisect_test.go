package bisect

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
)

func TestAnotherSymptomCountsOnlyIfANightHasJoinedIt(t *testing.T) {
	run := harness.Directory(t.TempDir())
	own := recurrence.Failure{Symptoms: []recurrence.Identity{{Kind: "lost-write"}}}
	other := recurrence.Identity{Kind: "invariant-I14"}
	for _, want := range []recurrence.Answer{recurrence.FailsOtherwise, recurrence.Fails} {
		wanted, err := withFurtherSymptoms(run, own)
		if got, _ := wanted.Classify(recurrence.Test{Violation: &other}); err != nil || got != want {
			t.Errorf("got the answer %d (%v), want %d", got, err, want)
		}
		if err := AddSymptoms(run, []recurrence.Identity{other}); err != nil {
			t.Fatal(err)
		}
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
