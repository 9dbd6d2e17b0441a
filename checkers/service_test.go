package checkers

import (
	"testing"
	"time"
)

func TestAQuorumThatServesOnlyAfterTheLimitIsNotValid(t *testing.T) {
	for slowest, want := range map[time.Duration]Verdict{time.Second: Valid, time.Second + time.Millisecond: Unknown} {
		evidence := &ServingEvidence{Bound: time.Second, Judged: time.Minute, Longest: time.Minute, Slowest: slowest}
		if result := JudgeServing(evidence, 3); result.Verdict != want {
			t.Errorf("after %s: %s (%s), want %s", slowest, result.Verdict, result.Summary, want)
		}
	}
}
