package conform

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
)

// ofLargeValues is the guarantee of a system that stores text.
var ofLargeValues = guarantee{"large-values", "a read returns the text of the largest value unchanged", largeValues}

func largeValues(ctx context.Context, b *bench) (Outcome, string) {
	size := b.capabilities.Limits.ValueBytes
	ctx = payload.WithExactSize(ctx, size)
	return b.onFirstNode(ctx, func(c client, key string) (Outcome, string, error) {
		value := b.value()
		if _, err := c.put(ctx, key, value); err != nil {
			return "", "", fmt.Errorf("put of %d bytes: %w", size, err)
		}
		got, err := c.get(ctx, key)
		if err != nil {
			return "", "", fmt.Errorf("get of %d bytes: %w", size, err)
		}
		if !got.Value.Equal(histories.Int(value)) {
			return Broken, fmt.Sprintf("a text of %d bytes was acknowledged, but a read returned another value", size), nil
		}
		return Kept, fmt.Sprintf("%d bytes", size), nil
	})
}
