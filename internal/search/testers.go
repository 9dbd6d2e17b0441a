package search

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/search/trial"
)

// testers runs tests side by side: a fixed number in any case, and more while the machine has processor time and memory
// left. A test mostly waits for timeouts, so many fit on one processor, and each further one finds a bug sooner.
//
// Each test has a goroutine, which sends its outcome to the goroutine that owns the search. Only that one may call the
// methods, and it handles the outcomes while it waits in any of them. The state of a search therefore needs no lock.
type testers struct {
	// least is the number of tests that may run at a time whatever the load is.
	least int
	// load admits further tests. If it is nil, no more than least run at a time.
	load *load
	// stalled counts the running tests that have stalled.
	stalled *atomic.Int64
	// onError is called for each test that has ended with an error.
	onError func()
	// onTick is called at each tick, and returns the time until the next one. tick is nil if there are none.
	onTick func() time.Duration
	tick   <-chan time.Time

	ended chan endedTest
	// running counts the tests whose outcomes have not arrived, and most is the highest value that it has had.
	running, most int
	// err is the first error of a test.
	err error
}

// An endedTest is the message from the goroutine of a test.
type endedTest struct {
	outcome *trial.Outcome
	err     error
	handle  func(*trial.Outcome)
}

// newTesters returns testers that run least tests at a time, until their load is set.
func newTesters(least int) *testers {
	return &testers{least: least, stalled: new(atomic.Int64), onError: func() {}, ended: make(chan endedTest)}
}

// start calls run in a new goroutine. Unless that fails, the owner later calls handle, which may start further tests
// but must not wait for them.
func (t *testers) start(run func() (*trial.Outcome, error), handle func(*trial.Outcome)) {
	t.running++
	t.most = max(t.most, t.running)
	go func() {
		outcome, err := run()
		t.ended <- endedTest{outcome: outcome, err: err, handle: handle}
	}()
}

// fail ends the search with an error, unless it has one already.
func (t *testers) fail(err error) {
	t.err = cmp.Or(t.err, err)
	t.onError()
}

// step waits for one event, and handles it. It reports whether the event was a measurement that admits a further test.
func (t *testers) step(done <-chan struct{}) (hasRoom bool) {
	var measure <-chan time.Time
	if t.load != nil {
		measure = time.After(t.load.untilDue())
	}
	select {
	case ended := <-t.ended:
		t.running--
		if ended.err != nil {
			t.fail(ended.err)
		} else {
			ended.handle(ended.outcome)
		}
	case <-t.tick:
		t.tick = time.After(t.onTick())
	case <-measure:
		return t.load.hasRoom()
	case <-done:
	}
	return false
}

// await waits until a test may begin, and reports false if ctx ends first.
func (t *testers) await(ctx context.Context) bool {
	for ctx.Err() == nil {
		if t.running < t.least+t.replacements() || t.step(ctx.Done()) {
			return true
		}
	}
	return false
}

// awaitAll waits until no test runs, and returns the first error of the search.
func (t *testers) awaitAll() error {
	for t.running > 0 {
		t.step(nil)
	}
	return t.err
}

// replacements returns how many further tests may run in place of the stalled ones. It returns 0 if the number of tests
// is fixed, or if memory is short. A stalled test keeps its memory, so at most t.least of them are replaced.
func (t *testers) replacements() int {
	stalled := int(t.stalled.Load())
	if stalled == 0 || t.load == nil || t.load.available() < memoryPerTest {
		return 0
	}
	return min(stalled, t.least)
}
