package deploy

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// liveCheck checks the history during the run. Events wait in a bounded queue. If the queue is full, the live check
// stops, since a missing event could look like a violation; the check of the complete history then decides.
type liveCheck struct {
	judges  []checkers.Live
	queue   chan *histories.Event // the events themselves would take 20 MB for each test
	stopped atomic.Bool           // ignores further events
	worker  sync.WaitGroup
	nodes   *nodeCheck
	skipped []string // parts that the worker no longer checks

	once   sync.Once
	alarm  checkers.Alarm
	raised chan struct{} // closed when alarm is set
}

const liveQueue = 1 << 16

// newLiveCheck starts a check by all checkers that support it. The caller runs the check of the nodes.
func newLiveCheck(all []checkers.Checker, nodes *nodeCheck) *liveCheck {
	l := &liveCheck{queue: make(chan *histories.Event, liveQueue), nodes: nodes, raised: make(chan struct{})}
	for _, checker := range all {
		if live, ok := checker.(checkers.LiveChecker); ok {
			l.judges = append(l.judges, live.Live())
		}
	}
	l.worker.Go(l.judge)
	return l
}

// add queues an event without blocking.
func (l *liveCheck) add(e histories.Event) {
	l.nodes.add(e)
	if l.stopped.Load() {
		return
	}
	select {
	case l.queue <- &e:
	default:
		l.stopped.Store(true)
	}
}

func (l *liveCheck) judge() {
	for e := range l.queue {
		for i := 0; i < len(l.judges); i++ {
			alarm := l.judges[i].Event(e)
			if alarm == nil {
				continue
			}
			if cause := l.nodes.explains(alarm.At); cause != "" { // a correct system may do that
				l.skipped = append(l.skipped, fmt.Sprintf("%s after %s: %s", alarm.Checker, cause, alarm.Why))
				l.judges = slices.Delete(l.judges, i, i+1)
				i--
				continue
			}
			l.raise(*alarm)
			for range l.queue { // until close
			}
			return
		}
	}
}

// raise sets the alarm, unless there is one.
func (l *liveCheck) raise(alarm checkers.Alarm) {
	l.once.Do(func() {
		l.alarm = alarm
		close(l.raised)
		l.stopped.Store(true)
	})
}

// close ends the check and returns what it skipped. It must not be called before the last call of add has returned.
func (l *liveCheck) close() (skipped []string) {
	close(l.queue)
	l.worker.Wait()
	if wait.Closed(l.raised) {
		return nil
	}
	if l.stopped.Load() {
		skipped = append(skipped, "the live check was too slow and stopped")
	}
	for _, judge := range l.judges {
		skipped = append(skipped, judge.Unjudged()...)
	}
	return slices.Concat(skipped, l.skipped, l.nodes.skipped)
}

// await waits for an alarm, and reports whether one was raised before ctx ended.
func (l *liveCheck) await(ctx context.Context) (checkers.Alarm, bool) {
	select {
	case <-l.raised:
		return l.alarm, true
	case <-ctx.Done():
		return checkers.Alarm{}, false
	}
}
