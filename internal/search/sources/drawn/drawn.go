// Package drawn is the source of the tests whose workload, nodes, settings and faults are drawn from a seed. A short
// search has too few tests to leave the most useful ones to chance, so some positions of the sequence have fixed
// faults.
package drawn

import (
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/search/explore"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// Progress is what the tests of all sources have shown so far.
type Progress interface {
	// Events returns the events at which a test can aim its faults.
	Events() []explore.Event
	// Faults returns how often each fault has taken effect, by its name.
	Faults() map[string]int
	// MeanOverhead returns how long it takes to start, stop and judge a test.
	MeanOverhead() time.Duration
	// Slowness returns the real time of all tests divided by the length of their histories, or 0 before the first one.
	Slowness() float64
	// LeaveOut records a kind of test that the search cannot run, so that the verdict names it.
	LeaveOut(what string)
}

// Source draws tests.
type Source struct {
	subject  *subject.Subject
	progress Progress
	preloads preloadState
	// manyGroupsTook adds up the real time of the tests with more than fewGroups.
	manyGroupsTook time.Duration
}

// New returns the source of a search. The subject must be calibrated before the first test is drawn.
func New(s *subject.Subject, progress Progress) *Source {
	return &Source{subject: s, progress: progress}
}

// Next draws the next test of this shard. It fails if the system allows none of many plans in a row.
func (s *Source) Next() (*trial.Test, error) {
	var err error
	for range maxRejected {
		next := s.drawSeed(s.subject.NextSeed(), s.progress.MeanOverhead())
		err = s.subject.Runner.Validate(next)
		if err == nil {
			next.HasDrawnValues = true
			return &next, nil
		}
		// If the number of nodes alone is invalid, no test will have it, which the user should learn.
		if s.subject.ValidateSize(next.Plan.Nodes) != nil {
			s.progress.LeaveOut(trial.ClustersOf(next.Plan.Nodes) + ", which the description of the system does not allow")
		}
	}
	return nil, fmt.Errorf("draw a test: %w", err)
}

// Observe measures the kinds of test that get only a share of the time. A stuck test says nothing about their cost.
func (s *Source) Observe(o *trial.Outcome) sources.Use {
	if o.Stuck {
		return sources.Count
	}
	s.measurePreload(o)
	if o.Plan.Groups > fewGroups {
		s.manyGroupsTook += o.Took
	}
	return sources.Count
}

// HasPreloaded reports whether a test with a large initial state has been drawn.
func (s *Source) HasPreloaded() bool { return s.preloads.drawn > 0 }
