package main

import (
	"slices"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestABatchSplitsIntoItsMessages(t *testing.T) {
	queue := &sendQueue{messages: make(chan outgoing, 3)}
	for to := range uint64(3) {
		data, err := encode(&raftpb.Message{Type: raftpb.MsgApp.Enum(), To: new(to + 1)})
		if err != nil {
			t.Fatal(err)
		}
		queue.messages <- outgoing{data, to == 1}
	}
	batch, snapshot := nextBatch(<-queue.messages, queue)
	messages, err := splitBatch(batch)
	if err != nil || len(messages) != 3 || receiverOf(messages[2]) != 3 || !snapshot {
		t.Errorf("%v, snapshot %v: %v", messages, snapshot, err)
	}
	if _, err := splitBatch(batch[:len(batch)-1]); err == nil {
		t.Error("a truncated batch is accepted")
	}
}

func TestAQueueLosesMessagesOnlyWhileItHoldsTooManyBytes(t *testing.T) {
	queue := &sendQueue{messages: make(chan outgoing, maxQueued)}
	p := &peers{queues: map[uint64]*sendQueue{2: queue}}
	large := &raftpb.Message{To: new(uint64(2)), Entries: []entry{{Data: make([]byte, maxQueuedBytes/4)}}}
	six := slices.Repeat([]message{large}, 6)
	if lost, err := p.send(t.Context(), six); len(lost) != 2 || err != nil {
		t.Errorf("an empty queue lost %d messages, want 2: %v", len(lost), err)
	}
	nextBatch(<-queue.messages, queue)
	if lost, err := p.send(t.Context(), six); len(lost) != 5 || err != nil {
		t.Errorf("after one message was sent, the queue lost %d, want 5: %v", len(lost), err)
	}
}
