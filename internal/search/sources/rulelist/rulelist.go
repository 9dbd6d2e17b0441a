// Package rulelist is the source that plays the script of each rule of Raft once, and fills in the checklist.
package rulelist

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// patience has a factor for the unit of time of each attempt at a rule. A system may be slower than the calibration has
// seen. But a script also misses its situation by chance, and longer pauses make that likelier for some scripts.
var patience = [...]time.Duration{1, 2, 1, 3, 1, 1}

const (
	// maxAttempts is how often a search that runs all its rules plays a script that misses its situation.
	maxAttempts = len(patience)
	// maxWithoutVerdict is the limit for a script that reaches its situation in a run without a verdict. One such run can
	// be an accident, but several show that the rule cannot be checked.
	maxWithoutVerdict = 3
)

// Source has the rules of a search, or of its shard.
type Source struct {
	subject *subject.Subject
	// note adds a remark to the result of the search.
	note func(format string, args ...any)
	// onResult gets the result of each rule whose script has run.
	onResult func(rules.Rule, results.RuleResult)

	// lines is the checklist, with one line for each rule of this source.
	lines results.Checklist
	// byName has all rules of this source, including those that have begun. They point into lines.
	byName map[string]listedRule
	// waiting has the rules that have not begun.
	waiting []listedRule
	// undecidedRuns counts, for each rule, the runs that have missed its situation or have no verdict.
	undecidedRuns map[string]int
	// isUndecided has the rules whose latest run was such a one.
	isUndecided map[string]bool
	// isListed is true once the calibration has shown that the result has a checklist. Until then only the rules that
	// need no measured time are offered.
	isListed bool
}

// New returns the source of a search that is not calibrated yet. It passes remarks about the system to note, and the
// result of each rule to onResult.
func New(subj *subject.Subject, note func(string, ...any), onResult func(rules.Rule, results.RuleResult)) *Source {
	s := &Source{
		subject: subj, note: note, onResult: onResult,
		byName: make(map[string]listedRule), undecidedRuns: make(map[string]int), isUndecided: make(map[string]bool),
	}
	s.lines, s.waiting = newChecklist(s.ownRules())
	for _, rule := range s.waiting {
		s.byName[rule.Name] = rule
	}
	return s
}

// EndCalibration lets the rules that need the calibration begin. isListed says
// whether the search turns out to have a checklist. hasServed says whether the system has served requests during the
// calibration; if it has not, the search ends with its first test. No further rule runs unless both are true.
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
}

// IsListed reports whether the result of a calibrated search has a checklist.
func (s *Source) IsListed() bool { return s.isListed }

// WaitingRounds returns the number of rounds in the scripts that apply to the system and have not begun. Like
// [Source.TestOf], it marks the lines of the waiting rules that do not apply.
func (s *Source) WaitingRounds() (rounds int) {
	for _, rule := range s.waiting {
		if t := s.TestOf(rule.Name); t != nil {
			rounds += playedRounds(rule.With(t.Faults.Script.May))
		}
	}
	return rounds
}

// Offers returns the rules that wait. A rule that turns out not to apply is not offered again.
func (s *Source) Offers() (offers []sources.Offer) {
	for _, rule := range s.waiting {
		if !s.isListed && !rule.Early {
			continue
		}
		offer := sources.OfScript(rule.Rule, worthOf(rule.Rule), func() (*trial.Test, error) {
			s.waiting = slices.DeleteFunc(s.waiting, func(other listedRule) bool { return other.Name == rule.Name })
			return s.TestOf(rule.Name), nil
		})
		offer.Shared = append(offer.Shared, rule.Topic)
		offer.IgnoresBudget = s.subject.TriesAllRules
		offers = append(offers, offer)
	}
	return offers
}

// TestOf returns the test of a rule. If the rule does not apply, it says why in its line, and returns nil.
func (s *Source) TestOf(name string) *trial.Test {
	rule := s.byName[name]
	t, support := s.scriptTest(rule.Rule)
	if !support.Works {
		rule.markNotApplicable(support)
		return nil
	}
	return &t
}

// scriptTest returns the test of a rule, which is usable only if the system supports it. Its seed depends on the
// position of the rule among all rules, so it is the same in whichever shard or order the rule runs. Each further
// attempt has another one, and its own [patience].
func (s *Source) scriptTest(rule rules.Rule) (trial.Test, schedule.Support) {
	position := slices.IndexFunc(rules.All, func(other rules.Rule) bool { return other.Name == rule.Name })
	position += s.undecidedRuns[rule.Name] * len(rules.All)
	t, support := s.subject.ScriptTest(rule, s.subject.Plan.Seed+subject.FirstRuleSeed+uint64(position))
	if support.Works {
		factor := patience[s.undecidedRuns[rule.Name]%maxAttempts]
		t.Faults.Script.Election *= factor
		t.Plan.TimeLimit *= factor
		t.OutlastsBudget = s.subject.TriesAllRules
	}
	return t, support
}

// markNotApplicable records in the line of the rule that its script cannot run, and what is missing.
func (r listedRule) markNotApplicable(support schedule.Support) {
	r.line.Result = results.RuleNotApplicable
	r.line.NotTried = false
	r.line.Why = support.Why
	r.line.Lack = support.Lack
}

// Observe fills in the line of a rule. A test that has missed its situation counts only if it affects the result of the
// search. If the search tests only rules, the run is kept, so that the user can see why the rule was not reached.
func (s *Source) Observe(o *trial.Outcome) sources.Use {
	rule := s.byName[o.Rule()]
	line := rule.line
	reach := rule.With(o.Faults.Script.May).ReachIn(o.Run.History)
	line.Took = o.Took
	line.Result, line.Why = s.resultOf(o, reach)
	line.NotTried = o.Interrupted && line.Result == results.RuleNotReached && !o.AffectsResult()
	line.IsSetAside = line.Result == results.RuleNotApplicable && reach.Why == ""
	if !line.NotTried {
		s.subject.Rotation.MarkTried(rule.Name)
	}
	if line.Result != results.RuleNotApplicable {
		ObserveSituation(line, reach)
	}
	// The script could run, so whatever is missing is the system's. That includes a node that never leads, if the
	// script has to elect it.
	if line.Result == results.RuleNotApplicable || reach.Witness {
		line.Lack = faultspec.SystemLacks
	}
	if line.Result == results.RuleHeld {
		line.Story = lists.Map(reach.Story, func(m evidence.Move) string { return mask.Lines(m.String()) })
	}
	if reach.Serial != "" {
		s.note("%s", reach.Serial)
	}
	s.measureKeysLag(o)
	s.onResult(rule.Rule, line.Result)
	s.isUndecided[rule.Name] = leavesUndecided(o, line, reach)
	if s.isUndecided[rule.Name] && s.subject.RunsAllRules() {
		s.undecidedRuns[rule.Name]++
		limit := maxAttempts
		if reach.Why == "" && !reach.LacksRound {
			limit = maxWithoutVerdict
		}
		if s.undecidedRuns[rule.Name] < limit {
			s.waiting = append(s.waiting, rule)
		}
	}
	switch {
	case reach.Why == "" || o.AffectsResult():
		return sources.Count
	case s.subject.OnlyRules != nil && line.Result == results.RuleNotReached:
		line.Report = o.Report()
		return sources.Keep
	default:
		// The checklist already says that this run has tested nothing.
		return sources.Discard
	}
}

// leavesUndecided reports whether a test has run to its end without testing its rule in full, although nothing in its
// record prevents that. A lack of the system prevents it, and so does a finding that the user has accepted.
func leavesUndecided(o *trial.Outcome, line *results.Rule, reach rules.Reach) bool {
	if line.Lack != "" || o.Interrupted || o.HasKnown() || o.Violation(nil) != nil {
		return false
	}
	return line.Result == results.RuleNotReached || reach.LacksRound
}

// Undecided returns the names of the rules that no attempt has tested in full.
func (s *Source) Undecided() []string {
	names := lists.Map(s.lines, func(line results.Rule) string { return line.Name })
	return lists.Filter(names, func(name string) bool { return s.isUndecided[name] })
}

// Report adds the checklist. A rule for which there was no time is untried, unless it does not apply anyway.
func (s *Source) Report(result *results.Exploration) {
	if !s.isListed {
		return
	}
	for _, rule := range s.waiting {
		if _, support := s.scriptTest(rule.Rule); !support.Works {
			rule.markNotApplicable(support)
		}
	}
	result.Rules = s.lines
}
