package clusters

import (
	"context"
	"fmt"
	"time"
)

// WithGrace returns a context that ends a grace period after parent has ended, or after timeout, whichever is first. It
// is for work that must finish even if a run is interrupted, such as a cleanup. The caller must call cancel.
func WithGrace(parent context.Context, grace, timeout time.Duration) (ctx context.Context, cancel context.CancelFunc) {
	detached, end := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		select {
		case <-time.After(grace):
			end(fmt.Errorf("the run was interrupted %s ago", grace))
		case <-detached.Done():
		}
	})
	ctx, stopTimeout := context.WithTimeout(detached, timeout)
	return ctx, func() {
		stop()
		stopTimeout()
		end(nil)
	}
}
