package suite

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

// finding returns a case that takes a second.
func finding(found results.Outcome, expect results.Expected, err error) Case[int] {
	return Case[int]{Expect: expect, Test: func(context.Context) (results.Outcome, int, error) {
		time.Sleep(time.Second)
		return found, 0, err
	}}
}

func TestAnOutcomeIsComparedWithItsExpectation(t *testing.T) {
	for _, c := range []struct {
		found  results.Outcome
		expect results.Expected
		want   results.Outcome
		status harness.Status
	}{
		{results.Valid, "", results.Valid, harness.StatusValid},
		{results.Invalid, "", results.Invalid, harness.StatusInvalid},
		{results.Invalid, results.ExpectValid, results.Invalid, harness.StatusInvalid},
		{results.Calm, results.ExpectValid, results.Calm, harness.StatusUnknown},
		{results.Invalid, results.ExpectInvalid, results.Foreseen, harness.StatusValid},
		{results.Valid, results.ExpectInvalid, results.Missed, harness.StatusInvalid},
		{results.Unknown, results.ExpectInvalid, results.Missed, harness.StatusInvalid},
		{results.Failed, results.ExpectInvalid, results.Failed, harness.StatusFailed},
		{results.NotRun, results.ExpectInvalid, results.NotRun, harness.StatusUnknown},
		{results.Invalid, results.ExpectEither, results.Foreseen, harness.StatusValid},
		{results.Valid, results.ExpectEither, results.Valid, harness.StatusValid},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got results.Outcome
			status, err := Run(t.Context(), []Case[int]{finding(c.found, c.expect, nil)}, 1, func(r Result[int]) error {
				got = r.Outcome
				return nil
			})
			if err != nil || got != c.want || status != c.status {
				t.Errorf("%+v: got %q with the status %s: %v", c, got, status, err)
			}
		})
	}
}

func TestASuiteThatEndsEarlyIsNotValid(t *testing.T) {
	broken := errors.New("no compiler")
	passing := finding(results.Valid, "", nil)
	for name, c := range map[string]struct {
		second  Case[int]
		timeout time.Duration
		err     error
		status  harness.Status
		took    time.Duration
	}{
		"complete":    {passing, time.Hour, nil, harness.StatusValid, 3 * time.Second},
		"an error":    {finding("", "", broken), time.Hour, broken, harness.StatusUnknown, 2 * time.Second},
		"interrupted": {passing, 1500 * time.Millisecond, nil, harness.StatusUnknown, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			began := time.Now()
			status, err := Run(ctx, []Case[int]{passing, c.second, passing}, 1, nil)
			if took := time.Since(began); !errors.Is(err, c.err) || status != c.status || took != c.took {
				t.Errorf("%s: the status is %s after %s: %v", name, status, took, err)
			}
		})
	}
}
