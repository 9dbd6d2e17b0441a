package deploy

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// explained returns the limits after a failed start, and the number of trials.
func explained(r *StartRecord, f StartFailure, starts func(StartSetup) bool) (limits StartLimits, tried int) {
	r.Explain(f, r.Limits(), func(s StartSetup) (TrialResult, bool) {
		tried++
		if starts(s) {
			return TrialResult{Took: time.Second}, true
		}
		return TrialResult{Err: errors.New("exit status 1")}, true
	})
	return r.Limits(), tried
}

func TestAPreparationIsBlamedOnlyIfTheClusterStartsWithoutItAndFailsWithIt(t *testing.T) {
	plain := StartFailure{MayCreateData: true}
	prepared := StartFailure{Abilities: TriedAbilities(), MayCreateData: true}
	createsData := func(s StartSetup) bool { return s.CreatesData }
	always := func(StartSetup) bool { return true }
	for name, c := range map[string]struct {
		failure     StartFailure
		starts      func(StartSetup) bool
		createsData bool
		lacks       []string
		tried       int
	}{
		"the script creates its data":      {plain, createsData, true, nil, 2},
		"so it does under faults":          {prepared, createsData, true, nil, 3},
		"the file says that it does not":   {StartFailure{}, createsData, false, nil, 0},
		"the failure was chance":           {plain, always, false, nil, 2},
		"so was one under faults":          {prepared, always, false, nil, 3},
		"the system never starts":          {plain, func(StartSetup) bool { return false }, false, nil, 1},
		"it never starts under faults too": {prepared, func(StartSetup) bool { return false }, false, nil, 2},
		"it does not tolerate the layer": {prepared, func(s StartSetup) bool {
			return !slices.Contains(s.Abilities, faultspec.Disks)
		}, false, []string{faultspec.Disks}, 3},
	} {
		limits, tried := explained(new(StartRecord), c.failure, c.starts)
		lacks := slices.Sorted(maps.Keys(limits.Lacks))
		if limits.CreatesData != c.createsData || !slices.Equal(lacks, c.lacks) || tried != c.tried {
			t.Errorf("%s: %+v after %d trials", name, limits, tried)
		}
	}
}

func TestWhatHasStartedOnceIsNoLongerSuspected(t *testing.T) {
	var r StartRecord
	failure := StartFailure{Abilities: TriedAbilities(), MayCreateData: true}
	r.Started(failure.StartSetup)
	limits, tried := explained(&r, failure, func(s StartSetup) bool { return s.CreatesData })
	if tried > 0 || limits.Exceeds(StartLimits{}) {
		t.Errorf("%+v after %d trials", limits, tried)
	}
}

func TestAnInterruptedTrialShowsNothing(t *testing.T) {
	var r StartRecord
	r.Explain(StartFailure{MayCreateData: true}, StartLimits{}, func(s StartSetup) (TrialResult, bool) {
		if s.CreatesData {
			return TrialResult{}, true
		}
		return TrialResult{Err: errors.New("interrupted")}, false
	})
	if r.Limits().CreatesData {
		t.Error("the directory is blamed")
	}
}
