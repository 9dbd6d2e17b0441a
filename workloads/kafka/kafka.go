// Package kafka has Maelstrom's workload kafka: clients send messages to append-only logs, poll them in order, and
// commit how far they have come. Package internal/checkers/kafka defines the operations and what must hold.
package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/kafka"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// Commit records the offsets up to which a client has processed the messages. Assign returns them.
const Commit = "commit"

const finalPause = time.Second

// Logs is the interface of the clients.
type Logs interface {
	// Send appends a message to the log of a key, and returns its offset.
	Send(ctx context.Context, key string, message int64) (offset int64, err error)
	// Poll returns some of the next messages of each key, from an offset on: pairs of an offset and a message.
	Poll(ctx context.Context, from map[string]int64) (map[string][][2]int64, error)
	// CommitOffsets records that the messages up to these offsets are processed.
	CommitOffsets(ctx context.Context, offsets map[string]int64) error
	// CommittedOffsets returns the recorded offsets of the keys that have one.
	CommittedOffsets(ctx context.Context, keys []string) (map[string]int64, error)
}

// Workload is the workload "kafka".
type Workload struct {
	limits rolling.Limits
	pause  time.Duration // after a final poll that misses messages

	mu            sync.Mutex
	acked, polled map[string]int64 // the offset behind the highest one of each key, by any client
}

var _ workloads.Workload = (*Workload)(nil)

// New returns the workload, by default with 5 keys and 120 messages to each.
func New(limits rolling.Limits) (*Workload, error) {
	w := &Workload{pause: finalPause, acked: make(map[string]int64), polled: make(map[string]int64)}
	w.limits = limits.Or(rolling.Limits{Keys: 5, Ops: 120, Unknown: 20})
	return w, w.limits.Validate(w.Name())
}

// Name is "kafka".
func (*Workload) Name() string { return "kafka" }

// Fits checks that a client implements [Logs].
func (w *Workload) Fits(client any) error {
	if _, ok := client.(Logs); !ok {
		return errors.New("the kafka workload needs append-only logs, which the system's client does not support")
	}
	return nil
}

// Checkers returns the checker of the logs.
func (w *Workload) Checkers(limits checkers.Limits) []checkers.Checker {
	return []checkers.Checker{kafka.Checker{Limits: limits}}
}

// Perform performs one operation once. A final poll takes as many requests as the node needs for all messages.
func (w *Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	logs, fits := client.(Logs)
	micros, ok := op.Value.Micros()
	if !fits || !ok || len(micros) == 0 {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s %s by a %T: not an operation of the kafka workload",
			op.F, op.Value, client))
	}
	offsets := make(map[string]int64)
	for _, m := range micros {
		offsets[m.Key], _ = m.Value.Int()
	}
	var err error
	switch op.F {
	case kafka.Send:
		key, message := micros[0].Key, offsets[micros[0].Key]
		var offset int64
		offset, err = logs.Send(ctx, key, message)
		micros = []histories.Micro{{F: kafka.Send, Key: key, Value: histories.Ints(offset, message)}}
	case kafka.Poll:
		if op.Final {
			micros, err = w.pollAll(ctx, logs, micros)
		} else {
			micros, err = poll(ctx, logs, offsets)
		}
	case Commit:
		err = logs.CommitOffsets(ctx, offsets)
	case kafka.Assign:
		micros, err = assign(ctx, logs, micros)
	default:
		err = histories.InHarness(fmt.Errorf("%s: not an operation of the kafka workload", op.F))
	}
	return histories.Reply{Value: histories.Micros(micros...)}, err
}

// assign fills in the committed offsets of the keys.
func assign(ctx context.Context, logs Logs, keys []histories.Micro) ([]histories.Micro, error) {
	keys = slices.Clone(keys)
	names := make([]string, len(keys))
	for i, m := range keys {
		names[i] = m.Key
	}
	committed, err := logs.CommittedOffsets(ctx, names)
	for i, m := range keys {
		if offset, any := committed[m.Key]; any {
			keys[i].Value = histories.Int(offset)
		}
	}
	return keys, err
}

// poll polls once, and moves the offsets behind the messages that it returns.
func poll(ctx context.Context, logs Logs, offsets map[string]int64) ([]histories.Micro, error) {
	messages, err := logs.Poll(ctx, offsets)
	var found []histories.Micro
	for _, key := range slices.Sorted(maps.Keys(messages)) {
		for _, m := range messages[key] {
			found = append(found, histories.Micro{F: kafka.Poll, Key: key, Value: histories.Ints(m[:]...)})
			offsets[key] = max(offsets[key], m[0]+1)
		}
	}
	return found, err
}

// pollAll polls until nothing new arrives, which it reports for each key as a poll of nothing. A key without an offset
// is polled from where any client has come. If messages are missing, they get time to arrive.
func (w *Workload) pollAll(ctx context.Context, logs Logs, keys []histories.Micro) ([]histories.Micro, error) {
	left := func() time.Duration { return time.Hour }
	if deadline, limited := ctx.Deadline(); limited {
		left = func() time.Duration { return time.Until(deadline) }
	}
	enough := left() / 2
	offsets := make(map[string]int64)
	w.mu.Lock()
	for _, m := range keys {
		from, given := m.Value.Int()
		if !given {
			from = w.polled[m.Key]
		}
		offsets[m.Key] = from
	}
	w.mu.Unlock()
	var all []histories.Micro
	for left() >= enough {
		found, err := poll(ctx, logs, offsets)
		if err != nil {
			return nil, err
		}
		w.reached(w.polled, found)
		all = append(all, found...)
		if len(found) > 0 {
			continue
		}
		for _, m := range keys {
			all = append(all, histories.Micro{F: kafka.Poll, Key: m.Key})
		}
		if len(w.behind()) > 0 {
			time.Sleep(min(w.pause, left()/2))
		}
		break
	}
	return all, nil
}

// reached updates the offsets behind the highest ones.
func (w *Workload) reached(offsets map[string]int64, messages []histories.Micro) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range messages {
		if pair, ok := m.Value.Ints(); ok && len(pair) == 2 {
			offsets[m.Key] = max(offsets[m.Key], pair[0]+1)
		}
	}
}

// behind returns the keys with acknowledged messages above all polled ones.
func (w *Workload) behind() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var keys []string
	for key, offset := range w.acked {
		if offset > w.polled[key] {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
