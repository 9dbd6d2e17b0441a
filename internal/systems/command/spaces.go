package command

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/capsize-raft/capsize/histories"
)

// The workload "watch" changes and watches spaces of a few items. The item 3 of the space "watch-1" is the key
// "watch-1/3", so the workload needs no requests for writing besides those of registers.
const watchWorkload = "watch"

// Watches reports whether clients can watch keys.
func (s *Spec) Watches() bool { return s.Client.Watch != nil || s.Client.Watches }

// watcher is a client that can perform the workload "watch".
type watcher interface {
	Get(ctx context.Context, key string) (histories.Reply, error)
	Put(ctx context.Context, key string, value int64) (histories.Reply, error)
	Delete(ctx context.Context, key string) (histories.Reply, error)
	watch(ctx context.Context, prefix string, after int64) (histories.Reply, error)
}

// performOnSpace performs an operation of the workload "watch". Its ranges must have one item.
func performOnSpace(ctx context.Context, c watcher, f, space string, value histories.Value) (histories.Reply, error) {
	prefix := space + "/"
	keyOf := func(item int64) string { return prefix + strconv.FormatInt(item, 10) }
	one, single := value.Int()
	two, _ := value.Ints()
	switch {
	case f == "watch" && single:
		return c.watch(ctx, prefix, one)
	case f == "delete" && single:
		return c.Delete(ctx, keyOf(one))
	case f == "put" && len(two) == 2:
		reply, err := c.Put(ctx, keyOf(two[0]), two[1])
		return histories.Reply{Revision: reply.Revision}, err
	case f == "range" && len(two) == 2 && two[1] == two[0]+1:
		reply, err := c.Get(ctx, keyOf(two[0]))
		if err != nil || reply.Value.IsNil() {
			return histories.Reply{Value: histories.Micros()}, err
		}
		item := histories.Micro{F: "r", Key: strconv.FormatInt(two[0], 10), Value: reply.Value, Revision: reply.Revision}
		return histories.Reply{Value: histories.Micros(item)}, nil
	}
	err := fmt.Errorf("%s %s %s: a system file cannot describe it", f, space, value)
	return histories.Reply{}, histories.InHarness(err)
}

// watch asks the program for the next changes of the keys with a prefix.
func (c *programClient) watch(ctx context.Context, prefix string, after int64) (histories.Reply, error) {
	if err := c.start(ctx); err != nil { // which must not count as time to wait
		return histories.Reply{}, histories.Definite(err)
	}
	wait := max(1, watchTime(ctx).Milliseconds()*3/4) // the program needs time to answer
	reply, err := c.perform(ctx, request{
		F: "watch", Key: prefix, Value: histories.Int(after), Args: map[string]any{"wait": wait},
	})
	if err != nil {
		return reply, err
	}
	var said struct {
		Changes []struct {
			Key      string `json:"key"`
			Value    *int64 `json:"value"`
			Revision int64  `json:"revision"`
		} `json:"changes"`
	}
	if err := json.Unmarshal(c.lastLine, &said); err != nil {
		return histories.Reply{}, fmt.Errorf("%w: %s: %w", errAnswer, excerpt(c.lastLine), err)
	}
	changes := make([]histories.Micro, len(said.Changes))
	for i, change := range said.Changes {
		if change.Revision < 1 {
			return histories.Reply{}, fmt.Errorf("%w: %s: want the revision of each change", errAnswer, excerpt(c.lastLine))
		}
		value := histories.Nil
		if change.Value != nil {
			value = histories.Int(*change.Value)
		}
		if changes[i], err = changeOf(prefix, change.Key, value, change.Revision); err != nil {
			return histories.Reply{}, err
		}
	}
	revision := cmp.Or(reply.Revision, lastRevision(changes))
	if len(changes) == 0 {
		revision = max(revision, after) // the node may not have reached it yet
	}
	return histories.Reply{Value: histories.Micros(changes...), Revision: revision}, nil
}
