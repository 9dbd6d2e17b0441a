package trials

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// explained returns the limits after a failed start, and the number of trials.
func explained(r *Record, f Failure, starts func(Setup) bool) (limits Limits, tried int) {
	r.Explain(f, r.Limits(), func(s Setup) (Result, bool) {
		tried++
		if starts(s) {
			return Result{Took: time.Second}, true
		}
		return Result{Err: errors.New("exit status 1")}, true
	})
	return r.Limits(), tried
}

func TestAPreparationIsBlamedOnlyIfTheClusterStartsWithoutItAndFailsWithIt(t *testing.T) {
	plain := Failure{MayCreateData: true}
	prepared := Failure{Abilities: Abilities(), MayCreateData: true}
	createsData := func(s Setup) bool { return s.CreatesData }
	always := func(Setup) bool { return true }
	for name, c := range map[string]struct {
		failure     Failure
		starts      func(Setup) bool
		createsData bool
		lacks       []string
		tried       int
	}{
		"the script creates its data":      {plain, createsData, true, nil, 2},
		"so it does under faults":          {prepared, createsData, true, nil, 3},
		"the file says that it does not":   {Failure{}, createsData, false, nil, 0},
		"the failure was chance":           {plain, always, false, nil, 2},
		"so was one under faults":          {prepared, always, false, nil, 3},
		"the system never starts":          {plain, func(Setup) bool { return false }, false, nil, 1},
		"it never starts under faults too": {prepared, func(Setup) bool { return false }, false, nil, 2},
		"it does not tolerate the layer": {prepared, func(s Setup) bool {
			return !slices.Contains(s.Abilities, faultspec.Disks)
		}, false, []string{faultspec.Disks}, 3},
	} {
		limits, tried := explained(new(Record), c.failure, c.starts)
		lacks := slices.Sorted(maps.Keys(limits.Lacks))
		if limits.CreatesData != c.createsData || !slices.Equal(lacks, c.lacks) || tried != c.tried {
			t.Errorf("%s: %+v after %d trials", name, limits, tried)
		}
	}
}

func TestWhatHasStartedOnceIsNoLongerSuspected(t *testing.T) {
	var r Record
	failure := Failure{Abilities: Abilities(), MayCreateData: true}
	r.Started(failure.Setup)
	limits, tried := explained(&r, failure, func(s Setup) bool { return s.CreatesData })
	if tried > 0 || limits.Exceeds(Limits{}) {
		t.Errorf("%+v after %d trials", limits, tried)
	}
}

func TestAnInterruptedTrialShowsNothing(t *testing.T) {
	var r Record
	r.Explain(Failure{MayCreateData: true}, Limits{}, func(s Setup) (Result, bool) {
		if s.CreatesData {
			return Result{}, true
		}
		return Result{Err: errors.New("interrupted")}, false
	})
	if r.Limits().CreatesData {
		t.Error("the directory is blamed")
	}
}
