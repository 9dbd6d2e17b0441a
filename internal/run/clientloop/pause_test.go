package clientloop

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// slowClient takes a second for each operation.
type slowClient struct{}

func (slowClient) Ready(context.Context, string) error { return nil }
func (slowClient) Close() error                        { return nil }

func (slowClient) Perform(context.Context, workloads.Op) Answer {
	time.Sleep(time.Second)
	return Answer{}
}

func TestAPauseAwaitsOperationsAndReplacesOnlyTheClientsOfWatches(t *testing.T) {
	for f, wantOpened := range map[string]int64{"read": 1, watch: 2} {
		synctest.Test(t, func(t *testing.T) {
			var events, opened atomic.Int64
			loop := &Loop{Clock: clock.Goroutines{Origin: time.Now()}, OpTimeout: time.Minute}
			loop.Open = func(string, bool) Client {
				opened.Add(1)
				return slowClient{}
			}
			loop.Record = func(e histories.Event) histories.Event {
				events.Add(1)
				return e
			}
			left := 3
			next := func() (workloads.Op, bool) {
				left--
				return workloads.Op{F: f}, left >= 0
			}
			ended := make(chan error)
			go func() { ended <- (&thread{Loop: loop}).run(t.Context(), next, func(histories.Operation) {}) }()
			time.Sleep(time.Second / 2)
			if !loop.Pause(t.Context()) || events.Load() != 2 {
				t.Errorf("%s: %d events when the pause began", f, events.Load())
			}
			time.Sleep(time.Minute)
			if events.Load() != 2 {
				t.Errorf("%s: %d events after the pause", f, events.Load())
			}
			loop.Resume()
			if err := <-ended; err != nil || events.Load() != 6 || opened.Load() != wantOpened {
				t.Errorf("%s: %d events by %d clients: %v", f, events.Load(), opened.Load(), err)
			}
		})
	}
}
