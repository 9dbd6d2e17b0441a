// Package wait sleeps without ignoring a context, waits for concurrent calls, and uses channels without waiting.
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

// Closed reports, without waiting, whether a channel is closed. Nothing may be sent on the channel.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Notify sends on a buffered channel without waiting. It does nothing if an earlier notice is still pending.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
