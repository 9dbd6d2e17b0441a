package clientloop

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// scripted is a client whose operations end with the errors of a list, and succeed after it.
type scripted struct {
	errs           []error
	notReady       error
	opened, closed int
	events         []histories.Event
}

func (s *scripted) Ready(context.Context, string) error { return s.notReady }
func (s *scripted) Close() error                        { s.closed++; return nil }

func (s *scripted) Perform(context.Context, workloads.Op) (answer Answer) {
	if len(s.errs) > 0 {
		answer.Err, s.errs = s.errs[0], s.errs[1:]
	}
	return answer
}

// read performs a number of final reads in virtual time.
func (s *scripted) read(t *testing.T, reads int) (err error) {
	synctest.Test(t, func(t *testing.T) {
		now := clock.Goroutines{Origin: time.Now()}
		loop := &Loop{Threads: 3, Clock: now, Backoff: DefaultBackoff, Record: func(e histories.Event) histories.Event {
			e.Time = now.Now()
			s.events = append(s.events, e)
			return e
		}}
		loop.Open = func(string, bool) Client { s.opened++; return s }
		_, err = loop.StartReadsOn(t.Context(), []string{"n1"}, make([]workloads.Op, reads)).Await(t.Context())
	})
	return err
}

func TestBackoffGrowsWhileRefusedAndEndsWithSuccess(t *testing.T) {
	refused := histories.Definite(errors.New("no leader"))
	s := &scripted{errs: append(slices.Repeat([]error{refused}, 7), nil, refused)}
	if err := s.read(t, 2); err != nil {
		t.Fatal(err)
	}
	var pauses []int64
	for i := 2; i < len(s.events); i += 2 {
		pauses = append(pauses, (s.events[i].Time - s.events[i-1].Time).Milliseconds())
	}
	if want := []int64{5, 10, 20, 40, 80, 100, 100, 0, 5}; !slices.Equal(pauses, want) {
		t.Errorf("pauses of %v ms, want %v", pauses, want)
	}
}

func TestOnlyAnIndeterminateOperationEndsItsProcessAndClient(t *testing.T) {
	s := &scripted{errs: []error{histories.Definite(errors.New("no leader")), errors.New("timeout")}}
	if err := s.read(t, 1); err != nil {
		t.Fatal(err)
	}
	var processes []int
	for _, e := range s.events {
		processes = append(processes, e.Process)
	}
	if want := []int{3, 3, 3, 3, 4, 4}; !slices.Equal(processes, want) || s.opened != 2 || s.closed != 2 {
		t.Errorf("processes %v, want %v; %d clients opened and %d closed, want 2", processes, want, s.opened, s.closed)
	}
}

func TestAClientThatIsNotReadyInvokesNothing(t *testing.T) {
	full := errors.New("the disk is full")
	for notReady, want := range map[error]error{full: full, ErrStop: nil} {
		s := &scripted{notReady: notReady}
		if err := s.read(t, 1); !errors.Is(err, want) || len(s.events) > 0 {
			t.Errorf("after %q: %v and %d events", notReady, err, len(s.events))
		}
	}
}
