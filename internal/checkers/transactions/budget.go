package transactions

import (
	"fmt"
	"time"
)

// budget ends a check that exceeds its time or memory.
type budget struct {
	limit   Limit
	started time.Time
	steps   int
	used    int64  // bytes, estimated
	spent   string // why the check ended; empty: it has not
}

func newBudget(limit Limit) budget {
	return budget{limit: limit, started: time.Now().Add(-limit.Elapsed), used: limit.Used}
}

// stepsPerCheck is the number of steps between two checks of the clock: some microseconds.
const stepsPerCheck = 4096

// step counts n small pieces of work and reports whether the check may continue.
func (b *budget) step(n int) bool {
	b.steps += n
	if b.steps >= stepsPerCheck {
		b.poll()
	}
	return b.spent == ""
}

// poll ends the check if its time is over, or if it was interrupted.
func (b *budget) poll() {
	b.steps = 0
	if b.over() {
		return
	}
	if b.limit.Time > 0 && time.Since(b.started) >= b.limit.Time {
		b.spent = fmt.Sprintf("the time limit of %s ended", b.limit.Time)
	}
	b.pollInterruption()
}

// pollInterruption ends the check if it was interrupted.
func (b *budget) pollInterruption() {
	select {
	case <-b.limit.Interrupted:
		b.spent = "the check was interrupted"
	default:
	}
}

// take counts bytes before their allocation and reports whether the check may continue.
func (b *budget) take(bytes int64) bool {
	b.used += bytes
	if b.spent == "" && b.limit.Memory > 0 && b.used > b.limit.Memory {
		b.spent = fmt.Sprintf("the memory limit of %d MiB ended", b.limit.Memory>>20)
	}
	return b.spent == ""
}

// over reports whether the check must end.
func (b *budget) over() bool { return b.spent != "" }
