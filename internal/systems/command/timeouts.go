package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

const (
	maxReadyLimit   = time.Hour
	maxAdminTimeout = 10 * time.Minute // an agent ends every command then
)

func (s *Spec) checkTimeouts() error {
	switch {
	case s.ReadyLimit < 0 || s.ReadyLimit > maxReadyLimit:
		return fmt.Errorf("ready-limit: %s: want a duration of up to 1h, such as 90s", s.ReadyLimit)
	case s.AdminTimeout < 0 || s.AdminTimeout > maxAdminTimeout:
		return fmt.Errorf("admin-timeout: %s: want a duration of up to 10m, such as 30s", s.AdminTimeout)
	}
	return nil
}

const (
	// earlyKill is how long before its deadline an agent may end a command, so that its answer arrives in time.
	earlyKill = 100 * time.Millisecond
	// minDefaultTimeout is below every default. A call that is cut off sooner has met the end of something else.
	minDefaultTimeout = 300 * time.Millisecond
)

// inTime calls do within the time that the file gives to a call. The error of a call that times out names the key, also
// if the file lacks it, and the caller has set the default.
func (s *System) inTime(ctx context.Context, call *Call, do func(context.Context) error) error {
	if call.f == "status" && call.Method != "" { // it is sent several times a second, and has a timeout of its own
		return do(ctx)
	}
	key, limit := "admin-timeout", s.spec.AdminTimeout
	if call.timeout > 0 {
		key, limit = "members.timeout", call.timeout
	}
	began := time.Now()
	if limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = call.withTimeout(ctx, limit)
		defer cancel()
	}
	err := do(ctx)
	if err == nil || !isEnding(ctx) {
		return err
	}
	end, _ := ctx.Deadline()
	had := end.Sub(began)
	if ctx.Err() != nil { // a deadline that leaves room for the start of a program may be much later
		had = min(had, time.Since(began))
	}
	if had < cmp.Or(limit*9/10, minDefaultTimeout) {
		return err
	}
	return fmt.Errorf("no answer within %s (%s in the system file): %w", had.Round(10*time.Millisecond), key, err)
}

// isEnding reports whether the deadline of a context has passed, or is so close that an agent has ended its command.
func isEnding(ctx context.Context) bool {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return true
	}
	end, bounded := ctx.Deadline()
	return bounded && time.Until(end) <= earlyKill
}

// withTimeout returns a context for the call. The start of a client program does not count towards the timeout.
func (c *Call) withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if c.Program {
		return new(startup.Meter).WithLimit(ctx, timeout)
	}
	return context.WithTimeout(ctx, timeout)
}
