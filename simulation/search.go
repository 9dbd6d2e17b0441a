//go:build !wasip1

package simulation

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
)

const (
	// tries is how often a single seed is tried: the order of goroutines differs each time.
	tries = 20
	// hangLimit is the real time of one seed, after which its virtual time seems to stand still.
	hangLimit = 2 * time.Minute
	// margin is the time between the end of a search and the deadline of the test.
	margin = 5 * time.Second
	// seedsOfAWorker bounds the memory of a search: a goroutine that never ends keeps that of its seed.
	seedsOfAWorker = 200
	// reportFile is the file descriptor to which a worker writes.
	reportFile = 3
)

// search tries the seeds, or only the one that the environment names.
func search(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	call := callOf(t)
	if text := os.Getenv(workerVariable); text != "" {
		var s share
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatalf("%s=%s: %v", workerVariable, text, err)
		}
		if call == s.Call {
			work(t, plan, s, start)
		}
		return
	}
	var seed uint64
	var err error
	if text := os.Getenv(seedVariable); text != "" {
		if plan, seed, err = plan.at(text); err != nil {
			t.Fatal(err)
		}
	}
	s := &searching{t: t, plan: plan, call: call, began: time.Now()}
	if s.shrinkBudget, err = shrinkBudget(plan); err != nil {
		t.Fatal(err)
	}
	s.run = s.worker
	if mode := os.Getenv(exactVariable); mode != "" && mode != never {
		if s, err = s.exactly(); err != nil {
			t.Fatal(err)
		}
	}
	switch {
	case seed == 0:
		s.all()
	case s.plan.exact:
		m := s.attempt(t.Context(), s.plan, seed, 1, 1, wanted{Report: true})
		if m.Failure != "" {
			t.Fatal(s.explain(m))
		}
		t.Logf("seed %d: %s", seed, m.decision)
	default:
		s.repeat(seed, start)
	}
}

// repeat tries one seed until it fails.
func (s *searching) repeat(seed uint64, start func(*Node) (Server, error)) {
	s.t.Helper()
	runtime.GOMAXPROCS(1) // as in a search
	for number := 1; number <= tries; number++ {
		m := wanted{Report: true}.message(s.t, s.plan, play(s.t, s.plan, seed, start))
		if m.Failure != "" {
			s.t.Fatalf("try %d: %s", number, s.explain(m))
		}
	}
	s.t.Logf("seed %d did not fail in %d tries: it determines operations, faults and delays, not the order of goroutines",
		seed, tries)
}

// watch ends the process if a seed takes too long in real time, with the stacks of its goroutines.
func watch(seed uint64) (stop func()) {
	timer := time.AfterFunc(hangLimit, func() {
		panic(fmt.Sprintf("seed %d hangs for %s: a goroutine waits for something that virtual time does not reach, "+
			"such as a lock whose owner is paused, a socket, or a channel from outside the bubble\n\n%s",
			seed, hangLimit, bubbleStacks()))
	})
	return func() { timer.Stop() }
}

// searching is the state of a search.
type searching struct {
	t            *testing.T
	plan         *Plan
	call         string
	run          runner
	shrinkBudget time.Duration
	began        time.Time

	mu        sync.Mutex
	tried     int
	virtual   time.Duration
	undecided []message
}

// until returns a context that ends after a time, or shortly before the deadline of the test. 0 sets no time.
func (s *searching) until(limit time.Duration) (context.Context, context.CancelFunc) {
	end := time.Now().Add(limit)
	deadline, limited := s.t.Deadline()
	switch {
	case limited && (limit == 0 || deadline.Add(-margin).Before(end)):
		end = deadline.Add(-margin)
	case limit == 0:
		return context.WithCancel(s.t.Context())
	}
	return context.WithDeadline(s.t.Context(), end)
}

// all tries the seeds of the plan, and decides the test.
func (s *searching) all() {
	s.t.Helper()
	ctx, cancel := s.until(s.plan.Budget)
	defer cancel()
	s.finish(s.sweep(ctx, s.plan, wanted{Report: true}))
}

// sweep tries the seeds of a plan until one fails, and returns its message. Each core has a runner, since a bubble does
// not profit from a second core.
func (s *searching) sweep(ctx context.Context, plan *Plan, want wanted) (failure message) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	workers := min(runtime.GOMAXPROCS(0), plan.Seeds)
	var all sync.WaitGroup
	var failed sync.Once
	for worker := range workers {
		all.Go(func() {
			for first := 1 + worker; first <= plan.Seeds && ctx.Err() == nil; first += workers * seedsOfAWorker {
				last := s.run(ctx, share{
					Call: s.call, Seed: plan.textOf(uint64(first)), Step: uint64(workers),
					Runs: min(seedsOfAWorker, (plan.Seeds-first)/workers+1), Each: 1, wanted: want,
				}, s.count)
				if last.Failure != "" {
					failed.Do(func() { failure = last })
					cancel()
				}
			}
		})
	}
	all.Wait()
	return failure
}

// count counts a seed.
func (s *searching) count(m message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tried++
	s.virtual += m.Virtual
	if m.Verdict == checkers.Unknown {
		s.undecided = append(s.undecided, m)
	}
}

// finish decides the test.
func (s *searching) finish(failure message) {
	s.t.Helper()
	took := time.Since(s.began)
	tried := fmt.Sprintf("%d of %d seeds, %s of virtual time in %s, %.0f times as fast",
		s.tried, s.plan.Seeds, s.virtual.Round(time.Second), took.Round(time.Second/10), s.virtual.Seconds()/took.Seconds())
	switch {
	case s.plan.Expect != "" && failure.Checker == s.plan.Expect:
		s.t.Logf("as expected:\n%s", failure.Failure)
	case s.plan.Expect != "" && failure.Failure == "":
		s.t.Fatalf("%s found no violation, but was expected to (%s)", s.plan.Expect, tried)
	case failure.Failure != "":
		s.t.Fatalf("%s\n(%s)", s.explain(failure), tried)
	case s.tried == 0:
		s.t.Fatalf("no seed was completed within %s: raise -timeout or Budget", took.Round(time.Second))
	case len(s.undecided) == s.tried:
		s.t.Fatalf("no seed was decided: %s", s.undecided[0].Why)
	case len(s.undecided) > 0:
		s.t.Logf("%d undecided: seed %d: %s", len(s.undecided), s.undecided[0].Seed, s.undecided[0].Why)
	}
	s.t.Log(tried)
}
