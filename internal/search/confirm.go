package search

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// maxConfirmations bounds the attempts to repeat a violation that was seen on an overloaded machine. A single attempt
// can meet another overload or miss the bug, but each one delays the result by a whole test.
const maxConfirmations = 2

// idleWatch is how long the load of the machine is measured before each repetition. A shorter watch would miss
// more overloads, and a longer one would delay every repetition.
const idleWatch = time.Second

// confirm repeats each suspect while no other test runs. A suspect is a test whose violation the load of the machine
// may explain. It becomes a failure if the violation happens again without overload. Otherwise the test is undecided,
// and so is the search unless a repetition has passed.
func (r *runner) confirm(ctx context.Context) error {
	for _, suspect := range r.ledger.suspects {
		outcome, err := r.repeatAlone(ctx, suspect)
		if err != nil {
			return err
		}
		if outcome == tally.Violation {
			// The repetition has been recorded in place of the suspect.
			discard(suspect.Run.Dir)
			continue
		}
		r.ledger.tally.Add(tally.Undecided, 1)
		tally.CollectUndecided(&r.ledger.result, results.Undecided{
			Reason:  "overloaded machine",
			Tests:   1,
			Example: suspect.Title(),
			Report:  suspect.Report(),
		})
		if outcome != tally.Passed {
			r.ledger.tally.Obstruct(rundir.StatusUnknown,
				"The system did not answer in time, but the machine was overloaded, which may be the cause")
			suspect.Doubt = "the machine was overloaded, which may be the cause"
			r.ledger.keepUndecidedFailure(suspect)
		}
	}
	return nil
}

// repeatAlone repeats a suspect, and records its violation if that happens again. It returns Violation in that case,
// Passed if some repetition was decided, and Undecided otherwise.
func (r *runner) repeatAlone(ctx context.Context, suspect *trial.Outcome) (tally.Outcome, error) {
	result := tally.Undecided
	for range maxConfirmations {
		if r.ledger.hasFoundEnough() {
			break
		}
		overloaded := r.lateness.Watch()
		if !wait.Sleep(ctx, idleWatch) {
			break
		}
		if overloaded() {
			// A repetition would prove nothing if the machine is overloaded even without a test.
			continue
		}
		r.ledger.say("repeating alone: %s", suspect.Title())
		again, err := r.run(ctx, suspect.Test)
		if err != nil {
			return result, err
		}
		if again.HasFailed() {
			isKept := r.ledger.addFailure(again, again.CountedViolation())
			if !isKept {
				discard(again.Run.Dir)
			}
			return tally.Violation, nil
		}
		if again.Decided() {
			result = tally.Passed
		}
		discard(again.Run.Dir)
	}
	return result, nil
}
