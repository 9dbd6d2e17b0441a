package etcd

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/histories"
)

// The items of a space are keys below it, named by decimal numbers. Up to 9 they sort as numbers.
func itemKey(space string, item int64) string { return space + "/" + strconv.FormatInt(item, 10) }

const everyItem = math.MaxInt64

// spaceRange returns the range of items from one up to, but not including, another.
func spaceRange(space string, from, to int64) rangeRequest {
	return rangeRequest{Key: []byte(space + "/" + itemBound(from)), End: []byte(space + "/" + itemBound(to))}
}

// itemBound returns the name at which the items from a number on begin.
func itemBound(item int64) string {
	if item > 9 {
		return ":" // sorts after all digits
	}
	return strconv.FormatInt(item, 10)
}

// PutItem writes an item of a space.
func (c *client) PutItem(ctx context.Context, space string, item, value int64) (histories.Reply, error) {
	return c.Put(ctx, itemKey(space, item), value)
}

// CanDelete returns true.
func (c *client) CanDelete() bool { return true }

// Delete deletes a key. The reply has a revision only if the key existed.
func (c *client) Delete(ctx context.Context, key string) (histories.Reply, error) {
	return c.remove(ctx, deleteRequest{Key: []byte(key)})
}

// DeleteItem deletes an item of a space. The reply has a revision only if the item existed.
func (c *client) DeleteItem(ctx context.Context, space string, item int64) (histories.Reply, error) {
	return c.remove(ctx, deleteRequest{Key: []byte(itemKey(space, item))})
}

// DeleteItems deletes the items of a space from one up to, but not including, another.
func (c *client) DeleteItems(ctx context.Context, space string, from, to int64) (histories.Reply, error) {
	within := spaceRange(space, from, to)
	return c.remove(ctx, deleteRequest{Key: within.Key, End: within.End})
}

func (c *client) remove(ctx context.Context, request deleteRequest) (histories.Reply, error) {
	var got deleteAnswer
	if err := c.call(ctx, "/v3/kv/deleterange", request, &got); err != nil || got.Deleted == 0 {
		return histories.Reply{}, err
	}
	return histories.Reply{Revision: got.Header.Revision}, nil
}

// Items returns the items of a space from one up to, but not including, another.
func (c *client) Items(ctx context.Context, space string, from, to int64) (histories.Reply, error) {
	var got rangeAnswer
	if err := c.call(ctx, "/v3/kv/range", spaceRange(space, from, to), &got); err != nil {
		return histories.Reply{}, err
	}
	items := make([]histories.Micro, 0, len(got.KVs))
	for _, kv := range got.KVs {
		value, err := kv.integer()
		if err != nil {
			return histories.Reply{}, err
		}
		items = append(items, histories.Micro{
			F: "r", Key: strings.TrimPrefix(string(kv.Key), space+"/"), Value: value, Revision: kv.ModRevision,
		})
	}
	return histories.Reply{Value: histories.Micros(items...)}, nil
}

// integer returns the value of an entry as a number.
func (e entry) integer() (histories.Value, error) {
	value, err := strconv.ParseInt(string(e.Value), 10, 64)
	if err != nil {
		return histories.Nil, fmt.Errorf("the value of %s is not a number: %w", e.Key, err)
	}
	return histories.Int(value), nil
}
