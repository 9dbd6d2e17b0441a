package conform

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// ofDeletes is the guarantee of clients that delete keys.
var ofDeletes = guarantee{
	"delete", "a deleted key has no value, and the delete of a missing key has no revision", deletes,
}

func deletes(ctx context.Context, b *bench) (Outcome, string) {
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		value := b.value()
		put, err := c.put(ctx, key, value)
		if err != nil {
			return "", "", fmt.Errorf("put: %w", err)
		}
		deleted, err := c.delete(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("delete: %w", err)
		}
		got, err := c.get(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("get of a deleted key: %w", err)
		}
		again, err := c.delete(ctx, key)
		switch {
		case err != nil:
			return "", "", fmt.Errorf("delete of a missing key: %w", err)
		case !got.Value.IsNil():
			return Broken, fmt.Sprintf("the key was deleted, but has the value %s", got.Value), nil
		case deleted.Revision != 0 && deleted.Revision <= put.Revision:
			return Broken, fmt.Sprintf("a delete returned revision %d, after a put with revision %d", deleted.Revision,
				put.Revision), nil
		case again.Revision != 0:
			return Broken, fmt.Sprintf("the delete of a missing key returned revision %d, so the checkers would expect a "+
				"change", again.Revision), nil
		}
		return Kept, "one key deleted twice", nil
	})
}

func (c client) delete(ctx context.Context, key string) (histories.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	return c.ask(ctx, func(kv systems.KV) (histories.Reply, error) {
		return kv.(register.Deleter).Delete(ctx, key)
	})
}
