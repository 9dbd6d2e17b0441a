package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// stream is a watch that stays open between operations, as in an application. If each operation began a new one, a node
// that repeats or omits a change in the middle of a stream would go undetected.
type stream struct {
	prefix   string
	start    int64 // the revision after which it began
	revision int64 // up to which its changes have been returned
	// updates is closed at the end of the answer. While it is full, the node sees a slow client, which it must tolerate.
	updates chan update
	failure error // has followed the changes that were returned last
	cancel  context.CancelFunc
}

const maxUpdates = 16

// watch returns the next changes of the keys with a prefix after a revision, or none when ctx is about to end. It
// begins a new stream unless the last operation has ended at that revision.
func (c *client) watch(ctx context.Context, prefix string, after int64) (histories.Reply, error) {
	silence := time.NewTimer(watchTime(ctx))
	defer silence.Stop()
	reused := c.stream != nil && c.stream.prefix == prefix && c.stream.revision == after
	if !reused {
		c.beginStream(prefix, after)
	}
	u, open := c.stream.next(silence.C)
	if !open && reused { // a node that answers with one message at a time must be asked again
		c.beginStream(prefix, after)
		u, open = c.stream.next(silence.C)
	}
	if u.err != nil || !open {
		c.endStream()
	}
	if u.err != nil {
		return histories.Reply{}, u.err
	}
	return histories.Reply{Value: histories.Micros(u.changes...), Revision: u.revision}, nil
}

// watchTime returns how long a watch may wait for a change. Silence is no error, so it must return before ctx ends.
func watchTime(ctx context.Context) time.Duration {
	end, limited := ctx.Deadline()
	if !limited {
		return time.Minute
	}
	return time.Until(end) * 9 / 10
}

// next waits for an update until a timer fires. open is false if the answer has ended without one.
func (s *stream) next(silence <-chan time.Time) (u update, open bool) {
	if s.failure != nil {
		return update{err: s.failure}, true
	}
	select {
	case <-silence:
		return update{revision: s.revision}, true
	case u, open = <-s.updates:
	}
	if !open {
		return update{revision: s.revision}, false
	}
	// A node that sends each change by itself would outrun the operations, so those that have arrived are returned
	// together. A revision after the last change ends that, because the checker compares later changes with it.
	for range len(s.updates) {
		if u.err != nil || u.revision != lastRevision(u.changes) {
			break
		}
		more := <-s.updates
		if more.err != nil {
			s.failure = more.err
			break
		}
		u.changes = append(u.changes, more.changes...)
		u.revision = more.revision
	}
	if len(u.changes) == 0 && s.revision == s.start {
		u.revision = max(u.revision, s.start) // the node has not reached the start yet
	}
	s.revision = u.revision
	return u, true
}

// beginStream replaces the client's stream.
func (c *client) beginStream(prefix string, after int64) {
	c.endStream()
	ctx, cancel := context.WithCancel(context.Background())
	s := &stream{prefix: prefix, start: after, revision: after, updates: make(chan update, maxUpdates), cancel: cancel}
	c.stream = s
	go func() {
		defer close(s.updates)
		if err := c.readStream(ctx, watchOf(prefix, after), s.updates); err != nil {
			s.updates <- update{err: err}
		}
	}()
}

// endStream closes the connection of the client's stream, if it has one, and waits for its goroutine.
func (c *client) endStream() {
	if c.stream == nil {
		return
	}
	c.stream.cancel()
	for range c.stream.updates { // which nobody wants any more
	}
	c.stream = nil
}

// readStream sends the request of a watch, and passes on its updates until the answer or ctx ends.
func (c *client) readStream(ctx context.Context, view watchView, updates chan<- update) error {
	o, err := c.completed(view.operation)
	if err != nil {
		return histories.InHarness(err)
	}
	view.operation = o
	var response *http.Response
	var unary httpAnswer
	r := &c.spec.Client.Watch.Request
	err = c.afterSteps(ctx, r, view, o, func(request *http.Request, all operation) (err error) {
		o = all
		if r.grpc != nil {
			response, unary, err = c.roundTrip(r, request)
		} else {
			response, err = c.openStream(request)
		}
		return err
	})
	if err != nil {
		return err
	}
	if r.grpc != nil {
		return c.interpret(response, message{data: unary.data, fields: unary.decoded}, o).passTo(updates)
	}
	defer func() { _ = response.Body.Close() }() // nothing is lost with a connection
	next := messagesOf(response)
	for {
		m, err := next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("watch %s: %w", o.Key, err)
		}
		if err := c.interpret(response, m, o).passTo(updates); err != nil {
			return err
		}
	}
}

// passTo sends an update unless it says nothing, or returns its error.
func (u update) passTo(updates chan<- update) error {
	if u.err == nil && (len(u.changes) > 0 || u.revision != 0) {
		updates <- u
	}
	return u.err
}
