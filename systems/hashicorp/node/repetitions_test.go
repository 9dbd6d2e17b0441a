package main

import (
	"testing"
	"time"
)

func TestOnlyARepeatedSnapshotHasAPause(t *testing.T) {
	var r repetitions
	for i, step := range []struct {
		applied uint64
		want    time.Duration
	}{{0, 0}, {7, 0}, {7, repetitionPause}, {7, 2 * repetitionPause}, {8, 0}, {7, 0}} {
		if got := r.pauseFor(step.applied); got != step.want {
			t.Errorf("snapshot %d has a pause of %s, want %s", i, got, step.want)
		}
	}
	for range 100 {
		r.pauseFor(7)
	}
	if got := r.pauseFor(7); got != maxRepetitionPause {
		t.Errorf("the longest pause is %s, want %s", got, maxRepetitionPause)
	}
}
