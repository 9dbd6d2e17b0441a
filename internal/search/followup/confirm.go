package followup

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// maxConfirmations bounds the attempts to repeat a violation that was seen on an overloaded machine. A single attempt
// can meet another overload or miss the bug, but each one delays the result by a whole test.
const maxConfirmations = 2

// idleWatch is how long the load of the machine is measured before each repetition. A shorter watch would miss
// more overloads, and a longer one would delay every repetition.
const idleWatch = time.Second

// Confirm repeats a test whose violation the load of the machine may explain. No other test may run meanwhile. It
// returns a repetition that has failed without an overload, or else one that has passed, or else nil. Only the first
// kind keeps its directory.
func Confirm(
	ctx context.Context, suspect *trial.Outcome, run Run, lateness *clock.StallMeter, console *Console,
) (best *trial.Outcome, err error) {
	for range maxConfirmations {
		overloaded := lateness.Watch()
		if !wait.Sleep(ctx, idleWatch) {
			break
		}
		if overloaded() {
			// A repetition would prove nothing if the machine is overloaded even without a test.
			continue
		}
		console.Sayf("repeating alone: %s", suspect.Title())
		again, err := run(ctx, suspect.Test)
		if err != nil || again.HasFailed() {
			return again, err
		}
		if again.Decided() {
			best = again
		}
		trial.Discard(again.Run.Dir)
	}
	return best, nil
}
