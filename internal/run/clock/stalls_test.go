package clock

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// late is a clock on which everything takes that many times as long.
type late struct {
	Goroutines
	factor time.Duration
}

func (l late) Now() time.Duration { return l.factor * l.Goroutines.Now() }

func (l late) NewWaiter() (wake func(), wait func(context.Context, time.Duration)) {
	wake, onTime := l.Goroutines.NewWaiter()
	return wake, func(ctx context.Context, until time.Duration) { onTime(ctx, l.Goroutines.Now()+until-l.Now()) }
}

func TestOnlyAMachineThatWakesLateIsOverloaded(t *testing.T) {
	for factor, want := range map[time.Duration]bool{1: false, 3: true} {
		synctest.Test(t, func(t *testing.T) {
			meter := StallMeter{Clock: late{Goroutines{Origin: time.Now()}, factor}}
			stop := meter.Start()
			overloaded := meter.Watch()
			time.Sleep(time.Second)
			stop()
			if overloaded() != want || meter.Watch()() {
				t.Errorf("%d times as slow: overloaded: %t; since then: %t", factor, overloaded(), meter.Watch()())
			}
		})
	}
}
