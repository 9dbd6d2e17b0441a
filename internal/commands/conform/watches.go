package conform

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/register"
)

// silenceLimit is the timeout of a watch that no change may answer.
const silenceLimit = 300 * time.Millisecond

// ofWatches is the guarantee for the workload "watch". Its generator needs several clients, so it is not used.
func ofWatches(w workloads.Workload) guarantee {
	return guarantee{
		w.Name(), "a watch returns each later change once and in order, whether it begins in the past, now or in the future",
		func(ctx context.Context, b *bench) (Outcome, string) {
			return b.onFirstNode(ctx, func(c client, space string) (Outcome, string, error) {
				s := sequence{
					workload: w, client: c.leaderClient, nodes: []string{c.Home}, started: time.Now(),
					errors: make(map[string]error),
				}
				return (&watchTest{bench: b, sequence: s, space: space}).run(ctx)
			})
		},
	}
}

// watchTest changes and watches one space.
type watchTest struct {
	*bench
	sequence
	space string
}

func (t *watchTest) run(ctx context.Context) (Outcome, string, error) {
	first, last, err := t.change(ctx)
	if err != nil {
		return "", "", err
	}
	if first == 0 {
		return Broken, "a put returned no revision, so the changes cannot be compared with it", nil
	}
	if err := t.watchUpTo(ctx, first, last); err != nil {
		return "", "", fmt.Errorf("a watch of the past: %w", err)
	}
	for ahead, when := range []string{"the present", "the future"} {
		after := last + int64(ahead)
		silent, cancel := context.WithTimeout(ctx, silenceLimit)
		_, err = t.do(silent, ranges.Watch, histories.Int(after))
		cancel()
		if err == nil {
			_, last, err = t.change(ctx)
		}
		if err == nil {
			err = t.watchUpTo(ctx, after, last)
		}
		if err != nil {
			return "", "", fmt.Errorf("a watch of %s: %w", when, err)
		}
	}
	r := judging.JudgeAll(ctx, &checkers.Run{History: t.events}, t.workload.Checkers(checkers.Limits{}))[0]
	if r.Verdict != checkers.Valid {
		return Broken, "without any fault: " + r.Summary, nil
	}
	return Kept, r.Summary, nil
}

// change changes the space a few times, and returns the revisions of the first and the last change. Its second delete
// finds nothing.
func (t *watchTest) change(ctx context.Context) (first, last int64, err error) {
	put := func(item int64) workloads.Op {
		return workloads.Op{F: ranges.Put, Value: histories.Ints(item, t.value())}
	}
	remove := func(item int64) workloads.Op { return workloads.Op{F: ranges.Delete, Value: histories.Int(item)} }
	for i, op := range []workloads.Op{put(0), put(1), put(ranges.Items - 1), remove(1), remove(2), put(0)} {
		if op.F == ranges.Delete && !register.CanDelete(t.client.last.KV) {
			continue
		}
		done, err := t.do(ctx, op.F, op.Value)
		if err != nil {
			return 0, 0, err
		}
		last = done.Revision
		if i == 0 {
			first = last
		}
	}
	return first, last, nil
}

// watchUpTo watches the changes after a revision until it has reached another one.
func (t *watchTest) watchUpTo(ctx context.Context, after, last int64) error {
	for end := time.Now().Add(operationLimit); after < last; {
		if time.Now().After(end) {
			return fmt.Errorf("it stays at revision %d, although a put has returned revision %d", after, last)
		}
		done, err := t.do(ctx, ranges.Watch, histories.Int(after))
		if err != nil {
			return err
		}
		after = done.Revision
	}
	return nil
}

// do performs an operation on the space, which must succeed.
func (t *watchTest) do(ctx context.Context, f string, value histories.Value) (histories.Operation, error) {
	done := t.perform(ctx, workloads.Op{F: f, Key: t.space, Value: value})
	if done.Type != histories.OK {
		return done, fmt.Errorf("%s: %s", f, done.Error)
	}
	return done, nil
}
