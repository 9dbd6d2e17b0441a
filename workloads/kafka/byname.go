package kafka

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/kafka"
	"github.com/capsize-raft/capsize/workloads"
)

// ClientOf returns [Logs], so that a final poll is repeated until the end of each log.
func (w *Workload) ClientOf(client workloads.ByName) any { return namedLogs{client, w.Name()} }

// namedLogs sends each request in the form that the history has for an operation with a single request.
type namedLogs struct {
	client   workloads.ByName
	workload string
}

func (n namedLogs) perform(ctx context.Context, f string, micros []histories.Micro) ([]histories.Micro, error) {
	reply, err := n.client.PerformByName(ctx, n.workload, f, "", histories.Micros(micros...))
	results, _ := reply.Value.Micros()
	return results, err
}

// Send implements [Logs].
func (n namedLogs) Send(ctx context.Context, key string, message int64) (int64, error) {
	results, err := n.perform(ctx, kafka.Send, microsOf(kafka.Send, map[string]int64{key: message}))
	if err != nil {
		return 0, err
	}
	messages, err := messagesOf(results)
	if err != nil || len(messages[key]) != 1 {
		return 0, fmt.Errorf(`send returned %s: want [["send",%q,[OFFSET,%d]]]`, histories.Micros(results...), key, message)
	}
	return messages[key][0][0], nil
}

// Poll implements [Logs].
func (n namedLogs) Poll(ctx context.Context, from map[string]int64) (map[string][][2]int64, error) {
	results, err := n.perform(ctx, kafka.Poll, microsOf(kafka.Poll, from))
	if err != nil {
		return nil, err
	}
	return messagesOf(results)
}

// CommitOffsets implements [Logs].
func (n namedLogs) CommitOffsets(ctx context.Context, offsets map[string]int64) error {
	_, err := n.perform(ctx, Commit, microsOf(Commit, offsets))
	return err
}

// CommittedOffsets implements [Logs].
func (n namedLogs) CommittedOffsets(ctx context.Context, keys []string) (map[string]int64, error) {
	micros := make([]histories.Micro, len(keys))
	for i, key := range keys {
		micros[i] = histories.Micro{F: kafka.Assign, Key: key}
	}
	results, err := n.perform(ctx, kafka.Assign, micros)
	committed := make(map[string]int64)
	for _, m := range results {
		if offset, has := m.Value.Int(); has {
			committed[m.Key] = offset
		}
	}
	return committed, err
}

// messagesOf returns the pairs of an offset and a message by key. A result without a value is the end of a log.
func messagesOf(results []histories.Micro) (map[string][][2]int64, error) {
	messages := make(map[string][][2]int64)
	for _, m := range results {
		pair, _ := m.Value.Ints()
		if len(pair) == 2 {
			messages[m.Key] = append(messages[m.Key], [2]int64(pair))
		} else if !m.Value.IsNil() {
			return nil, fmt.Errorf("%s returned %s for the key %s: want [OFFSET,MESSAGE]", m.F, m.Value, m.Key)
		}
	}
	return messages, nil
}
