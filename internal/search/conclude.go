package search

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/publish"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// confirmations is how often a violation on an overloaded machine is repeated.
const confirmations = 2

// confirm repeats each suspect while no other test runs. It becomes a failure if it happens on a machine that is not
// overloaded. Otherwise its test is undecided, and so is the search unless a repetition has passed.
func (s *search) confirm(ctx context.Context) error {
	for _, suspect := range s.suspects {
		again, err := s.repeatAlone(ctx, suspect)
		if err != nil {
			return err
		}
		if again == tally.Violation {
			discard(suspect.run.Dir)
			continue
		}
		s.tally.Add(tally.Undecided, 1)
		tally.CollectUndecided(&s.result, reports.Undecided{
			Reason: "overloaded machine", Tests: 1, Example: suspect.title(), Report: suspect.report(),
		})
		if again != tally.Passed {
			s.tally.Obstruct(harness.StatusUnknown,
				"The system did not answer in time, but the machine was overloaded, which may be the cause")
		}
	}
	return nil
}

// repeatAlone repeats a suspect, and records its violation if that happens again.
func (s *search) repeatAlone(ctx context.Context, suspect *outcome) (tally.Outcome, error) {
	result := tally.Undecided
	for range confirmations {
		if s.hasFoundEnough() {
			break
		}
		overloaded := s.stalls.Watch()
		if !wait.Sleep(ctx, time.Second) || overloaded() {
			// A repetition would prove nothing if the machine is overloaded even without a test.
			continue
		}
		s.say("repeating alone: %s", suspect.title())
		again, err := s.run(ctx, suspect.test)
		if err != nil {
			return result, err
		}
		if s.hasFailed(again) {
			first := s.addFailure(again, s.violationOf(again))
			if !first {
				discard(again.run.Dir)
			}
			return tally.Violation, nil
		}
		if again.decided() {
			result = tally.Passed
		}
		discard(again.run.Dir)
	}
	return result, nil
}

// conclude completes the result.
func (s *search) conclude(interrupted bool) {
	if problem := s.storage.problem(); problem != "" {
		s.tally.Obstruct(harness.StatusUnknown, problem)
	}
	r := &s.result
	r.Coverage = s.coverage.Result(s.scope())
	s.changed.Report(&r.Coverage)
	if total := s.testingTime + s.overhead; total > 0 {
		r.Outside = float64(s.overhead) / float64(total)
	}
	if interrupted {
		s.tally.Interrupt()
	}
	if r.Calibration != nil {
		s.nameUndecidedValues()
	}
	s.tally.Conclude(r)
	if len(r.Failures) == 0 && r.Calibration != nil {
		r.Advice = s.advice()
	}
}

// save writes the files of the search, and points runs/latest to the run that a person will look at first.
func (s *search) save() error {
	r := &s.result
	r.Latest = s.lastRun
	if len(r.Failures) > 0 {
		r.Latest = r.Failures[0].Run.Dir
	}
	for i, listed := range r.Coverage.Listed {
		if !files.Exists(listed.Report) {
			r.Coverage.Listed[i].Report = ""
		}
	}
	return publish.Exploration(s.Plan.Runs, r)
}
