package histories

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// Reply is the response to a successful operation.
type Reply struct {
	Value Value // the result of a read; Nil for a change without a result
	// Revision is the system's version number, if it reports one: for a change the revision that it made, for a
	// read the revision of the last change to the returned value, for a lock its fencing token. 0: not reported.
	Revision int64
}

// definite marks an error that proves that an operation had no effect.
type definite struct{ error }

func (d definite) Unwrap() error { return d.error }

// Definite marks err as proof that the operation had no effect and never will: it completes as Fail.
// Every other error, above all a time-out or a lost connection, completes as Info. Definite(nil) is nil.
func Definite(err error) error {
	if err == nil {
		return nil
	}
	return definite{err}
}

// HarnessError is the error of an operation that was not sent, because Capsize or the description of the system could
// not make its request. It completes as Fail, and the run has no verdict but "harness failed" or a violation, since the
// system was tested with less than was asked for.
type HarnessError struct{ Err error }

func (e *HarnessError) Error() string { return e.Err.Error() }

// Unwrap returns Err, marked as [Definite].
func (e *HarnessError) Unwrap() error { return Definite(e.Err) }

// InHarness returns err as a [HarnessError].
func InHarness(err error) error { return &HarnessError{err} }

// failedInHarness reports whether an operation failed on the checker's side. Only the checker's own calls can lack
// descriptors, because the errors of a node arrive as text.
func failedInHarness(err error) bool {
	return errors.As(err, new(*HarnessError)) || errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// ErrNotSent means that no connection to the node could be made: the operation had no effect, and a client may send
// it to another node. It completes as Fail if no node takes it.
var ErrNotSent = errors.New("not sent")

// Refusal is the error of an operation whose condition was false, as with a compare-and-swap. It had its
// place in the order but changed nothing. It completes as Fail, with what it found in the event.
type Refusal struct {
	Found    Value
	Said     bool  // whether Found is set: some systems refuse without returning the value that they found
	Revision int64 // of Found, as in Reply
}

// Error describes what the operation found.
func (r *Refusal) Error() string {
	if !r.Said {
		return "refused: another value was found"
	}
	if r.Found.IsNil() {
		return "refused: no value was found"
	}
	return fmt.Sprintf("refused: found %s", r.Found)
}

// Outcome returns how an operation with this error completes: OK without an error, Fail if the error is
// [Definite], a [Refusal], a [NotLeader] or [ErrNotSent], otherwise Info.
func Outcome(err error) Type {
	if err == nil {
		return OK
	}
	refusal, notLeader := (*Refusal)(nil), (*NotLeader)(nil)
	if d := (definite{}); errors.As(err, &d) || errors.Is(err, ErrNotSent) || errors.As(err, &refusal) ||
		errors.As(err, &notLeader) {
		return Fail
	}
	return Info
}

// Completion returns the event that completes an operation, to be recorded. If the result is Nil, as for
// a change, the event repeats the argument.
//
// Completion bounds the size of the event for every kind of client: it shortens an error text to 1 KiB, and a result
// of more than 524,288 elements makes the operation indeterminate.
func Completion(invoke Event, reply Reply, err error) Event {
	if err == nil && reply.Value.elementCount() > answers.MaxElements {
		err = answers.ErrTooLong
	}
	done := invoke
	done.Index, done.Time, done.Stale, done.Type = 0, 0, false, Outcome(err)
	refusal := (*Refusal)(nil)
	switch {
	case errors.As(err, &refusal):
		done.Error, done.Refused, done.Revision = err.Error(), true, refusal.Revision
		if refusal.Said {
			done.Value = refusal.Found
		}
	case err != nil:
		done.Error = err.Error()
	default:
		done.Revision = reply.Revision
		if !reply.Value.IsNil() {
			done.Value = reply.Value
		}
	}
	if err != nil {
		// Secrets are hidden first, because a cut could leave a part of one.
		done.Error, done.Cut = answers.Shorten(secrets.Hide(done.Error)), errors.Is(err, answers.ErrTooLong)
		done.Harness = failedInHarness(err)
		done.Unmatched = answers.UnmatchedStatus(err)
	}
	return done
}

// elementCount returns the length of a list, or of all lists in micro-operations.
func (v Value) elementCount() int {
	count := len(v.list)
	operations, _ := v.Micros()
	for _, operation := range operations {
		count += 1 + len(operation.Value.list)
	}
	return count
}
