package search

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/search/trial"
)

// A machine simulates a host on which each running test uses a share of all processors, and some memory.
type machine struct {
	testers *testers
	// share is the part of all processors, from 0 to 1, that one test uses.
	share float64
	// memory is the number of bytes that one test uses.
	memory int64

	// measuredAt is the time of the last call of busy, and worked is its result.
	measuredAt time.Time
	worked     time.Duration
}

// machineMemory is the free memory of a machine on which no test runs.
const machineMemory = 12 * memoryPerTest

// busy returns the time for which all processors have worked so far.
func (m *machine) busy() (time.Duration, error) {
	share := min(1, m.share*float64(m.testers.running))
	m.worked += time.Duration(share * float64(runtime.GOMAXPROCS(0)) * float64(time.Since(m.measuredAt)))
	m.measuredAt = time.Now()
	return m.worked, nil
}

// available returns the bytes of free memory.
func (m *machine) available() int64 { return machineMemory - m.memory*int64(m.testers.running) }

// neverLate is the delay of the timers on a machine that is not overloaded.
func neverLate() time.Duration { return 0 }

// countAdmitted starts a test whenever await admits one, and returns how many run after five seconds. The tests end
// only when it returns.
func countAdmitted(ctx context.Context, t *testers, await func(context.Context) bool) int64 {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	end := make(chan struct{})
	for await(ctx) {
		t.start(func() (*trial.Outcome, error) {
			<-end
			return nil, nil
		}, func(*trial.Outcome) {})
	}
	close(end)
	_ = t.awaitAll() // No test has an error.
	return int64(t.most)
}

// awaitRoom admits a test only if the load allows one, as a search does beside its calibration.
func (t *testers) awaitRoom(ctx context.Context) bool {
	for ctx.Err() == nil {
		if t.step(ctx.Done()) {
			return true
		}
	}
	return false
}

func TestTheNumberOfTestsFollowsTheUseOfTheMachine(t *testing.T) {
	for name, c := range map[string]struct {
		machine
		// startDuration is the time that a cluster takes to start.
		startDuration time.Duration
		// want is the number of tests that await admits, and wantBesideCalibration is that for awaitRoom.
		want, wantBesideCalibration int64
	}{
		// Tests begin until they use more than maxBusyShare of the processors, which takes 31 of them.
		"tests that mostly wait": {machine: machine{share: 0.03}, want: 31, wantBesideCalibration: 31},
		// The load is measured every two seconds, so it admits two tests in five. They join the two that run in any
		// case, which awaitRoom does not admit.
		"tests that start slowly": {
			machine: machine{share: 0.03}, startDuration: intervalsPerStart * 2 * time.Second,
			want: 4, wantBesideCalibration: 2,
		},
		// One test uses up the spare time.
		"tests that compute": {machine: machine{share: 0.9}, want: 2, wantBesideCalibration: 1},
		// Two thirds of machineMemory are reserved, which leaves room for four tests.
		"tests that need memory": {machine: machine{memory: memoryPerTest}, want: 4, wantBesideCalibration: 4},
	} {
		t.Run(name, func(t *testing.T) {
			for _, calibrating := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					m := c.machine
					m.testers = newTesters(2)
					m.testers.load = newLoad(m.busy, neverLate, m.available, c.startDuration)
					await, want := m.testers.await, c.want
					if calibrating {
						await, want = m.testers.awaitRoom, c.wantBesideCalibration
					}
					if got := countAdmitted(t.Context(), m.testers, await); got != want {
						t.Errorf("calibrating %t: %d tests run at a time, want %d", calibrating, got, want)
					}
				})
			}
		})
	}
}

func TestWithoutAMeasuredLoadTheNumberOfTestsIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := func() (time.Duration, error) { return 0, errors.ErrUnsupported }
		// Memory is plentiful, so only the failure of busy keeps further tests out.
		unmeasurable := newLoad(busy, neverLate, func() int64 { return 64 * memoryPerTest }, 0)
		for _, load := range []*load{nil, unmeasurable} {
			all := newTesters(3)
			all.load = load
			if got := countAdmitted(t.Context(), all, all.await); got != 3 {
				t.Errorf("%d tests run at a time, want 3", got)
			}
			if !all.await(t.Context()) {
				t.Error("no test is admitted after the others have ended, want one")
			}
		}
	})
}

func TestTestsThatHaveStalledLeaveTheirPlacesOnABusyMachine(t *testing.T) {
	// Two tests run in any case, and at most as many again replace stalled ones.
	for _, c := range []struct {
		stalled, want int64
		// isFixed is true if the testers have no load.
		isFixed bool
	}{
		{stalled: 0, want: 2},
		{stalled: 1, want: 3},
		{stalled: 5, want: 4},
		{stalled: 1, want: 2, isFixed: true},
	} {
		t.Run(fmt.Sprintf("stalled=%v,isFixed=%v", c.stalled, c.isFixed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := machine{share: 0.9, testers: newTesters(2)}
				if !c.isFixed {
					m.testers.load = newLoad(m.busy, neverLate, m.available, 0)
				}
				m.testers.stalled.Store(c.stalled)
				if got := countAdmitted(t.Context(), m.testers, m.testers.await); got != c.want {
					t.Errorf("%d tests run at a time, want %d", got, c.want)
				}
			})
		})
	}
}

func TestAnIdleMomentOfAnOverloadedMachineAdmitsNoTest(t *testing.T) {
	const busyPeriod = 10 * time.Second
	for _, c := range []struct {
		// late is the total delay of the timers during busyPeriod, and idle is the quiet time that follows.
		late, idle time.Duration
		// want says whether a test is admitted after that.
		want bool
	}{
		// A tenth of the time is less than maxLateShare.
		{late: busyPeriod / 10, idle: time.Second, want: true},
		// Half of the time is more, and one idle second lowers the average too little.
		{late: busyPeriod / 2, idle: time.Second, want: false},
		// After latePeriod the average has forgotten the overload.
		{late: busyPeriod / 2, idle: latePeriod, want: true},
	} {
		t.Run(fmt.Sprintf("late=%v,idle=%v", c.late, c.idle), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var late time.Duration
				m := machine{testers: newTesters(2)}
				load := newLoad(m.busy, func() time.Duration { return late }, m.available, 0)
				time.Sleep(busyPeriod)
				late = c.late
				// This measurement only adds the late timers to the average.
				load.hasRoom()
				time.Sleep(c.idle)
				if got := load.hasRoom(); got != c.want {
					t.Errorf("a test is admitted: %t, want %t", got, c.want)
				}
			})
		})
	}
}
