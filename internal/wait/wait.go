// Package wait sleeps without ignoring a context.
package wait

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx has ended. It reports false if ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
