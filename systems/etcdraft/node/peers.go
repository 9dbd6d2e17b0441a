package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"
)

const (
	maxQueued    = 4096    // messages to one member; the library tolerates the loss of further ones
	batchBytes   = 1 << 20 // a batch of this size is sent without waiting for more
	maxBodyBytes = 1 << 28 // limit for a received batch, which can include a large snapshot
	sendLimit    = time.Second
	// maxQueuedBytes also limits the messages to one member. While the library probes a follower, it sends a full append
	// for each response to a heartbeat, and a follower that was paused can answer thousands of heartbeats at once.
	maxQueuedBytes = 32 << 20
)

var dialer = &net.Dialer{Timeout: sendLimit / 2}

// peers sends messages to the other members, in order and in batches.
type peers struct {
	raft   *driver
	trace  *tracer
	id     uint64 // of this member
	others store.Links
	web    *http.Client
	fault  *store.MessageFault
	// hasStreams is true if all members use a [stream] instead of HTTP.
	hasStreams bool
	// queues has a queue for each member that was ever sent a message. Only send uses it.
	queues map[uint64]*sendQueue
}

// sendQueue holds the messages that wait to be sent to one member.
type sendQueue struct {
	messages chan outgoing
	bytes    atomic.Int64
}

type outgoing struct {
	data     []byte
	snapshot bool
}

func newPeers(n *node, others store.Links) *peers {
	return &peers{
		raft: n.raft, trace: n.trace, id: n.id, others: others, queues: make(map[uint64]*sendQueue),
		web:        &http.Client{Timeout: sendLimit, Transport: &http.Transport{DialContext: dialer.DialContext}},
		hasStreams: n.habits.streams, fault: &n.habits.messageFault,
	}
}

// send queues messages, and returns those for which there is no space. It encodes them first, since the library may
// later change what they point to.
func (p *peers) send(ctx context.Context, messages []message) (lost []message, err error) {
	for _, m := range messages {
		queue := p.queueOf(ctx, receiverOf(m))
		if queue.bytes.Load() >= maxQueuedBytes {
			lost = append(lost, m)
			continue
		}
		data, err := encode(m)
		if err != nil {
			return nil, err
		}
		select {
		case queue.messages <- outgoing{data, isSnapshot(m)}:
			queue.bytes.Add(int64(len(data)))
		default:
			lost = append(lost, m)
		}
	}
	return lost, nil
}

// queueOf returns the queue of a member. The first time it starts its sender. The queue of a member without an address
// accepts no message.
func (p *peers) queueOf(ctx context.Context, id uint64) *sendQueue {
	if queue, known := p.queues[id]; known {
		return queue
	}
	queue := new(sendQueue)
	if address, err := p.others.To(id); err == nil {
		queue.messages = make(chan outgoing, maxQueued)
		p.queues[id] = queue
		go p.sendTo(ctx, id, address, queue)
	}
	return queue
}

func (p *peers) sendTo(ctx context.Context, id uint64, address string, queue *sendQueue) {
	send := func(ctx context.Context, batch []byte) error { return p.post(ctx, "http://"+address+"/raft", batch) }
	if p.hasStreams {
		send = (&stream{address: address}).send
	}
	for {
		select {
		case first := <-queue.messages:
			batch, snapshot := nextBatch(first, queue)
			if err := send(ctx, batch); err != nil {
				p.raft.reportLoss(ctx, id, snapshot)
			} else if snapshot {
				p.raft.reportSnapshot(ctx, id)
			}
		case <-ctx.Done():
			return
		}
	}
}

// nextBatch joins a message and the ones queued behind it, each preceded by its length.
func nextBatch(next outgoing, queue *sendQueue) (batch []byte, snapshot bool) {
	for {
		queue.bytes.Add(-int64(len(next.data)))
		batch = appendWithLength(batch, next.data)
		snapshot = snapshot || next.snapshot
		if len(batch) >= batchBytes {
			return batch, snapshot
		}
		select {
		case next = <-queue.messages:
		default:
			return batch, snapshot
		}
	}
}

func appendWithLength(buffer, data []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(buffer, uint32(len(data))), data...)
}

// post sends a batch once.
func (p *peers) post(ctx context.Context, url string, batch []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(batch))
	if err != nil {
		return err
	}
	response, err := p.web.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // the body is empty
	if response.StatusCode != http.StatusNoContent {
		return errors.New(response.Status)
	}
	return nil
}

// listenForStreams receives the batches of the other members for as long as the process runs.
func (p *peers) listenForStreams(address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return serveStreams(listener, func(batch []byte) error { return p.receive(context.Background(), batch) })
}

// ServeHTTP receives a batch from another member.
func (p *peers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	data, err := io.ReadAll(io.LimitReader(r.Body, maxBodyBytes))
	if err == nil {
		err = p.receive(r.Context(), data)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (p *peers) receive(ctx context.Context, batch []byte) error {
	messages, err := splitBatch(batch)
	if err != nil {
		return err
	}
	for _, m := range messages {
		if receiverOf(m) != p.id {
			continue // for an earlier member on this node, whose vote and log are gone
		}
		if err := p.stepWithFault(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// step passes a message of another member to the library.
func (p *peers) step(ctx context.Context, m message) error {
	return p.raft.step(ctx, m, func() { p.trace.received(m) })
}

// splitBatch decodes the messages of a batch.
func splitBatch(batch []byte) (messages []message, err error) {
	for len(batch) > 0 {
		if len(batch) < 4 || uint64(len(batch)-4) < uint64(binary.LittleEndian.Uint32(batch)) {
			return nil, errors.New("the batch ends inside a message")
		}
		end := 4 + int(binary.LittleEndian.Uint32(batch))
		m, err := decode(batch[4:end])
		if err != nil {
			return nil, err
		}
		messages, batch = append(messages, m), batch[end:]
	}
	return messages, nil
}
