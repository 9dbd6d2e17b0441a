package operations

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// source calls each with all operations of a history, in order for each process. It can be called repeatedly. The
// operation is only valid during the call, and its Attempts leave out the requests that certainly had no effect.
type source func(each func(op *histories.Operation)) error

// ofRun reads the history of a run, and never fails.
func ofRun(run *checkers.Run) source {
	operations := histories.Operations(run.History)
	declined := make(map[int]int) // The key is the index of the completion.
	for i := range run.History {
		if e := &run.History[i]; e.Earlier != nil {
			declined[e.Index] = declinedAttempts(e)
		}
	}
	for i := range operations {
		operations[i].Attempts -= declined[operations[i].Returned]
	}
	return func(each func(op *histories.Operation)) error {
		for i := range operations {
			each(&operations[i])
		}
		return nil
	}
}

// OfFile reads the history in a file, and keeps only the pending operations.
func OfFile(ctx context.Context, path string) source {
	return func(each func(op *histories.Operation)) error {
		// look is the number of events between two checks of the context.
		const look = 1 << 16
		file, err := histories.Scan(path)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // The file is only read.
		var pairing histories.Pairing
		var op histories.Operation
		for file.Next() {
			e := file.Event()
			if e.Index%look == 0 && ctx.Err() != nil {
				return fmt.Errorf("read history %s: interrupted at event %d: %w", path, e.Index, context.Cause(ctx))
			}
			invoke := pairing.Add(e)
			if invoke != nil {
				op = histories.OperationOf(*invoke, *e)
				op.Attempts -= declinedAttempts(e)
				each(&op)
			}
		}
		for _, invoke := range pairing.Pending() {
			each(&histories.Operations([]histories.Event{*invoke})[0])
		}
		return file.Err()
	}
}

// declinedAttempts counts the requests of a completed operation that were not sent, or did not reach the leader.
func declinedAttempts(e *histories.Event) (n int) {
	for _, attempt := range e.EarlierAttempts() {
		if attempt.Kind == histories.AttemptNotLeader || attempt.Kind == histories.AttemptNotSent {
			n++
		}
	}
	return min(n, e.Attempts)
}
