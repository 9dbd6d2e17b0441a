package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

const (
	// margin is the time between the end of a search and the deadline of the test, and lastMargin that between the end
	// of a simulator that hangs and the deadline.
	margin     = 5 * time.Second
	lastMargin = 2 * time.Second
)

// search tries the seeds, or only the one that the environment names.
func search(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	call := callOf(t)
	if text := os.Getenv(simulatorVariable); text != "" {
		var s share
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatalf("%s=%s: %v", simulatorVariable, text, err)
		}
		if call == s.Call {
			simulate(t, plan, s, start)
		}
		return
	}
	var seed uint64
	var err error
	if text := os.Getenv(seedVariable); text != "" {
		plan, seed, err = plan.at(text)
		if err != nil {
			t.Fatal(err)
		}
		if warning := versionWarning(plan); warning != "" {
			fmt.Fprintln(os.Stderr, "simulation: "+warning)
		}
	}
	s := &searching{t: t, plan: plan, test: pattern(t), call: call}
	s.shrinkBudget, err = shrinkBudget(plan)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.chooseProgram(); err != nil {
		t.Fatal(err)
	}
	s.began = time.Now()
	if seed == 0 {
		s.all()
	} else {
		s.repeat(seed, start)
	}
}

// searching is the state of a search.
type searching struct {
	t            *testing.T
	plan         *Plan
	test, call   string // with which a simulator finds this call of Test
	program      string // of the simulators
	hooked       bool   // it has the hooks
	alone        atomic.Bool
	shrinkBudget time.Duration
	began        time.Time
	result       subtests.Result // for checker lab

	mu         sync.Mutex
	tally      tally.Tally
	virtual    time.Duration
	undecided  message // the first such seed, or one with an obstacle
	passed     message // the first such seed
	unfinished []uint64
	unchecked  string // the shortest note on the checkers that had no input
}

// until returns a context that ends after a time, or shortly before the deadline of the test. 0 sets no time.
func (s *searching) until(limit time.Duration) (context.Context, context.CancelFunc) {
	return s.before(margin, limit)
}

// all tries the seeds of the plan, and decides the test.
func (s *searching) all() {
	s.t.Helper()
	defer s.publish()
	failure := s.withinBudget(s.plan)
	s.countAborted(failure)
	if s.plan.checksSetup {
		s.finishSetup(failure)
		return
	}
	if s.plan.Rules {
		s.finishRule(failure)
		return
	}
	// An expected bug may need a fault that only drawn tests have. These cannot fail a test that would pass without them.
	if s.plan.Expect != "" && failure.Checker != s.plan.Expect && !s.plan.Explore && s.plan.canExplore() {
		drawn := s.withinBudget(s.plan.exploring())
		if drawn.Checker == s.plan.Expect {
			failure = drawn
		}
	}
	s.finish(failure)
}

// withinBudget is [searching.sweep] for the budget of a plan.
func (s *searching) withinBudget(plan *Plan) message {
	ctx, cancel := s.until(plan.Budget)
	defer cancel()
	return s.sweep(ctx, plan, wanted{Report: true})
}

// sweep tries the seeds of a plan until one fails, and returns its message. Each core has a simulator, since a bubble
// does not profit from a second core.
func (s *searching) sweep(ctx context.Context, plan *Plan, want wanted) (failure message) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	simulators := min(runtime.GOMAXPROCS(0), plan.Seeds)
	var all sync.WaitGroup
	var failed sync.Once
	for i := range simulators {
		all.Go(func() {
			last := s.run(ctx, share{
				Call: s.call, Seed: plan.textOf(uint64(1 + i)), Step: uint64(simulators),
				Runs: (plan.Seeds-1-i)/simulators + 1, Each: 1, wanted: want,
			}, s.count)
			if last.Failure != "" {
				failed.Do(func() { failure = last })
				cancel()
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
	if !m.Done {
		s.unfinished = append(s.unfinished, m.Seed)
		return
	}
	s.virtual += m.Virtual
	test := cmp.Or(m.Test, &tally.Test{Outcome: tally.Failed})
	isFirst := s.tally.Count(test.Outcome) == 0
	switch test.Outcome {
	case tally.Passed:
		if isFirst {
			s.passed = m
		}
		if isFirst || len(m.Unchecked) < len(s.unchecked) {
			s.unchecked = m.Unchecked
		}
	case tally.Undecided:
		if isFirst || test.Obstacle.Status != rundir.StatusValid {
			s.undecided = m
		}
	}
	s.tally.Heed(*test)
	s.tally.Add(test.Outcome, 1)
}

// finish decides the test.
func (s *searching) finish(failure message) {
	s.t.Helper()
	took := time.Since(s.began)
	tried := s.describe(took)
	verdict := s.tally.Verdict()
	if failure.Failure == "" {
		s.result.Verdict = verdict
	}
	switch {
	case s.plan.Expect != "" && failure.Checker == s.plan.Expect:
		s.t.Logf("as expected:\n%s", failure.Failure)
	case s.plan.Expect != "" && failure.Failure == "":
		s.t.Fatalf("%s found no violation, but was expected to (%s)", s.plan.Expect, tried)
	case failure.Failure != "":
		s.t.Fatalf("%s\n(%s)", s.explain(failure), tried)
	case s.tally.Tests() == 0:
		s.t.Fatalf("no seed was completed within %s: raise -timeout or Budget (%s)", took.Round(time.Second), tried)
	case verdict.Status != rundir.StatusValid:
		s.t.Fatalf("%s (%s)", verdict.Reason, tried)
	}
	s.t.Log(tried)
	for _, warning := range s.tally.Warnings() {
		s.t.Log("warning: " + warning)
	}
	for _, caveat := range s.tally.Caveats() {
		s.t.Log(caveat)
	}
	if s.unchecked != "" && failure.Failure == "" {
		s.t.Log(s.unchecked)
	}
}

// describe says what was tried, and which seeds have no result.
func (s *searching) describe(took time.Duration) string {
	tests := s.tally.Tests()
	text := fmt.Sprintf("%d of %d seeds, %s of virtual time in %s, %.0f times as fast", tests, max(s.plan.Seeds, tests),
		s.virtual.Round(time.Second), took.Round(time.Second/10), s.virtual.Seconds()/took.Seconds())
	if len(s.unfinished) > 0 {
		text += fmt.Sprintf("; unfinished when the time ended, and not judged: seeds %d", s.unfinished)
	}
	if undecided := s.tally.Count(tally.Undecided); undecided > 0 {
		text += fmt.Sprintf("; %d undecided: seed %d: %s", undecided, s.undecided.Seed, s.undecided.Why)
	}
	return text
}
