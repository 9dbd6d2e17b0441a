package hooks

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// SelfTest checks that the hooks work in this program. Broken hooks can stop virtual time, in which case it never
// returns, so the caller needs a timeout.
func SelfTest() (err error) {
	if !Installed() {
		return errors.New("the program has no hooks for virtual time")
	}
	for name, works := range map[string]func(*Process) bool{
		"inheritance": inherits, "locks": waitsForLocks, "busy loops": spins, "pauses and kills": stops, "clocks": drifts,
		"turns": takesTurns,
	} {
		Run(func() {
			p := NewProcess("self-test", "value")
			defer p.Kill()
			if !works(p) {
				err = fmt.Errorf("the hooks for virtual time fail their self-test of %s", name)
			}
		})
	}
	return err
}

func inherits(p *Process) bool {
	values := make(chan any, 1)
	p.Go(func() { go time.AfterFunc(time.Second, func() { values <- Current() }) })
	return <-values == "value" && Current() == nil
}

// waitsForLocks checks that time passes while a goroutine waits for a lock, that the deadlock is detected, and that a
// kill releases the lock.
func waitsForLocks(p *Process) bool {
	var lock sync.Mutex
	p.Go(func() {
		lock.Lock()
		lock.Lock()
	})
	time.Sleep(2 * deadlockAge)
	found := p.Deadlock() != ""
	p.Kill()
	time.Sleep(time.Second)
	return found && lock.TryLock()
}

func spins(p *Process) bool {
	done := make(chan bool)
	p.Go(func() {
		for end := time.Now().Add(time.Millisecond); time.Now().Before(end); {
			continue
		}
		done <- true
	})
	return <-done
}

func stops(p *Process) bool {
	var ticks atomic.Int32
	p.Go(func() {
		defer ticks.Add(100)
		for range time.Tick(10 * time.Second) {
			ticks.Add(1)
		}
	})
	after := func(change func(), seconds time.Duration) int32 {
		change()
		time.Sleep(seconds * time.Second)
		return ticks.Load()
	}
	return after(p.Resume, 15) == 1 && after(p.Pause, 10) == 1 && after(p.Resume, 2) == 2 && after(p.Kill, 60) == 2
}

// takesTurns checks that goroutines run in a random order. Go's own scheduler would run the newest one first, and then
// the others in the order of their creation.
func takesTurns(p *Process) bool {
	const count = 32
	ran := make(chan int, count)
	for i := range count {
		p.Go(func() { ran <- i })
	}
	time.Sleep(time.Second)
	descents := 0
	for before := <-ran; len(ran) > 0; {
		next := <-ran
		if next < before {
			descents++
		}
		before = next
	}
	return descents > count/8
}

// drifts checks that a running timer follows a change of the clock, by halving the rate in the middle of a sleep.
func drifts(p *Process) bool {
	began := time.Now()
	measured := make(chan time.Duration)
	p.Go(func() {
		began := time.Now()
		time.Sleep(2 * time.Second)
		measured <- time.Since(began)
	})
	time.Sleep(time.Second)
	p.SetClock(Clock{Rate: 0.5, WallRate: 1, WallOffset: time.Hour})
	return (<-measured).Round(time.Millisecond) == 2*time.Second &&
		time.Since(began).Round(time.Millisecond) == 3*time.Second
}
