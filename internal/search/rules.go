package search

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/aside"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// noBudget is the budget of the rules if the user has set none. No checklist takes that long.
const noBudget = 24 * time.Hour

// Rules is like [Run], but runs only the scripts of some rules of Raft, each once and within RulesBudget. A name
// selects a rule or a topic, and without names all rules run. The scripts choose the faults, the workload and the
// number of nodes, whatever the plan has.
func Rules(ctx context.Context, runner trial.Runner, o Options, names []string) (*results.Exploration, error) {
	selected, err := SelectRules(names)
	if err != nil {
		return nil, err
	}
	o.namedRules = names
	return RunRules(ctx, runner, o, selected)
}

// RunRules is like [Rules], but does not demand that each of the rules is reached. The list may be empty, but not nil,
// because nil stands for a search with drawn tests.
func RunRules(
	ctx context.Context, runner trial.Runner, o Options, selected []rules.Rule,
) (*results.Exploration, error) {
	o.Budget = cmp.Or(o.RulesBudget, noBudget)
	o.Collect = true
	o.onlyRules = selected
	return Run(ctx, runner, o)
}

// planOfRules returns a plan in which the keys that the scripts choose have their defaults, and do not count as given.
func planOfRules(plan plans.Plan) plans.Plan {
	set := plan.Given()
	maps.DeleteFunc(set, func(key *plankey.Key, _ bool) bool {
		return key == plankey.Nodes || key.Is(plankey.ExcludesScripts)
	})
	plan.Nemesis = plans.Default().Nemesis
	plan.Workload = plan.DefaultWorkload()
	plan.Schedule = ""
	plan.UpgradeTo = ""
	return plan.WithGiven(set)
}

// SelectRules returns the rules that have one of the names as their name or topic, or all rules if there are no names.
// An unknown name is a [plans.UsageError].
func SelectRules(names []string) ([]rules.Rule, error) {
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
		if extension := filepath.Ext(name); extension == ".yaml" || extension == ".yml" {
			reason = fmt.Sprintf("there is no rule or topic %q: to test a system file, pass it with --system", name)
		}
		return nil, &plans.UsageError{Reason: reason}
	}
	return lists.Filter(rules.All, func(rule rules.Rule) bool {
		return len(names) == 0 || slices.Contains(names, rule.Name) || slices.Contains(names, rule.Topic)
	}), nil
}

// concludeRules adds the failures to the checklist. If the search is meant to run all its rules, it is unknown unless
// they were tested. If a calibrated search has neither a checklist nor a failure, it counts the rules that could have
// been tested.
func (c *conclusion) concludeRules() {
	result := &c.ledger.result
	c.blameRules()
	if len(result.Rules) == 0 && len(result.Failures) == 0 && result.Calibration != nil && c.subject.Script == "" {
		applies := func(rule rules.Rule) bool { return c.subject.WhyUntestable(rule) == "" }
		result.RulesLeftOut = len(lists.Filter(rules.All, applies))
	}
	if !c.subject.RunsAllRules() || len(result.Failures) > 0 {
		return
	}
	if reason := c.whyRulesFallShort(); reason != "" {
		c.ledger.tally.Obstruct(rundir.StatusUnknown, reason)
	}
}

// whyRulesFallShort says why a checklist without a violation does not allow the verdict valid, or returns "". A rule
// may stay unreached only if the system lacks something for it, or if a known bug ends its test.
func (c *conclusion) whyRulesFallShort() string {
	lines := c.ledger.result.Rules
	counted := countRules(lines)
	// A search also accepts systems without elections, or without any applicable rule, whose scripts reach little.
	mustReach := c.subject.OnlyRules != nil || c.subject.HasScripts() && counted.NotReached > 0
	untried := lists.Filter(lines, func(line results.Rule) bool { return line.NotTried })
	missed := slices.IndexFunc(lines, func(line results.Rule) bool {
		isMissed := line.Result == results.RuleNotReached && !line.NotTried && line.Lack == ""
		return isMissed && slices.Contains(c.namedRules, line.Name)
	})
	switch {
	case c.subject.TriesAllRules && len(untried) > 0:
		return "Stopped early, before " + words.Plural(len(untried), "rule") + " had been tried"
	case len(c.undecidedRules) > 0:
		return "No attempt has decided " + lists.And(c.undecidedRules)
	case mustReach && !counted.IsEnough():
		return "Too few rules were reached"
	case missed >= 0:
		return "The rule " + lines[missed].Name + " was not reached"
	}
	return ""
}

// countRules counts the results of the rules that decide whether enough of a checklist has held.
func countRules(lines results.Checklist) rules.LineCount {
	var counted rules.LineCount
	for _, line := range lines {
		switch {
		case isOnlySetAside(line):
			// A correct system must be able to pass, even if something is set aside in every script. This case comes
			// first, because such a line may name a lack too.
			counted.Add(rules.Line{Result: rules.Held})
		case line.Lack != "":
			// A rule for which the system or its cluster lacks something does not count at all.
		default:
			counted.Add(rules.Line{Result: rules.LineResult(line.Result)})
		}
	}
	return counted
}

// isOnlySetAside reports whether a rule would have held if its valid run had not set something aside. A rule about
// reads does not count, because the system may not promise it at all.
func isOnlySetAside(line results.Rule) bool {
	// Each line of the checklist was made from a rule, so the lookup cannot fail.
	rule, _ := rules.Named(line.Name)
	return line.IsSetAside && !rule.Reads
}

// summarizeRules adds the results of the rules to the headline. If the search has tested only rules, it also removes
// the budget, the advice and the list of untested things from the result, because these concern drawn tests.
func (c *conclusion) summarizeRules() {
	result := &c.ledger.result
	if c.subject.OnlyRules == nil {
		result.Headline += result.Rules.Omissions(faultspec.MachineLacks)
		return
	}
	result.Budget = 0
	result.Advice = nil
	result.Coverage.Untested = nil
	if result.Status == int(rundir.StatusValid) || result.Rules.Count(results.RuleViolated) > 0 {
		result.Headline = result.Rules.String()
		result.InHeadline = results.InHeadline{}
	} else {
		result.Headline += "; " + result.Rules.String()
	}
	if result.Status == int(rundir.StatusValid) && len(result.SetAside) > 0 {
		result.Headline += "; " + aside.Describe(result.SetAside)
	}
	result.Headline += result.Rules.Omissions(faultspec.MachineLacks, faultspec.ClusterLacks, faultspec.SystemLacks)
}

// estimateRules says how long the rules that have not begun will take, and whether the budget is too short for that.
func (s *search) estimateRules() {
	rounds := s.driver.rules.WaitingRounds()
	if rounds == 0 || s.subject.Calibration == nil {
		return
	}
	const ruleElections = 6
	// The load of the machine and the cost of a start show in the tests of the calibration.
	perRound := s.ledger.MeanOverhead() + ruleElections*s.subject.System.Election
	if !s.subject.Timing.WallClock {
		// Virtual election times say nothing about real time, so the mean time of the tests so far is used.
		perRound = time.Since(s.subject.Started) / time.Duration(max(1, s.ledger.tally.Tests()))
	}
	estimate := max(time.Second, time.Duration(rounds)*perRound/time.Duration(s.options.Parallel))
	text := "the remaining rules will take about " + words.Seconds(estimate)
	if s.followsLoad {
		text += ", or less if the machine has room"
	}
	if estimate > s.subject.Left() && !s.subject.TriesAllRules {
		text += "; the budget may end before them"
	}
	s.ledger.console.Sayf("%s", text)
}

// noteRulesLeft lists the rules for which the budget was too short, so that they can be passed to "checker rules".
func (c *conclusion) noteRulesLeft() {
	left := lists.Filter(c.ledger.result.Rules, func(line results.Rule) bool { return line.NotTried })
	if len(left) > 0 {
		names := lists.Join(left, " ", func(line results.Rule) string { return line.Name })
		c.ledger.note("the budget was too short for %s: %s", words.Plural(len(left), "rule"), names)
	}
}
