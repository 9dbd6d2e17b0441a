// Package rulelist is the source that plays the script of each rule of Raft once, and fills in the checklist.
package rulelist

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// Source has the rules of a search, or of its shard.
type Source struct {
	subject *subject.Subject
	// note adds a remark to the result of the search.
	note func(format string, args ...any)
	// onResult gets the result of each rule whose script has run.
	onResult func(rules.Rule, reports.RuleResult)

	lines  reports.Checklist
	byName map[string]item
	// waiting has the rules that have not begun, in the order in which they are to run.
	waiting []item
	// isListed is true once the calibration has shown that the result has a checklist.
	isListed bool
}

// New returns the source of a search that is not calibrated yet. It passes remarks about the system to note, and the
// result of each rule to onResult.
func New(of *subject.Subject, note func(string, ...any), onResult func(rules.Rule, reports.RuleResult)) *Source {
	s := &Source{subject: of, note: note, onResult: onResult, byName: make(map[string]item)}
	s.lines, s.waiting = newChecklist(s.ownRules(), of.OnlyRules != nil)
	for _, it := range s.waiting {
		s.byName[it.Name] = it
	}
	return s
}

// HasEarly reports whether the next rule needs no measured time, and so can begin during the calibration.
func (s *Source) HasEarly() bool { return len(s.waiting) > 0 && s.waiting[0].Early }

// Take removes the next rule from those that wait, and returns its name. There must be one.
func (s *Source) Take() string {
	name := s.waiting[0].Name
	s.waiting = s.waiting[1:]
	return name
}

// EndCalibration lets the other rules begin. isListed is false if the search turns out to have no checklist, and
// hasServed is false if it has ended with its first test.
func (s *Source) EndCalibration(isListed, hasServed bool) {
	s.isListed = isListed
	if !isListed || !hasServed {
		s.waiting = nil
	}
	if !hasServed {
		for i := range s.lines {
			s.lines[i].Why = "it was not run, because the search ended with its first test"
		}
	}
	slices.SortStableFunc(s.waiting, func(a, b item) int { return lists.TrueFirst(a.isUrgent(), b.isUrgent()) })
}

// IsListed reports whether the result of a calibrated search has a checklist.
func (s *Source) IsListed() bool { return s.isListed }

// WaitingRounds returns the number of rounds in the scripts that apply to the system and have not begun. Like
// [Source.TestOf], it marks the lines of the waiting rules that do not apply.
func (s *Source) WaitingRounds() (rounds int) {
	for _, it := range s.waiting {
		if t := s.TestOf(it.Name); t != nil {
			rounds += max(it.With(t.Faults.Script.May).Rounds, 1) * max(it.Repeats, 1)
		}
	}
	return rounds
}

// Next returns the test of the next rule that applies to the system.
func (s *Source) Next() (*trial.Test, error) {
	for len(s.waiting) > 0 {
		if t := s.TestOf(s.Take()); t != nil {
			return t, nil
		}
	}
	return nil, nil
}

// TestOf returns the test of a rule. If the rule does not apply, it says why in its line, and returns nil.
func (s *Source) TestOf(name string) *trial.Test {
	it := s.byName[name]
	position := slices.IndexFunc(rules.All, func(other rules.Rule) bool { return other.Name == name })
	t, support := s.subject.ScriptTest(it.Rule, s.subject.Plan.Seed+subject.FirstRuleSeed+uint64(position))
	if support.Works {
		return &t
	}
	it.line.Result = reports.RuleNotApplicable
	it.line.NotTried = false
	it.line.Why = support.Why
	it.line.Lack = support.Lack
	return nil
}

// Observe fills in the line of a rule. A test that has missed its situation counts only if it affects the result of the
// search. In a search of rules its run is kept, so that the user can see why the rule was not reached.
func (s *Source) Observe(o *trial.Outcome) sources.Use {
	it := s.byName[o.Rule()]
	line := it.line
	reach := it.With(o.Faults.Script.May).ReachIn(o.Run.History)
	line.Took = o.Took
	line.Result, line.Why = s.resultOf(o, reach)
	line.NotTried = o.Interrupted && line.Result == reports.RuleNotReached && !o.AffectsResult()
	if line.Result != reports.RuleNotApplicable {
		ObserveSituation(line, reach)
	}
	if line.Result == reports.RuleNotApplicable || reach.Witness {
		line.Lack = faultspec.SystemLacks
	}
	if line.Result == reports.RuleHeld {
		line.Story = lists.Map(reach.Story, func(m evidence.Move) string { return reports.Lines(m.String()) })
	}
	s.learnFrom(o, reach)
	s.onResult(it.Rule, line.Result)
	switch {
	case reach.Why == "" || o.AffectsResult():
		return sources.Count
	case s.subject.OnlyRules != nil && line.Result == reports.RuleNotReached:
		line.Report = o.Report()
		return sources.Keep
	default:
		// The checklist already says that this run has tested nothing.
		return sources.Discard
	}
}

// Report adds the checklist. A rule for which there was no time is untried, unless it does not apply anyway.
func (s *Source) Report(result *reports.Exploration) {
	if !s.isListed {
		return
	}
	for _, it := range s.waiting {
		// The test is not needed. TestOf marks the line of a rule that does not apply.
		s.TestOf(it.Name)
	}
	result.Rules = s.lines
}
