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

// ofFile reads the history in a file, and keeps only the pending operations.
func ofFile(ctx context.Context, path string) source {
	return func(each func(op *histories.Operation)) error {
		// look is the number of events between two checks of the context.
		const look = 1 << 12
		file, err := histories.Scan(path)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // The file is only read.
		var stream Stream
		for file.Next() {
			e := file.Event()
			if e.Index%look == 0 && ctx.Err() != nil {
				return fmt.Errorf("read history %s: interrupted at event %d: %w", path, e.Index, context.Cause(ctx))
			}
			if op := stream.Add(e); op != nil {
				each(op)
			}
		}
		stream.End(each)
		return file.Err()
	}
}

// Stream turns events into operations, and keeps only the pending ones. Its zero value is ready for use.
type Stream struct {
	pairing histories.Pairing
	op      histories.Operation
}

// Add takes the next event, and returns the operation that it completes, or else nil. The operation is valid until the
// next call, and its Attempts leave out the requests that certainly had no effect.
func (s *Stream) Add(e *histories.Event) *histories.Operation {
	invoke := s.pairing.Add(e)
	if invoke == nil {
		return nil
	}
	s.op = histories.OperationOf(*invoke, *e)
	s.op.Attempts -= declinedAttempts(e)
	return &s.op
}

// End calls each with the operations that have no completion.
func (s *Stream) End(each func(op *histories.Operation)) {
	for _, invoke := range s.pairing.Pending() {
		each(&histories.Operations([]histories.Event{*invoke})[0])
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
