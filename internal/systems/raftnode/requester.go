package raftnode

// This file has the client of the reference node. It turns the operations of all workloads into commands of the
// node's state machine. A [Transport] delivers them.

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/raftnode/kv"
)

// Transport delivers requests to the nodes of a cluster.
type Transport interface {
	// Do executes a command under the client's session. stale lets the node answer a read from its own state. If the
	// state of the store rules the command out, the error is a [histories.Refusal].
	Do(ctx context.Context, command kv.Command, stale bool) (kv.Result, error)
	// Changes waits for changes of the keys in a range after a revision, and returns them with the revision up to which
	// they are complete. If they were compacted, the error is a [histories.Refusal] with the oldest known revision.
	Changes(ctx context.Context, from, to string, after int64) (changes []kv.Change, upTo int64, err error)
}

// Requester is the client of one process, and is not safe for concurrent use. Its session and sequence numbers make
// sure that a command is applied once, however many times it is sent.
type Requester struct {
	Transport Transport
	Session
}

// Session is what belongs to a process, whichever node it asks.
type Session struct {
	ID       string            // also the owner of the process's locks
	Sequence uint64            // of the latest command
	tokens   map[string]uint64 // fencing tokens, by lock
}

// retry calls try up to attempts times, for as long as the outcome is indeterminate.
//
// After an indeterminate attempt, a later failure proves nothing about the operation: "no leader" is the answer to the
// second request, and the first may still be applied. The exception is a refusal, because that is the result which the
// cluster has stored for this sequence number. Any later attempt returns the same result and changes nothing.
func retry[T any](ctx context.Context, attempts int, try func(attempt int) (T, error)) (none T, indeterminate error) {
	for attempt := 0; attempt < attempts && (attempt == 0 || ctx.Err() == nil); attempt++ {
		result, err := try(attempt)
		switch {
		case isAnswer(err):
			return result, err
		case histories.Outcome(err) != histories.Fail:
			indeterminate = errors.Join(indeterminate, err)
		case indeterminate == nil:
			return result, err
		}
	}
	return none, indeterminate
}

// isAnswer reports whether the outcome of a request is a result or a refusal, either of which ends a [retry].
func isAnswer(err error) bool { return err == nil || errors.As(err, new(*histories.Refusal)) }

// Mismatch returns the error of a compare-and-swap that found another value.
func Mismatch(found kv.Found) error {
	value, err := integer(found)
	return &histories.Refusal{Found: value, Said: err == nil, Revision: int64(found.Entry.ModRevision)}
}

func (c *Requester) do(ctx context.Context, command kv.Command) (kv.Result, error) {
	return c.Transport.Do(ctx, command, false)
}

// integer returns the value of a key, which a node stores as a string.
func integer(found kv.Found) (histories.Value, error) {
	if !found.Present {
		return histories.Nil, nil
	}
	value, err := payload.Decode(found.Entry.Value)
	if err != nil {
		return histories.Nil, fmt.Errorf("the value is not a number: %w", err)
	}
	return histories.Int(value), nil
}

func number(value int64) string { return strconv.FormatInt(value, 10) }

// Get reads a key.
func (c *Requester) Get(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, key, false)
}

// GetStale reads a key from the node's own state, which can be stale.
func (c *Requester) GetStale(ctx context.Context, key string) (histories.Reply, error) {
	return c.get(ctx, key, true)
}

func (c *Requester) get(ctx context.Context, key string, stale bool) (histories.Reply, error) {
	result, err := c.Transport.Do(ctx, get(key), stale)
	if err != nil {
		return histories.Reply{}, err
	}
	value, err := integer(result.Found)
	return histories.Reply{Value: value, Revision: int64(result.Entry.ModRevision)}, err
}

// change performs a command, and returns the revision that it made.
func (c *Requester) change(ctx context.Context, command kv.Command) (histories.Reply, error) {
	result, err := c.do(ctx, command)
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Revision: int64(result.Revision)}, nil
}

// Put writes a key.
func (c *Requester) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return c.change(ctx, kv.Command{Op: kv.Put, Key: key, Value: payload.Encode(ctx, value)})
}

// CanDelete returns true.
func (c *Requester) CanDelete() bool { return true }

// Delete deletes a key. The reply has a revision only if the key existed.
func (c *Requester) Delete(ctx context.Context, key string) (histories.Reply, error) {
	return c.remove(ctx, kv.Command{Op: kv.Delete, Key: key})
}

// CompareAndSwap replaces a key's value if it is the expected one.
func (c *Requester) CompareAndSwap(
	ctx context.Context, key string, expected, replacement int64,
) (histories.Reply, error) {
	return c.change(ctx, kv.Command{Op: kv.CompareAndSwap, Key: key,
		Expected: kv.ValueIs(payload.Encode(ctx, expected)), Value: payload.Encode(ctx, replacement)})
}

// walFiles matches the segments of the log of a node.
const walFiles = "*.wal"

// nodeLimits converts to systems.Limits, which this package may not import.
type nodeLimits struct {
	KeyBytes, ValueBytes, Operations, RangeItems, BatchBytes, Sessions int
}

// requestLimits returns the limits of the reference node. They repeat its constants, so that a change of one is
// noticed.
func requestLimits() nodeLimits {
	return nodeLimits{
		KeyBytes: 512, ValueBytes: 64 << 10, Operations: 128, RangeItems: 4096, BatchBytes: 4 << 20, Sessions: 1 << 17,
	}
}

// Rewind makes the next command a retry of the latest one.
func (s *Session) Rewind() { s.Sequence-- }
