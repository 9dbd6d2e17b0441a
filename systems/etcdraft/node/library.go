package main

import (
	"context"
	"errors"
	"reflect"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// library is the part of [raft.RawNode] that the node uses.
type library interface {
	Tick()
	Step(message) error
	Propose([]byte) error
	ProposeConfChange(raftpb.ConfChangeI) error
	ApplyConfChange(raftpb.ConfChangeI) *raftpb.ConfState
	ReadIndex([]byte)
	TransferLeader(uint64)
	ReportUnreachable(uint64)
	ReportSnapshot(uint64, raft.SnapshotStatus)

	HasReady() bool
	Ready() raft.Ready
	Advance(raft.Ready)

	BasicStatus() raft.BasicStatus
	WithProgress(func(uint64, raft.ProgressType, tracker.Progress))
}

func startRawNode(settings *raft.Config, members []raft.Peer) (library, error) {
	raw, err := raft.NewRawNode(settings)
	if err != nil || len(members) == 0 {
		return raw, err
	}
	return raw, raw.Bootstrap(members)
}

// channelNode drives the library through [raft.Node], as etcd does. That has a goroutine of its own, which prepares a
// Ready after every call and discards it if another call comes first.
//
// The trace must know whether a Ready is pending, which the interface does not tell. So each call waits until that
// goroutine has executed it, and the state is then read from the RawNode inside. Nothing is changed through that.
type channelNode struct {
	node  raft.Node
	inner *raft.RawNode
	ticks reflect.Value // the channel of the ticks that wait
}

func startNode(settings *raft.Config, members []raft.Peer) (library, error) {
	c := new(channelNode)
	if len(members) > 0 {
		c.node = raft.StartNode(settings, members)
	} else {
		c.node = raft.RestartNode(settings)
	}
	fields := reflect.Indirect(reflect.ValueOf(c.node))
	inner := fields.FieldByName("rn")
	c.ticks = fields.FieldByName("tickc")
	if !inner.IsValid() || inner.Type() != reflect.TypeOf(c.inner) || c.ticks.Kind() != reflect.Chan {
		return nil, errors.New("-raft-node: this version of raft.Node lacks the fields rn and tickc")
	}
	c.inner = (*raft.RawNode)(inner.UnsafePointer())
	return c, nil
}

// await returns when the library has executed all calls that it has received.
func (c *channelNode) await() { c.node.Status() }

func (c *channelNode) Tick() {
	c.node.Tick()
	for c.ticks.Len() > 0 {
		c.await()
	}
	c.await()
}

func (c *channelNode) Step(m message) error {
	if messageType(m) == raftpb.MsgProp {
		return c.propose(func(ctx context.Context) error { return c.node.Step(ctx, m) })
	}
	defer c.await()
	return c.node.Step(context.Background(), m)
}

func (c *channelNode) Propose(data []byte) error {
	return c.propose(func(ctx context.Context) error { return c.node.Propose(ctx, data) })
}

func (c *channelNode) ProposeConfChange(change raftpb.ConfChangeI) error {
	return c.propose(func(ctx context.Context) error { return c.node.ProposeConfChange(ctx, change) })
}

// propose limits the time of a proposal, because a Node blocks it without a leader and after its own removal.
func (c *channelNode) propose(submit func(context.Context) error) error {
	if c.inner.BasicStatus().Lead == raft.None {
		return raft.ErrProposalDropped
	}
	ctx, cancel := context.WithTimeout(context.Background(), tick)
	defer cancel()
	defer c.await()
	return submit(ctx)
}

func (c *channelNode) ApplyConfChange(change raftpb.ConfChangeI) *raftpb.ConfState {
	return c.node.ApplyConfChange(change)
}

func (c *channelNode) ReadIndex(request []byte) {
	_ = c.node.ReadIndex(context.Background(), request) // it fails only after Stop
	c.await()
}

func (c *channelNode) TransferLeader(to uint64) {
	c.node.TransferLeadership(context.Background(), c.inner.BasicStatus().Lead, to)
	c.await()
}

func (c *channelNode) ReportUnreachable(id uint64) {
	c.node.ReportUnreachable(id)
	c.await()
}

func (c *channelNode) ReportSnapshot(id uint64, status raft.SnapshotStatus) {
	c.node.ReportSnapshot(id, status)
	c.await()
}

func (c *channelNode) HasReady() bool { return c.inner.HasReady() }

func (c *channelNode) Ready() raft.Ready {
	defer c.await()
	return <-c.node.Ready()
}

func (c *channelNode) Advance(raft.Ready) {
	c.node.Advance()
	c.await()
}

func (c *channelNode) BasicStatus() raft.BasicStatus { return c.inner.BasicStatus() }

func (c *channelNode) WithProgress(visit func(uint64, raft.ProgressType, tracker.Progress)) {
	c.inner.WithProgress(visit)
}
