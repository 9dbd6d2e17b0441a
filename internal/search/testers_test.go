package search

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// A machine simulates a host on which each running test uses a share of all processors, and some memory.
type machine struct {
	testers *testers
	share   float64
	memory  int64

	// asked is the time of the last call of busy, and worked is its result.
	asked  time.Time
	worked time.Duration
}

func (m *machine) busy() (time.Duration, error) {
	share := min(1, m.share*float64(m.testers.running.Load()))
	m.worked += time.Duration(share * float64(runtime.GOMAXPROCS(0)) * float64(time.Since(m.asked)))
	m.asked = time.Now()
	return m.worked, nil
}

func (m *machine) available() int64 { return 12*memoryPerTest - m.memory*m.testers.running.Load() }

func neverLate() time.Duration { return 0 }

// fill returns how many endless tests have begun after five seconds.
func fill(ctx context.Context, t *testers, await func(context.Context) bool) int64 {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	end := make(chan struct{})
	defer close(end)
	for await(ctx) {
		t.start(func() error {
			<-end
			return nil
		})
	}
	return t.running.Load()
}

func TestTheNumberOfTestsFollowsTheUseOfTheMachine(t *testing.T) {
	for name, c := range map[string]struct {
		machine
		start                   time.Duration
		want, besideCalibration int64
	}{
		// Tests begin until they use more than maxBusyShare of the processors, which takes 31 of them.
		"tests that mostly wait": {machine: machine{share: 0.03}, want: 31, besideCalibration: 31},
		// The load is measured twice in five seconds. Beside the calibration, the two fixed places are not used.
		"tests that start slowly": {
			machine: machine{share: 0.03}, start: 32 * time.Second, want: 4, besideCalibration: 2,
		},
		// One test uses up the spare time.
		"tests that compute": {machine: machine{share: 0.9}, want: 2, besideCalibration: 1},
		// Two thirds of the memory for twelve tests are reserved.
		"tests that need memory": {machine: machine{memory: memoryPerTest}, want: 4, besideCalibration: 4},
	} {
		t.Run(name, func(t *testing.T) {
			for _, calibrating := range []bool{false, true} {
				synctest.Test(t, func(t *testing.T) {
					m := c.machine
					m.testers = newTesters(2)
					m.testers.load = newLoad(m.busy, neverLate, m.available, c.start)
					await, want := m.testers.await, c.want
					if calibrating {
						await, want = m.testers.awaitRoom, c.besideCalibration
					}
					if got := fill(t.Context(), m.testers, await); got != want {
						t.Errorf("calibrating %t: %d at a time, want %d", calibrating, got, want)
					}
				})
			}
		})
	}
}

func TestWithoutAMeasuredLoadTheNumberOfTestsIsFixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := func() (time.Duration, error) { return 0, errors.ErrUnsupported }
		unknown := newLoad(busy, neverLate, func() int64 { return 64 * memoryPerTest }, 0)
		for _, load := range []*load{nil, unknown} {
			all := newTesters(3)
			all.load = load
			if got := fill(t.Context(), all, all.await); got != 3 {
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
		isFixed       bool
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
				for range c.stalled {
					m.testers.noteStall(false, true)
				}
				if got := fill(t.Context(), m.testers, m.testers.await); got != c.want {
					t.Errorf("%d tests run at a time, want %d", got, c.want)
				}
			})
		})
	}
}

func TestAnIdleMomentOfAnOverloadedMachineAdmitsNoTest(t *testing.T) {
	const busyPeriod = 10 * time.Second
	for _, c := range []struct {
		late, idle time.Duration
		want       bool
	}{
		{late: busyPeriod / 10, idle: time.Second, want: true},
		{late: busyPeriod / 2, idle: time.Second, want: false},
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
