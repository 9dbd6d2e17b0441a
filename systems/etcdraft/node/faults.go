package main

import (
	"context"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"
)

// faultyTypes are the types of messages that -message-fault can strike. MsgProp is missing, because the library would
// append a duplicate as a second command.
var faultyTypes = []string{
	"MsgApp", "MsgAppResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgSnap", "MsgVote", "MsgVoteResp", "MsgPreVote",
	"MsgPreVoteResp", "MsgReadIndex", "MsgReadIndexResp", "MsgTimeoutNow",
}

// stepWithFault is [peers.step] for a message that -message-fault may strike. The sender does not notice that, so it
// reports a lost snapshot as transferred, as it does if the receiver crashes before it has stored it.
func (p *peers) stepWithFault(ctx context.Context, m message) error {
	if !p.fault.IsOn() || !slices.Contains(faultyTypes, messageType(m).String()) {
		return p.step(ctx, m)
	}
	switch p.fault.FateOf(messageType(m).String()) {
	case store.Lose:
		return nil
	case store.Overtake:
		return p.stepLater(m)
	case store.Duplicate:
		if err := p.stepLater(m); err != nil {
			return err
		}
	}
	return p.step(ctx, m)
}

// stepLater passes a copy of a message to the library after a while. It needs a copy, because the library keeps and
// changes the entries of a message.
func (p *peers) stepLater(m message) error {
	data, err := encode(m)
	if err != nil {
		return err
	}
	late, err := decode(data)
	if err != nil {
		return err
	}
	time.AfterFunc(store.Lateness(), func() {
		_ = p.step(context.Background(), late) // It fails only if its context ends.
	})
	return nil
}
