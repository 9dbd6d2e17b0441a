package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// Lists and queues are stored as text with spaces between the elements, counters as numbers. A set has one
// key for each element, so that a read is a range.

// Append adds an element to the end of a list.
func (c *client) Append(ctx context.Context, key string, element int64) (histories.Reply, error) {
	return c.updateOne(ctx, key, func(old string) (string, histories.Value, error) {
		return appended(old, element), histories.Nil, nil
	})
}

func appended(list string, element int64) string {
	return strings.TrimPrefix(list+" "+strconv.FormatInt(element, 10), " ")
}

// List returns the elements of a list in order.
func (c *client) List(ctx context.Context, key string) (histories.Reply, error) {
	var got rangeAnswer
	if err := c.call(ctx, "/v3/kv/range", rangeRequest{Key: []byte(key)}, &got); err != nil {
		return histories.Reply{}, err
	}
	if len(got.KVs) == 0 {
		return histories.Reply{Value: histories.Ints()}, nil
	}
	elements, err := integers(string(got.KVs[0].Value))
	if err != nil {
		return histories.Reply{}, fmt.Errorf("list %s: %w", key, err)
	}
	return histories.Reply{Value: histories.Ints(elements...), Revision: got.KVs[0].ModRevision}, nil
}

func integers(text string) ([]int64, error) {
	elements := []int64{}
	for word := range strings.FieldsSeq(text) {
		element, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the value is not a list of numbers: %w", err)
		}
		elements = append(elements, element)
	}
	return elements, nil
}

// Enqueue adds an element to the end of a queue.
func (c *client) Enqueue(ctx context.Context, key string, element int64) (histories.Reply, error) {
	return c.Append(ctx, key, element)
}

// Queued returns the elements of a queue, oldest first.
func (c *client) Queued(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.List(ctx, key)
	return histories.Reply{Value: reply.Value}, err
}

// Dequeue removes the oldest element of a queue and returns it.
func (c *client) Dequeue(ctx context.Context, key string) (histories.Reply, error) {
	return c.updateOne(ctx, key, func(old string) (string, histories.Value, error) {
		if old == "" {
			return "", histories.Nil, errNoChange
		}
		oldest, rest, _ := strings.Cut(old, " ")
		element, err := strconv.ParseInt(oldest, 10, 64)
		if err != nil {
			return "", histories.Nil, fmt.Errorf("dequeue %s: the value is not a list of numbers: %w", key, err)
		}
		return rest, histories.Int(element), nil
	})
}

// AddTo adds to a counter and returns the sum.
func (c *client) AddTo(ctx context.Context, key string, delta int64) (histories.Reply, error) {
	return c.updateOne(ctx, key, func(old string) (string, histories.Value, error) {
		sum := delta
		if old != "" {
			before, err := strconv.ParseInt(old, 10, 64)
			if err != nil {
				return "", histories.Nil, fmt.Errorf("add to %s: the value is not a number: %w", key, err)
			}
			sum += before
		}
		return strconv.FormatInt(sum, 10), histories.Int(sum), nil
	})
}

// Sum returns the sum of a counter.
func (c *client) Sum(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.Get(ctx, key)
	if err == nil && reply.Value.IsNil() {
		reply.Value = histories.Int(0)
	}
	return reply, err
}

// errNoChange is returned by the function given to updateOne if there is nothing to write.
var errNoChange = errors.New("nothing to change")

// updateOne is update for one key, with a result to return after the write.
func (c *client) updateOne(
	ctx context.Context, key string, change func(old string) (text string, result histories.Value, err error),
) (histories.Reply, error) {
	var result histories.Value
	revision, err := c.update(ctx, []string{key}, func(old map[string]string) (map[string]string, error) {
		text, newResult, err := change(old[key])
		result = newResult
		if errors.Is(err, errNoChange) {
			return nil, nil
		}
		return map[string]string{key: text}, err
	})
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Value: result, Revision: revision}, nil
}

// AddElement adds an element to a set.
func (c *client) AddElement(ctx context.Context, key string, element int64) (histories.Reply, error) {
	_, err := c.Put(ctx, itemKey(key, element), element)
	return histories.Reply{}, err
}

// Elements returns the elements of a set.
func (c *client) Elements(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.Items(ctx, key, 0, everyItem)
	if err != nil {
		return histories.Reply{}, err
	}
	elements := []int64{}
	items, _ := reply.Value.Micros()
	for _, item := range items {
		element, _ := item.Value.Int()
		elements = append(elements, element)
	}
	return histories.Reply{Value: histories.Ints(elements...)}, nil
}
