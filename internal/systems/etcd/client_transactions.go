package etcd

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// GetAll reads several keys atomically.
func (c *client) GetAll(ctx context.Context, keys []string) (histories.Reply, error) {
	micros := lists.Map(keys, func(key string) histories.Micro { return histories.Micro{F: "r", Key: key} })
	return c.TransactRegisters(ctx, micros)
}

// SwapAll writes keys if other keys have the expected values.
func (c *client) SwapAll(ctx context.Context, expected, written []histories.Micro) (histories.Reply, error) {
	var request txnRequest
	for _, m := range expected {
		if value, there := m.Value.Int(); there {
			request.Compare = append(request.Compare, valueIs(m.Key, value))
		} else {
			request.Compare = append(request.Compare, unchanged(m.Key, 0))
		}
	}
	for _, m := range written {
		value, _ := m.Value.Int()
		write := put(m.Key, value)
		request.Success = append(request.Success, action{Put: &write})
	}
	got, err := c.txn(ctx, request)
	if err == nil && !got.Succeeded {
		err = &histories.Refusal{}
	}
	return histories.Reply{Revision: got.Header.Revision}, err
}

// unchanged is the condition that a key was last changed at a revision, or does not exist if revision is 0.
func unchanged(key string, revision int64) comparison {
	return comparison{Target: "MOD", Result: "EQUAL", Key: []byte(key), ModRevision: revision}
}

// TransactRegisters executes reads and writes of integers in one request. etcd accepts only one write of a
// key in a transaction. So the request has only the last write of each key, and a read that follows a write
// in the transaction is answered here.
func (c *client) TransactRegisters(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	done := slices.Clone(micros)
	written := make(map[string]histories.Value)
	var order, read []string // keys
	for i, m := range micros {
		own, mine := written[m.Key]
		switch {
		case m.F == "w":
			if !mine {
				order = append(order, m.Key)
			}
			written[m.Key] = m.Value
		case mine:
			done[i].Value = own
		case !slices.Contains(read, m.Key):
			read = append(read, m.Key)
		}
	}
	var request txnRequest
	for _, key := range read {
		request.Success = append(request.Success, action{Range: &rangeRequest{Key: []byte(key)}})
	}
	for _, key := range order {
		value, _ := written[key].Int()
		write := put(key, value)
		request.Success = append(request.Success, action{Put: &write})
	}
	got, err := c.txn(ctx, request)
	if err != nil {
		return histories.Reply{}, err
	}
	clear(written)
	for i, m := range micros {
		if m.F == "w" {
			written[m.Key] = m.Value
		} else if _, mine := written[m.Key]; !mine {
			found, err := got.Responses[slices.Index(read, m.Key)].Range.reply()
			if err != nil {
				return histories.Reply{}, fmt.Errorf("read %s in a transaction: %w", m.Key, err)
			}
			done[i].Value = found.Value
		}
	}
	return histories.Reply{Value: histories.Micros(done...), Revision: got.Header.Revision}, nil
}

// TransactLists executes reads and appends of lists.
func (c *client) TransactLists(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	var keys []string
	for _, m := range micros {
		if !slices.Contains(keys, m.Key) {
			keys = append(keys, m.Key)
		}
	}
	done := slices.Clone(micros)
	revision, err := c.update(ctx, keys, func(values map[string]string) (map[string]string, error) {
		changed := make(map[string]string)
		for i, m := range micros {
			if element, appends := m.Value.Int(); appends && m.F == "append" {
				values[m.Key] = appended(values[m.Key], element)
				changed[m.Key] = values[m.Key]
				continue
			}
			elements, err := integers(values[m.Key])
			if err != nil {
				return nil, fmt.Errorf("list %s: %w", m.Key, err)
			}
			done[i].Value = histories.Ints(elements...)
		}
		return changed, nil
	})
	if err != nil {
		return histories.Reply{}, err
	}
	return histories.Reply{Value: histories.Micros(done...), Revision: revision}, nil
}

// update reads keys atomically, passes their values to change, and writes the result if none of the keys has
// changed since. etcd has no other way to derive a value from the old one. After a conflict, which proves
// that nothing was written, update starts again; an indeterminate write ends the operation as indeterminate.
// It returns the revision.
func (c *client) update(
	ctx context.Context, keys []string, change func(values map[string]string) (map[string]string, error),
) (int64, error) {
	var look txnRequest
	for _, key := range keys {
		look.Success = append(look.Success, action{Range: &rangeRequest{Key: []byte(key)}})
	}
	for {
		found, err := c.txn(ctx, look)
		if err != nil {
			return 0, histories.Definite(fmt.Errorf("nothing was written, since the old values could not be read: %w", err))
		}
		values := make(map[string]string)
		var swap txnRequest
		for i, key := range keys {
			revision := int64(0)
			if kvs := found.Responses[i].Range.KVs; len(kvs) > 0 {
				values[key], revision = string(kvs[0].Value), kvs[0].ModRevision
			}
			swap.Compare = append(swap.Compare, unchanged(key, revision))
		}
		changed, err := change(values)
		if err != nil || len(changed) == 0 {
			return found.Header.Revision, histories.Definite(err)
		}
		for _, key := range keys {
			if text, changes := changed[key]; changes {
				swap.Success = append(swap.Success, action{Put: &putRequest{Key: []byte(key), Value: []byte(text)}})
			}
		}
		swapped, err := c.txn(ctx, swap)
		switch {
		case err != nil:
			return 0, err
		case swapped.Succeeded:
			return swapped.Header.Revision, nil
		case ctx.Err() != nil:
			return 0, histories.Definite(fmt.Errorf("nothing was written, since other clients kept changing the keys: %w",
				ctx.Err()))
		}
	}
}
