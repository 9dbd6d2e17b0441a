package server

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// writer writes to the disk in a separate goroutine. All waiting writes share one fsync (group
// commit).
//
// The replica's limits for data in flight limit the queue: a leader's uncommitted bytes, a
// follower's window.
type writer struct {
	disk    *disk.Disk
	done    atomic.Uint64 // number of the last durable write
	wake    chan struct{} // has a token when done or err has changed
	elapsed func(time.Duration)

	mu     sync.Mutex
	more   sync.Cond
	queue  []Job
	busy   bool // Run is using the disk
	closed bool
	err    error
}

// newWriter returns a writer that calls elapsed with the duration of each sync.
func newWriter(d *disk.Disk, elapsed func(time.Duration)) *writer {
	w := &writer{disk: d, wake: make(chan struct{}, 1), elapsed: elapsed}
	w.more.L = &w.mu
	return w
}

// Add queues writes. It never waits for a sync. If no write is queued or in progress, writes that
// need no sync are done when it returns: most changes of the commit index need no other goroutine.
func (w *writer) Add(writes []replica.Write) {
	if len(writes) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(writes) > 0 && !writes[0].Sync && !w.busy && len(w.queue) == 0 && w.err == nil {
		if err := w.append(writes[0]); err != nil {
			w.fail(err)
			return
		}
		w.done.Store(writes[0].Number)
		writes = writes[1:]
	}
	for _, write := range writes {
		w.queue = append(w.queue, Job{Write: write})
	}
	if len(writes) > 0 {
		w.more.Signal()
	}
}

// Do queues an operation on the disk after the writes so far.
func (w *writer) Do(do func(*disk.Disk) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, Job{Do: do})
	w.more.Signal()
}

func (w *writer) fail(err error) {
	w.err = fmt.Errorf("write to disk: %w", err)
	w.notify()
}

// Err returns the error after which the disk was no longer used.
func (w *writer) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Close makes Run return after the queued writes.
func (w *writer) Close() {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.more.Signal()
}

// Run processes the queue until Close, or until the disk fails.
func (w *writer) Run() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.err == nil {
		for len(w.queue) == 0 && !w.closed {
			w.more.Wait()
		}
		group := w.queue
		if len(group) == 0 {
			return
		}
		w.queue, w.busy = nil, true
		w.mu.Unlock()
		err := w.commit(group)
		w.mu.Lock()
		w.busy = false
		if err != nil {
			w.fail(err)
			return
		}
		for _, job := range group {
			w.done.Store(max(w.done.Load(), job.Number))
		}
		w.notify()
	}
}

func (w *writer) commit(group []Job) error {
	sync, installed, err := Append(w.disk, group)
	if err != nil || !sync {
		return err
	}
	began := time.Now()
	if err := w.disk.Sync(); err != nil {
		return err
	}
	w.elapsed(time.Since(began))
	if installed {
		return w.disk.RemoveOldSnapshots()
	}
	return nil
}

func (w *writer) append(write replica.Write) error {
	return w.disk.Group(write.Group).Append(write.HardState, write.Snapshot, write.Entries)
}

func (w *writer) notify() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}
