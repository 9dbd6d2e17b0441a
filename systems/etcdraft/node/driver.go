package main

import (
	"context"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// maxBatch is the number of calls whose effects can be in one Ready.
const maxBatch = 256

// driver gives the library's state machine to one goroutine, which executes the calls of the others.
type driver struct {
	raw   library
	calls chan call
}

// call is executed by the goroutine that drives the library.
type call struct {
	do func(library) error
	// alone reports whether the call may change the role, or replace entries, in a node of that term. Its effects are
	// then in a Ready of their own: so the trace says in which role and term a node committed an entry.
	alone    func(term uint64) bool
	restores bool       // it steps a snapshot
	done     chan error // receives the result of do
}

// newDriver starts the library. The members are those of a new cluster, or none.
func newDriver(settings *raft.Config, members []raft.Peer, usesNode bool) (*driver, error) {
	start := startRawNode
	if usesNode {
		start = startNode
	}
	raw, err := start(settings, members)
	return &driver{raw: raw, calls: make(chan call, maxBatch)}, err
}

// interleave executes the calls that have arrived during a write, until one of them has an effect. With more, the trace
// could not tell the order of their effects.
func (d *driver) interleave() {
	for len(d.calls) > 0 && !d.raw.HasReady() {
		c := <-d.calls
		c.done <- c.do(d.raw)
	}
}

func (d *driver) call(ctx context.Context, do func(library) error, alone func(term uint64) bool) error {
	return d.submit(ctx, call{do: do, alone: alone})
}

// submit waits until a call is executed.
func (d *driver) submit(ctx context.Context, c call) error {
	c.done = make(chan error, 1)
	select {
	case d.calls <- c:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func never(uint64) bool { return false }

// step executes a message of another member, after before. The library may drop the message.
func (d *driver) step(ctx context.Context, m message, before func()) error {
	return d.submit(ctx, call{
		do: func(raw library) error { before(); _ = raw.Step(m); return nil },
		alone: func(term uint64) bool {
			return messageTerm(m) > term || isSnapshot(m) || messageType(m) == raftpb.MsgTimeoutNow
		},
		restores: isSnapshot(m),
	})
}

func (d *driver) propose(ctx context.Context, data []byte) error {
	return d.call(ctx, func(raw library) error { return raw.Propose(data) }, never)
}

func (d *driver) proposeChange(ctx context.Context, change raftpb.ConfChangeI) error {
	return d.call(ctx, func(raw library) error { return raw.ProposeConfChange(change) }, never)
}

// reportLoss reports to the library that messages to a member may be lost.
func (d *driver) reportLoss(ctx context.Context, to uint64, snapshot bool) {
	_ = d.call(ctx, func(raw library) error { lose(raw, to, snapshot); return nil }, never) // fails at the end only
}

// lose is like reportLoss for the goroutine that drives the library.
func (d *driver) lose(messages []message) {
	for _, m := range messages {
		lose(d.raw, receiverOf(m), isSnapshot(m))
	}
}

func lose(raw library, to uint64, snapshot bool) {
	raw.ReportUnreachable(to)
	if snapshot {
		raw.ReportSnapshot(to, raft.SnapshotFailure)
	}
}

// reportSnapshot reports to the library that a member received a snapshot.
func (d *driver) reportSnapshot(ctx context.Context, to uint64) {
	_ = d.call(ctx, func(raw library) error { raw.ReportSnapshot(to, raft.SnapshotFinish); return nil }, never)
}
