package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/raftnode/kv"
)

// A list and a queue are stored as text with a space after each element, because a node can append text. A set and a
// space have a key for each item, so that a read is a range. A counter is a number that compare-and-swap changes.

// Append adds an element to the end of a list.
func (c *Requester) Append(ctx context.Context, key string, element int64) (histories.Reply, error) {
	return c.change(ctx, kv.Command{Op: kv.Append, Key: key, Value: number(element) + " "})
}

// List returns the elements of a list in order.
func (c *Requester) List(ctx context.Context, key string) (histories.Reply, error) {
	result, err := c.do(ctx, get(key))
	if err != nil {
		return histories.Reply{}, err
	}
	elements, err := integers(result.Found)
	return histories.Reply{Value: elements, Revision: int64(result.Entry.ModRevision)}, err
}

func get(key string) kv.Command { return kv.Command{Op: kv.Get, Key: key} }

func integers(found kv.Found) (histories.Value, error) {
	elements := []int64{}
	for word := range strings.FieldsSeq(found.Entry.Value) {
		element, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return histories.Nil, fmt.Errorf("the value is not a list of numbers: %w", err)
		}
		elements = append(elements, element)
	}
	return histories.Ints(elements...), nil
}

// Enqueue adds an element to the end of a queue.
func (c *Requester) Enqueue(ctx context.Context, key string, element int64) (histories.Reply, error) {
	return c.Append(ctx, key, element)
}

// Queued returns the elements of a queue, oldest first.
func (c *Requester) Queued(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.List(ctx, key)
	return histories.Reply{Value: reply.Value}, err
}

// Dequeue removes the oldest element of a queue and returns it.
func (c *Requester) Dequeue(ctx context.Context, key string) (histories.Reply, error) {
	return c.update(ctx, key, func(seen kv.Found) (text string, result histories.Value, err error) {
		oldest, rest, _ := strings.Cut(seen.Entry.Value, " ")
		if oldest == "" {
			return "", histories.Nil, errUnchanged
		}
		element, err := strconv.ParseInt(oldest, 10, 64)
		return rest, histories.Int(element), err
	})
}

// AddTo adds to a counter and returns the sum.
func (c *Requester) AddTo(ctx context.Context, key string, delta int64) (histories.Reply, error) {
	return c.update(ctx, key, func(seen kv.Found) (text string, result histories.Value, err error) {
		value, err := integer(seen)
		before, _ := value.Int()
		return number(before + delta), histories.Int(before + delta), err
	})
}

// NextID returns the next number of a counter.
func (c *Requester) NextID(ctx context.Context) (histories.Reply, error) {
	return c.AddTo(ctx, "next-id", 1)
}

// Sum returns the sum of a counter.
func (c *Requester) Sum(ctx context.Context, key string) (histories.Reply, error) {
	reply, err := c.Get(ctx, key)
	if err == nil && reply.Value.IsNil() {
		reply.Value = histories.Int(0)
	}
	return reply, err
}

// errUnchanged means that there is nothing to write.
var errUnchanged = errors.New("unchanged")

// update reads a key and writes its new value by compare-and-swap. After a conflict it starts again, but
// it never repeats an indeterminate write.
func (c *Requester) update(ctx context.Context, key string, change func(seen kv.Found) (string,
	histories.Value, error)) (histories.Reply, error) {
	for {
		seen, err := c.do(ctx, get(key))
		if err != nil {
			return histories.Reply{}, histories.Definite(err) // nothing was written
		}
		text, result, err := change(seen.Found)
		if errors.Is(err, errUnchanged) {
			return histories.Reply{}, nil
		}
		if err != nil {
			return histories.Reply{}, histories.Definite(err)
		}
		expected := kv.Absent()
		if seen.Present {
			expected = kv.ModRevisionIs(seen.Entry.ModRevision)
		}
		written, err := c.change(ctx, kv.Command{Op: kv.CompareAndSwap, Key: key, Expected: expected, Value: text})
		switch {
		case err == nil:
			return histories.Reply{Value: result, Revision: written.Revision}, nil
		case !errors.As(err, new(*histories.Refusal)):
			return histories.Reply{}, err
		case ctx.Err() != nil:
			return histories.Reply{}, histories.Definite(fmt.Errorf("other clients kept changing the key: %w", ctx.Err()))
		}
	}
}

// itemKey returns the key of an item. Up to 9 these keys sort as numbers.
func itemKey(space string, item int64) string { return space + "/" + number(item) }

// bound returns the key at which the items from a number on begin.
func bound(space string, item int64) string {
	if item > 9 {
		return space + "/:" // sorts after all digits
	}
	return itemKey(space, item)
}

// AddElement adds an element to a set.
func (c *Requester) AddElement(ctx context.Context, key string, element int64) (histories.Reply, error) {
	_, err := c.change(ctx, kv.Command{Op: kv.Put, Key: itemKey(key, element)})
	return histories.Reply{}, err
}

// Elements returns the elements of a set.
func (c *Requester) Elements(ctx context.Context, key string) (histories.Reply, error) {
	items, err := c.entries(ctx, key, key+"/", key+"0") // 0 sorts after /
	elements := []int64{}
	for _, item := range items {
		element, wrong := strconv.ParseInt(item.Key, 10, 64)
		err = errors.Join(err, wrong)
		elements = append(elements, element)
	}
	return histories.Reply{Value: histories.Ints(elements...)}, err
}

// entries reads the keys of a space, and returns them without its name.
func (c *Requester) entries(ctx context.Context, space, from, to string) ([]kv.Entry, error) {
	result, err := c.do(ctx, kv.Command{Op: kv.Range, Key: from, End: to})
	if err == nil && result.More {
		err = fmt.Errorf("%s: more items than fit into one answer", space)
	}
	var items []kv.Entry
	for _, e := range result.Entries {
		e.Key = strings.TrimPrefix(e.Key, space+"/")
		items = append(items, e)
	}
	return items, err
}

// PutItem writes an item of a space.
func (c *Requester) PutItem(ctx context.Context, space string, item, value int64) (histories.Reply, error) {
	return c.Put(ctx, itemKey(space, item), value)
}

// DeleteItem deletes an item of a space. The reply has a revision only if the item existed.
func (c *Requester) DeleteItem(ctx context.Context, space string, item int64) (histories.Reply, error) {
	return c.remove(ctx, kv.Command{Op: kv.Delete, Key: itemKey(space, item)})
}

// DeleteItems deletes the items of a space from one up to, but not including, another.
func (c *Requester) DeleteItems(ctx context.Context, space string, from, to int64) (histories.Reply, error) {
	return c.remove(ctx, kv.Command{Op: kv.DeleteRange, Key: bound(space, from), End: bound(space, to)})
}

func (c *Requester) remove(ctx context.Context, command kv.Command) (histories.Reply, error) {
	result, err := c.do(ctx, command)
	if err != nil || result.Deleted == 0 {
		return histories.Reply{}, err
	}
	return histories.Reply{Revision: int64(result.Revision)}, nil
}

// Items returns the items of a space from one up to, but not including, another.
func (c *Requester) Items(ctx context.Context, space string, from, to int64) (histories.Reply, error) {
	entries, err := c.entries(ctx, space, bound(space, from), bound(space, to))
	items := []histories.Micro{}
	for _, e := range entries {
		value, wrong := integer(kv.Found{Entry: e, Present: true})
		err = errors.Join(err, wrong)
		items = append(items, histories.Micro{F: "r", Key: e.Key, Value: value, Revision: int64(e.ModRevision)})
	}
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Value: histories.Micros(items...)}, nil
}

// Watch waits for changes of a space after a revision.
func (c *Requester) Watch(ctx context.Context, space string, after int64) (histories.Reply, error) {
	changes, upTo, err := c.Transport.Changes(ctx, space+"/", space+"/:", after)
	if err != nil {
		return histories.Reply{}, err
	}
	micros := []histories.Micro{}
	for _, change := range changes {
		m := histories.Micro{F: "delete", Key: strings.TrimPrefix(change.Key, space+"/"), Revision: int64(change.Revision)}
		if !change.Deleted {
			m.F = "put"
			if m.Value, err = integer(kv.Found{Entry: kv.Entry{Value: change.Value}, Present: true}); err != nil {
				return histories.Reply{}, err
			}
		}
		micros = append(micros, m)
	}
	return histories.Reply{Value: histories.Micros(micros...), Revision: upTo}, nil
}
