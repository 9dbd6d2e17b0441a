package simulation

import (
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/tally"
)

// publish prints a result if checker lab has started the test. It prints none if the plan expects a failure, because
// the result would then be misread.
func (p *Plan) publish(t *testing.T, result subtests.Result) {
	if subtests.Command() == "" || os.Getenv(simulatorVariable) != "" || p.Expect != "" {
		return
	}
	if err := subtests.Write(os.Stdout, result); err != nil {
		t.Errorf("print the result: %v", err)
	}
}

// publish prints the result of the search, with the counts of its seeds.
func (s *searching) publish() {
	s.result.Tests += s.tally.Tests()
	s.result.Decided += s.tally.Count(tally.Passed) + s.tally.Count(tally.Violation)
	s.result.Virtual = s.virtual
	s.result.Warnings = s.tally.Warnings()
	s.result.Caveats = s.tally.Caveats()
	s.plan.publish(s.t, s.result)
}

// countAborted counts a seed for [searching.result] if it has crashed or hangs, because the tally has only the seeds
// that were finished.
func (s *searching) countAborted(m message) {
	if m.Failure == "" || m.Done || m.Seed == 0 {
		return
	}
	s.result.Tests++
	if m.Checker == ended {
		s.result.Decided++
	}
}

// failureOf returns the failure of a seed for [searching.result].
func (s *searching) failureOf(plan *Plan, m message) *subtests.Failure {
	f := &subtests.Failure{
		Signature: m.signature(), Dir: m.Dir, Excerpt: m.Excerpt, Output: m.Output,
		Repeat: repeatLine(s.t, plan, m.Seed),
	}
	switch {
	case m.Verdict == checkers.Invalid:
		f.Status = rundir.StatusInvalid
		f.Title = m.Why
	case m.Checker == ended:
		f.Status = rundir.StatusInvalid
		f.Title = "A node has ended the process: " + m.Why
		if first, _, _ := strings.Cut(m.Excerpt, "\n"); causes[0].MatchString(first) {
			f.Title = "A node has crashed: " + first
		}
	case m.Hangs:
		f.Status = rundir.StatusUnknown
		f.Title = "The test hangs: " + m.Why
	default:
		f.Status = rundir.StatusFailed
		f.Title = "The test cannot run"
		f.Excerpt = m.Failure
	}
	return f
}
