package search

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/known"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/rules"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/reports"
)

// Rules is like [Run], but runs only the scripts of some rules of Raft, each once and however long that takes. A name
// is that of a rule or of a topic, and without names all rules run. The scripts choose the faults, the workload and the
// number of nodes, whatever the plan has.
func Rules(ctx context.Context, o Options, names []string) (*reports.Exploration, error) {
	selected, err := selectRules(names)
	if err != nil {
		return nil, err
	}
	isSet := o.IsSet
	if isSet == nil {
		isSet = ChangedKeys(o.Plan)
	}
	o.IsSet = func(key string) bool { return key != "nodes" && !slices.Contains(scriptKeys, key) && isSet(key) }
	o.Plan.Nemesis = harness.DefaultPlan().Nemesis
	o.Plan.Workload = o.Plan.DefaultWorkload()
	o.Plan.Schedule = ""
	o.Plan.UpgradeTo = ""
	o.Budget = 24 * time.Hour
	o.Collect = true
	o.only = selected
	return Run(ctx, o)
}

func selectRules(names []string) ([]rules.Rule, error) {
	var valid []string
	for _, rule := range rules.All {
		valid = append(valid, rule.Name, rule.Topic)
	}
	for _, name := range names {
		if slices.Contains(valid, name) {
			continue
		}
		reason := fmt.Sprintf("there is no rule or topic %q: checker rules --list has them", name)
		if meant, found := mistakes.Nearest(name, valid); found {
			reason += fmt.Sprintf("; did you mean %q?", meant)
		}
		return nil, &harness.UsageError{Reason: reason}
	}
	return lists.Filter(rules.All, func(rule rules.Rule) bool {
		return len(names) == 0 || slices.Contains(names, rule.Name) || slices.Contains(names, rule.Topic)
	}), nil
}

// scriptKeys are the keys of a plan that a script replaces, so a search in which the user has set one has no scripts.
var scriptKeys = append([]string{"workload", "upgrade-to", "time-limit", "groups"}, faultKeys...)

// minBudgetForRules is the budget from which a search has the time for both scripts and drawn tests.
const minBudgetForRules = 45 * time.Second

// hasScripts reports whether a calibrated search runs scripts beside its drawn tests. They need a system that replaces
// its leader.
func (s *search) hasScripts() bool {
	elects := s.result.Calibration != nil && s.result.Calibration.Election > 0
	return elects && s.Budget >= minBudgetForRules && s.Tests == 0 && !slices.ContainsFunc(scriptKeys, s.IsSet)
}

// ownRules returns the rules that this search, or this shard of it, tests.
func (s *search) ownRules() (own []rules.Rule) {
	if s.only != nil || !s.hasScripts() {
		return s.only
	}
	for i := s.Shard - 1; i < len(rules.All); i += s.Shards {
		own = append(own, rules.All[i])
	}
	return own
}

// testRules runs the scripts of the rules. They mostly wait for timers, so as many run at a time as the search ever
// allows. None begins in the last quarter of the budget, which is left to the drawn tests.
func (s *search) testRules(ctx context.Context) error {
	own := s.ownRules()
	s.mu.Lock()
	s.result.Rules = lists.Map(own, func(rule rules.Rule) reports.Rule {
		return reports.Rule{
			Name: rule.Name, Topic: rule.Topic, Section: rule.Section, Statement: rule.Statement,
			Result: reports.RuleNotReached, Why: "the search ended first",
		}
	})
	s.mu.Unlock()
	testers, ctx := errgroup.WithContext(ctx)
	testers.SetLimit(s.most)
	if s.isCrowded { // by a heavy system, by its client programs, or by other work
		testers.SetLimit(s.Parallel)
	}
	for _, i := range topicsInTurn(own) {
		testers.Go(func() error { return s.testRule(ctx, own[i], &s.result.Rules[i]) })
	}
	return testers.Wait()
}

// topicsInTurn returns the positions of rules in the order in which they run, so that a short search has some of each
// topic.
func topicsInTurn(all []rules.Rule) (order []int) {
	var turns []int
	seen := make(map[string]int)
	for i, rule := range all {
		order = append(order, i)
		turns = append(turns, seen[rule.Topic])
		seen[rule.Topic]++
	}
	slices.SortStableFunc(order, func(a, b int) int { return turns[a] - turns[b] })
	return order
}

// testRule runs the script of a rule, and fills in its line of the checklist.
func (s *search) testRule(ctx context.Context, rule rules.Rule, line *reports.Rule) error {
	position := slices.IndexFunc(rules.All, func(other rules.Rule) bool { return other.Name == rule.Name })
	s.mu.Lock()
	t, lack := s.scriptTest(rule, s.Plan.Seed+firstRuleSeed+uint64(position))
	s.mu.Unlock()
	if lack != "" {
		line.Result = reports.RuleNotApplicable
		line.Why = lack
		return nil
	}
	if ctx.Err() != nil || s.left() < s.Budget/4 {
		return nil
	}
	o, err := s.runWithRetry(ctx, t)
	if err != nil {
		return err
	}
	reach := rule.ReachIn(o.run.History, o.run.Logs)
	line.Took = o.took
	line.Result, line.Why = s.resultOf(rule, o, reach)
	if line.Result == reports.RuleHeld {
		line.Story = lists.Map(reach.Story, func(m evidence.Move) string { return m.Text })
	}
	switch {
	case reach.Why == "" || o.hasFindings():
		s.record(o)
	case s.only != nil && line.Result == reports.RuleNotReached:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.keep(o)
		line.Report = o.report()
	default: // the checklist says that it has tested nothing
		discard(o.run.Dir)
	}
	return nil
}

// firstRuleSeed separates the seeds of the rules from those of the calibration, because they name the runs.
const firstRuleSeed = 100

// hasFindings reports whether a run matters to its search even if its script has not reached its situation.
func (o *outcome) hasFindings() bool {
	test := tally.Classify(o.judgement)
	return test.Outcome != tally.Undecided || test.Obstacle.Status != harness.StatusValid || o.hasKnown()
}

func (o *outcome) hasKnown() bool { return len(known.Occurred(o.judgement.Known)) > 0 }

// resultOf returns what the run of a script says about its rule.
func (s *search) resultOf(rule rules.Rule, o *outcome, reach rules.Reach) (result reports.RuleResult, why string) {
	violation := s.violationOf(o)
	switch {
	case o.suspect(violation):
		return reports.RuleNotReached, "the machine was overloaded: " + o.title()
	case violation != nil:
		return reports.RuleViolated, o.title()
	case o.hasKnown():
		return reports.RuleNotReached, "a known finding occurred"
	case o.interrupted && !o.decided():
		return reports.RuleNotReached, "the search ended first"
	case o.nodeDidNotStart() && rule.Size() != calibrationNodes:
		return reports.RuleNotReached, clustersOf(rule.Size()) + " do not start; `cluster-sizes` lists those that do"
	case len(o.judgement.Failures) > 0:
		return reports.RuleNotReached, o.title()
	case reach.Unfit, reach.NoSnapshot && !slices.ContainsFunc(o.plan.Settings, snapshotSetting.MatchString):
		return reports.RuleNotApplicable, reach.Why
	case reach.Why != "":
		return reports.RuleNotReached, reports.Lines(reach.Why)
	case !o.decided():
		return reports.RuleNotReached, reports.Lines(o.judgement.Headline)
	}
	return reports.RuleHeld, ""
}

// rule returns the rule of the test's script; "" if it has none.
func (t *test) rule() string {
	if t.faults.Script == nil {
		return ""
	}
	return t.faults.Script.Rule
}

// concludeRules adds the failures to the checklist. If the rules are all that the search has tested, too few that held
// make it unknown.
func (s *search) concludeRules() {
	r := &s.result
	for _, f := range r.Failures {
		if i := slices.IndexFunc(r.Rules, func(line reports.Rule) bool { return line.Name == f.Rule }); i >= 0 {
			r.Rules[i].Result = reports.RuleViolated
			r.Rules[i].Why = f.Title
			r.Rules[i].Report = f.Report
		}
	}
	held := r.Rules.Count(reports.RuleHeld)
	tooFew := held == 0 || held < heldPerUnreached*r.Rules.Count(reports.RuleNotReached)
	if s.only != nil && tooFew && len(r.Failures) == 0 {
		s.tally.Obstruct(harness.StatusUnknown, "Too few rules were reached")
	}
}

// heldPerUnreached is how many rules must have held for each one that was not reached.
const heldPerUnreached = 3

// summarizeRules lets the headline count the results of the rules. The advice of a search is about its drawn tests.
func (s *search) summarizeRules() {
	r := &s.result
	if s.only == nil {
		return
	}
	r.Budget = 0
	r.Advice = nil
	r.Coverage.Untested = nil
	if r.Status == int(harness.StatusValid) || r.Rules.Count(reports.RuleViolated) > 0 {
		r.Headline = r.Rules.String()
	} else {
		r.Headline += "; " + r.Rules.String()
	}
}
