package reference

import (
	"errors"
	"iter"
	"time"
)

// thread is a coroutine that waits for events. In it the code of workloads and phases runs as in real time.
type thread struct {
	cluster *cluster
	resume  func() (struct{}, bool)
	stop    func()
	yield   func(struct{}) bool
}

// errStopped unwinds the coroutine of a simulation that has ended early.
var errStopped = errors.New("the simulation has ended")

// goThread runs a function in a coroutine until it waits for the first time.
func (c *cluster) goThread(do func(*thread)) {
	t := &thread{cluster: c}
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if problem := recover(); problem != nil && problem != errStopped {
				panic(problem)
			}
		}()
		t.yield = yield
		do(t)
	})
	c.threads = append(c.threads, t)
	t.run()
}

// run continues the coroutine until it waits again.
func (t *thread) run() {
	c := t.cluster
	caller := c.running
	c.running = t
	t.resume()
	c.running = caller
}

// wait waits until an event calls run.
func (t *thread) wait() {
	if !t.yield(struct{}{}) {
		panic(errStopped)
	}
}

// once returns a function that continues the coroutine at its first call.
func (t *thread) once() func() {
	called := false
	return func() {
		if !called {
			called = true
			t.run()
		}
	}
}

func (t *thread) sleepUntil(at time.Duration) {
	t.cluster.at(at, t.run)
	t.wait()
}
