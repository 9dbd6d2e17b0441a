package main

import (
	"context"
	"fmt"

	"go.etcd.io/raft/v3"
)

// With AsyncStorageWrites, the library asks for writes and for the application of entries by local messages, and
// continues meanwhile. Its documentation demands that the messages for one target are processed in order, that a write
// is durable before its responses are delivered, and nothing else: all other messages leave at once.
//
// Only the disk is used by another goroutine here. Entries are applied at once, or after a stall of the state machine
// (habits.go), but always before the library gets a later snapshot.

// maxResponses is the number of responses that may wait for the next write. With more, the node waits for its disk.
const maxResponses = 4096

// write is the sum of consecutive messages for the library's append thread. It becomes one record of the log.
type write struct {
	recovered
	responses []message
	mustSync  bool     // false: it has only a commit index, which can wait for the next write
	last      position // of the log with this write
}

// writes are those that are not durable yet.
type writes struct {
	running *write // nil: the disk is idle
	next    write
	done    chan error // receives the result of the running write
}

// dispatch passes the messages of a Ready to their targets. It returns those that could not be sent.
func (n *node) dispatch(ctx context.Context, ready raft.Ready) (lost []message, err error) {
	var outgoing []message
	for _, m := range ready.Messages {
		switch receiverOf(m) {
		case raft.LocalAppendThread:
			next := &n.writes.next
			next.add(m)
			next.responses = append(next.responses, m.Responses...)
			next.mustSync = next.mustSync || ready.MustSync || len(m.Responses) > 0
		case raft.LocalApplyThread:
			if n.holdBack(m) {
				continue
			}
			if err := n.applyAll(m.Entries); err != nil {
				return nil, err
			}
			outgoing = append(outgoing, m.Responses...)
		default:
			outgoing = append(outgoing, m)
		}
	}
	n.startWrite()
	return n.deliver(ctx, outgoing)
}

// startWrite starts the next write if the disk is idle. The write has everything up to the last Ready.
func (n *node) startWrite() {
	if n.writes.running != nil || !n.writes.next.mustSync {
		return
	}
	w := n.writes.next
	w.state = n.state // even if it did not change, as in a synchronous write
	w.last = n.trace.end()
	n.writes.running, n.writes.next = &w, write{}
	go func() { n.writes.done <- n.persist(w.state, w.entries, w.snapshot) }()
}

// finishWrite takes the result of the running write, and delivers its responses.
func (n *node) finishWrite(ctx context.Context, result error) error {
	if result != nil {
		return fmt.Errorf("write the log: %w", result)
	}
	w := n.writes.running
	n.writes.running = nil
	n.trace.persisted(valuesOf(w.state), w.last)
	if err := n.publish(w.snapshot, w.entries); err != nil {
		return err
	}
	n.serveReads(nil) // a snapshot can have their entries
	n.startWrite()
	lost, err := n.deliver(ctx, w.responses)
	n.raft.lose(lost)
	return err
}

// awaitWrites returns when the disk is idle, and has all that the library knows except for its commit index.
func (n *node) awaitWrites(ctx context.Context) error {
	for n.writes.running != nil {
		if err := n.finishWrite(ctx, <-n.writes.done); err != nil {
			return err
		}
		if err := n.handleReady(ctx); err != nil {
			return err
		}
	}
	return nil
}
