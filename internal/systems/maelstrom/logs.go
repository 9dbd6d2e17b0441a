package maelstrom

import (
	"context"
	"errors"
	"fmt"
)

// kafkaWorkload is the workload on append-only logs.
const kafkaWorkload = "kafka"

// Send appends a message to the log of a key, and returns its offset.
func (c *client) Send(ctx context.Context, key string, message int64) (int64, error) {
	a, err := c.ask(ctx, "send", map[string]any{"key": key, "msg": message})
	if err != nil {
		return 0, err
	}
	if a.Offset == nil {
		return 0, errors.New("send: the answer has no offset")
	}
	return *a.Offset, nil
}

// Poll returns the next messages of each key, from an offset on, as pairs of an offset and a message.
func (c *client) Poll(ctx context.Context, from map[string]int64) (map[string][][2]int64, error) {
	a, err := c.ask(ctx, "poll", map[string]any{"offsets": from})
	if err != nil {
		return nil, err
	}
	for key := range a.Polled {
		if _, asked := from[key]; !asked {
			return nil, fmt.Errorf("poll: the answer has messages of the key %q, which was not asked for", key)
		}
	}
	return a.Polled, nil
}

// CommitOffsets records that the messages up to these offsets are processed.
func (c *client) CommitOffsets(ctx context.Context, offsets map[string]int64) error {
	_, err := c.ask(ctx, "commit_offsets", map[string]any{"offsets": offsets})
	return err
}

// CommittedOffsets returns the recorded offsets of the keys that have one.
func (c *client) CommittedOffsets(ctx context.Context, keys []string) (map[string]int64, error) {
	a, err := c.ask(ctx, "list_committed_offsets", map[string]any{"keys": keys})
	if err != nil {
		return nil, err
	}
	offsets := make(map[string]int64)
	for key, offset := range a.Offsets {
		if offset != nil {
			offsets[key] = *offset
		}
	}
	return offsets, nil
}

// tryLogs sends each request of the workload, on a key that no workload uses.
func (c *client) tryLogs(ctx context.Context, key string, message int64) error {
	offset, err := c.Send(ctx, key, message)
	if err != nil {
		return err
	}
	if _, err := c.Poll(ctx, map[string]int64{key: offset}); err != nil {
		return err
	}
	if err := c.CommitOffsets(ctx, map[string]int64{key: offset}); err != nil {
		return err
	}
	_, err = c.CommittedOffsets(ctx, []string{key})
	return err
}
