package histories

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// Recorder writes the history of a run as it happens.
//
// An operation's Invoke must be recorded before its request is sent, and its completion after the
// response was read. Index and time are assigned under one lock, so the order of indices is the order of
// times.
//
// A killed checker loses no event on which it acted: Record returns when the kernel has the event.
// Callers that arrive during a write queue, and the first of them to wake writes for all: groups form
// without a timer. So the file after a kill is a prefix of the recorded history, perhaps with half a
// line, and lacks at most one event of each thread. If a correct system could have produced a history,
// it could have produced each prefix: what an operation observed was invoked, and so recorded, before
// that operation completed, so a prefix with the completion has the cause. Operations without their
// completions are indeterminate.
//
// A slow disk slows the callers down. At most one event per caller waits.
//
// The methods may be called concurrently.
type Recorder struct {
	path string
	file output

	mu      sync.Mutex
	header  *Header // not written yet: the history has not started
	start   time.Time
	turn    sync.Cond // signalled when a group was written
	last    time.Duration
	count   int    // events recorded: the next index
	written int    // events that the kernel has received
	queued  []byte // the lines of the others
	spare   []byte // the buffer of the previous group
	writing bool   // a caller is writing, without the lock
	closed  bool
	err     error
	notify  func(Event)
}

// output is the part of a file that a Recorder needs.
type output interface {
	Write([]byte) (int, error)
	Sync() error
	Close() error
}

// Create creates a history file, writes its header, and starts the clock. The file must not exist.
//
// Without h.Started, the history starts later: at [Recorder.Begin], or with the first event. Until then the
// file is empty.
func Create(path string, h Header) (*Recorder, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, fmt.Errorf("create history: %w", err)
	}
	return newRecorder(path, file, h)
}

func newRecorder(path string, file output, h Header) (*Recorder, error) {
	r := &Recorder{path: path, file: file, header: &h, queued: make([]byte, 0, 1<<16), spare: make([]byte, 0, 1<<16)}
	r.turn.L = &r.mu
	if h.Started.IsZero() {
		return r, nil
	}
	if r.begin(); r.err != nil {
		return nil, errors.Join(r.err, file.Close())
	}
	return r, nil
}

// Begin starts the clock of a history that was created without a time, and writes its header. It has no
// effect if the history has started.
func (r *Recorder) Begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin()
}

// begin is called with the lock.
func (r *Recorder) begin() {
	if r.header == nil {
		return
	}
	r.start = time.Now()
	if r.header.Started.IsZero() {
		r.header.Started = r.start
	}
	if _, err := r.file.Write(append(appendHeader(nil, *r.header), '\n')); err != nil {
		r.err = r.failed(err)
	}
	r.header = nil
}

// OnEvent registers a function that is called with every event recorded from now on, in order of index
// and under the recorder's lock: it must be fast and must not call the Recorder.
func (r *Recorder) OnEvent(notify func(Event)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notify = notify
}

// Elapsed returns the time since the start of the history, on the clock of Event.Time; zero before.
func (r *Recorder) Elapsed() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.header != nil {
		return 0
	}
	return time.Since(r.start)
}

// Record assigns the next index and the current time to e, records it, and returns it. [Recorder.Err]
// returns an error of the disk; after one, nothing more is recorded.
func (r *Recorder) Record(e Event) Event {
	if e.Process < 0 { // Completion has done this for the errors of clients
		e = secrets.HideIn(e)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begin()
	e.Index, e.Time = r.count, max(r.last, time.Since(r.start))
	r.last = e.Time
	r.count++
	if r.closed && r.err == nil {
		r.err = fmt.Errorf("record to history %s: the recorder is closed", r.path)
	}
	if r.err != nil {
		return e
	}
	r.queued = append(e.AppendJSON(r.queued), '\n')
	if r.notify != nil {
		r.notify(e)
	}
	for r.written <= e.Index && r.err == nil {
		if r.writing {
			r.turn.Wait()
		} else {
			r.writeGroup()
		}
	}
	return e
}

// writeGroup writes the queue. It is called with the lock and returns with it, but writes without it.
func (r *Recorder) writeGroup() {
	group, upTo := r.queued, r.count
	r.queued, r.spare, r.writing = r.spare[:0], nil, true
	r.mu.Unlock()
	_, err := r.file.Write(group)
	r.mu.Lock()
	r.spare, r.writing = group, false
	if err != nil {
		r.err = r.failed(err)
	} else {
		r.written = upTo
	}
	r.turn.Broadcast()
}

func (r *Recorder) failed(err error) error {
	return fmt.Errorf("write history %s: %w; the recording ends here: free disk space, or move the run directories to "+
		"another disk; the history up to here can be checked",
		r.path, err)
}

// Err returns why the recording ended, or nil. It does not change once it is not nil.
func (r *Recorder) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Close waits for pending writes, syncs the file and closes it. It returns the error that ended the
// recording, if any. Closing again has no effect.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return r.err
	}
	r.closed = true
	r.begin()
	for r.writing || r.written < r.count && r.err == nil {
		r.turn.Wait()
	}
	if r.count > 0 { // a simulation records nothing here, and would wait for the disk after each test
		if err := r.file.Sync(); err != nil && r.err == nil {
			r.err = r.failed(err)
		}
	}
	if err := r.file.Close(); err != nil && r.err == nil {
		r.err = r.failed(err)
	}
	return r.err
}
