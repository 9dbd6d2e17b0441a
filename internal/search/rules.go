package search

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/memory"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/run/aside"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/mistakes"
	"github.com/capsize-raft/capsize/reports"
)

// Rules is like [Run], but runs only the scripts of some rules of Raft, each once and however long that takes. A name
// selects a rule or a topic, and without names all rules run. The scripts choose the faults, the workload and the
// number of nodes, whatever the plan has.
func Rules(ctx context.Context, o Options, names []string) (*reports.Exploration, error) {
	selected, err := selectRules(names)
	if err != nil {
		return nil, err
	}
	set := o.userSet()
	maps.DeleteFunc(set, func(key *plankey.Key, _ bool) bool {
		return key == plankey.Nodes || key.Is(plankey.ExcludesScripts)
	})
	o.IsSet = set.HasNamed
	o.Plan.Nemesis = harness.DefaultPlan().Nemesis
	o.Plan.Workload = o.Plan.DefaultWorkload()
	o.Plan.Schedule = ""
	o.Plan.UpgradeTo = ""
	o.Budget = 24 * time.Hour
	o.Collect = true
	o.onlyRules = selected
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

// allowsScripts reports whether the options leave it to a search to run scripts beside its drawn tests.
func (s *search) allowsScripts() bool {
	return s.Tests == 0 && !s.set.HasAny(plankey.ExcludesScripts)
}

// hasScripts reports whether a calibrated search runs scripts. They need a system that replaces its leader.
func (s *search) hasScripts() bool {
	elects := s.result.Calibration != nil && s.result.Calibration.Election > 0
	return elects && s.allowsScripts()
}

// ownRules returns the rules that this search, or this shard of it, tests if the system replaces its leader.
func (s *search) ownRules() (own []rules.Rule) {
	if s.onlyRules != nil || !s.allowsScripts() {
		return s.onlyRules
	}
	for i := s.Shard - 1; i < len(rules.All); i += s.Shards {
		own = append(own, rules.All[i])
	}
	return own
}

// item is a rule with its line of the checklist.
type item struct {
	rules.Rule
	line *reports.Rule
}

// isUrgent reports whether a rule begins directly after the calibration at the latest. A rule with further rounds does,
// because it takes long, and no drawn test reaches those rounds. So does the only rule with an orderly stop.
func (it item) isUrgent() bool {
	return slices.Contains(firstRules, it.Name) || len(it.Sequels) > 0 || it.Name == "open-request-not-denied"
}

// newChecklist returns the lines of rules that have not run, and their items in the order in which they are to run.
func newChecklist(own []rules.Rule, runsAll bool) (reports.Checklist, []item) {
	lines := lists.Map(own, func(rule rules.Rule) reports.Rule {
		return reports.Rule{
			Name: rule.Name, Topic: rule.Topic, Section: rule.Section, Statement: rule.Statement,
			Situation: rule.Situation,
			Result:    reports.RuleNotReached, Why: "the search ended first", NotTried: true,
		}
	})
	return lines, lists.Map(runningOrder(own, runsAll), func(i int) item { return item{own[i], &lines[i]} })
}

// calibrateBesideRules calibrates, and starts the scripts that need no measured time as soon as the system has served.
// It returns the rules that have not begun. A search has none if the system does not replace its leader.
func (s *search) calibrateBesideRules(ctx context.Context) (waiting []item, err error) {
	lines, waiting := newChecklist(s.ownRules(), s.onlyRules != nil)
	scripts, cancelScripts := context.WithCancel(ctx)
	calibrating, endCalibration := context.WithCancel(context.Background())
	calibrated := make(chan struct{})
	defer close(calibrated)
	var starting sync.WaitGroup
	startEarlyRules := func() {
		most := int(s.Budget / budgetPerEarlyRule)
		for len(waiting) > 0 && waiting[0].Early && len(lines)-len(waiting) < most && s.testers.awaitRoom(calibrating) {
			next := waiting[0]
			waiting = waiting[1:]
			s.start(func() error { return s.testRuleEarly(scripts, next, calibrated) })
		}
	}
	hasServed := false
	err = s.calibrate(ctx, func(start time.Duration) {
		hasServed = true
		if s.followsLoad {
			s.testers.load = newLoad(busyTime, s.stalls.Total, memory.Available, start)
		}
		starting.Go(startEarlyRules)
	})
	endCalibration()
	starting.Wait()
	hasRules := s.onlyRules != nil || s.hasScripts()
	if err != nil || !hasRules {
		cancelScripts()
		return nil, err
	}
	context.AfterFunc(ctx, cancelScripts)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Rules = lines
	if !hasServed {
		for i := range lines {
			lines[i].Why = "it was not run, because the search ended with its first test"
		}
		return nil, nil
	}
	slices.SortStableFunc(waiting, func(a, b item) int { return lists.TrueFirst(a.isUrgent(), b.isUrgent()) })
	return waiting, nil
}

// The rules could take all of a short budget, so their share grows with it.
const (
	// The first drawn tests have what no script has, such as watches and a large state.
	firstRulesPerDrawnTest = 3
	maxRulesPerDrawnTest   = 12
	// For each budgetPerRule of the budget, one rule begins between two drawn tests.
	budgetPerRule = 5 * time.Second
	// For each budgetPerEarlyRule, one rule begins during the calibration, when its duration is still unknown.
	budgetPerEarlyRule = 5 * time.Second
)

// rulesPerDrawnTest returns how many scripts of rules begin for each drawn test.
func (s *search) rulesPerDrawnTest() int {
	return min(max(int(s.Budget/budgetPerRule), 1), maxRulesPerDrawnTest)
}

// startRules starts the scripts of rules, as long as they can end within the budget. The rules may take all of that, so
// a search starts its likely cells and some drawn tests between them.
func (s *search) startRules(ctx, budget context.Context, items []item) {
	hasRoom := func() bool { return s.testers.await(budget) && s.hasTimeFor(ruleElections) }
	begun, drawnTests, nextDrawn := 0, 0, 1
	for _, it := range items {
		t, applies := s.testOf(it)
		if !applies || !hasRoom() {
			continue
		}
		s.start(func() error { return s.testRule(budget, it, t) })
		begun++
		if s.onlyRules != nil {
			continue
		}
		if begun >= nextDrawn && hasRoom() {
			s.start(func() error { return s.testNext(ctx, budget) })
			drawnTests++
			nextDrawn += min(firstRulesPerDrawnTest*drawnTests, s.rulesPerDrawnTest())
		}
		if s.hasUntriedLikelyCell() && hasRoom() {
			s.startCell(budget)
		}
		s.startLifecycleIfDue(budget)
		s.startDiskErrorIfDue(budget)
	}
}

// The scripts of rules and of cells last about this many election times.
const ruleElections, cellElections = 6, 12

// hasTimeFor reports whether a script that lasts some elections can end within the budget.
func (s *search) hasTimeFor(elections time.Duration) bool {
	overhead := s.meanOverhead()
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.timing.wallClock || s.left() >= overhead+elections*s.system.Election
}

// firstRules begin a search, because a slow system has time for only a few, and those must include crashes.
var firstRules = []string{"log-survives-power-loss", "leader-is-replaced", "log-survives-restart"}

// firstLateRules do not wait for their turns. They are long, public reports have bugs in their situations, and no drawn
// test is likely to reach those.
var firstLateRules = []string{
	"crash-in-term-write", "vote-survives-timeout", "snapshot-under-load", "one-change-at-a-time",
	"replaced-write-not-denied",
}

// runningOrder returns the positions of rules in the order in which they run. The topics take turns, so that a short
// search has some of each. If all rules run in any case, the longest of the scripts that need the calibration come
// first, so that no processor is idle while the last ones end.
func runningOrder(all []rules.Rule, runsAll bool) (order []int) {
	type priority struct{ group, rounds, turn int }
	var priorities []priority
	seen := make(map[string]int)
	// Each of these rules costs its topic a turn.
	for _, name := range firstLateRules {
		rule, _ := rules.Named(name)
		seen[rule.Topic]++
	}
	for i, rule := range all {
		p := priority{turn: seen[rule.Topic]}
		switch {
		case slices.Contains(firstRules, rule.Name):
			p.turn = slices.Index(firstRules, rule.Name)
		case rule.Early:
			p.group = 1
		case runsAll:
			p.group = 2
			p.rounds = max(rule.Rounds, 1) * max(rule.Repeats, 1)
		case slices.Contains(firstLateRules, rule.Name):
			p = priority{group: 2}
		default:
			p.group = 2
		}
		order = append(order, i)
		priorities = append(priorities, p)
		seen[rule.Topic]++
	}
	slices.SortStableFunc(order, func(i, j int) int {
		a, b := priorities[i], priorities[j]
		return cmp.Or(a.group-b.group, b.rounds-a.rounds, a.turn-b.turn)
	})
	return order
}

// testOf returns the test of a rule, or else says in its line why the rule does not apply.
func (s *search) testOf(it item) (t test, applies bool) {
	position := slices.IndexFunc(rules.All, func(other rules.Rule) bool { return other.Name == it.Name })
	s.mu.Lock()
	defer s.mu.Unlock()
	t, support := s.scriptTest(it.Rule, s.Plan.Seed+firstRuleSeed+uint64(position))
	if !support.Works {
		it.line.Result = reports.RuleNotApplicable
		it.line.NotTried = false
		it.line.Why = support.Why
		it.line.Lack = support.Lack
	}
	return t, support.Works
}

// testRuleEarly runs the script of a rule before the calibration has ended. Its limits may be too short for the system,
// so the script runs again unless its result does not depend on them.
func (s *search) testRuleEarly(ctx context.Context, it item, calibrated <-chan struct{}) error {
	t, applies := s.testOf(it)
	if !applies {
		return nil
	}
	o, err := s.run(ctx, t)
	<-calibrated
	if err != nil {
		return err
	}
	// A violation counts even if no other script will run.
	isWanted := s.result.Rules != nil || o.violation(nil) != nil
	if isWanted && o.standsWithAnyLimits() {
		s.recordRule(it, o)
		return nil
	}
	discard(o.run.Dir)
	t, applies = s.testOf(it)
	if !applies || ctx.Err() != nil {
		return nil
	}
	return s.testRule(ctx, it, t)
}

// standsWithAnyLimits reports whether a test has passed, or has found a violation that does not depend on time.
func (o *outcome) standsWithAnyLimits() bool {
	if violation := o.violation(nil); violation != nil {
		return !violation.Timed
	}
	return o.decided()
}

func (s *search) testRule(ctx context.Context, it item, t test) error {
	return s.runAndRecord(ctx, t, func(o *outcome) { s.recordRule(it, o) })
}

// recordRule adds the run of a script to the result, and fills in its line of the checklist.
func (s *search) recordRule(it item, o *outcome) {
	line := it.line
	reach := it.With(o.faults.Script.May).ReachIn(o.run.History)
	line.Took = o.took
	line.Result, line.Why = s.resultOf(o, reach)
	line.NotTried = o.interrupted && line.Result == reports.RuleNotReached && !o.hasFindings()
	if line.Result != reports.RuleNotApplicable {
		observeSituation(line, reach)
	}
	if line.Result == reports.RuleNotApplicable || reach.Witness {
		line.Lack = faultspec.SystemLacks
	}
	if line.Result == reports.RuleHeld {
		line.Story = lists.Map(reach.Story, func(m evidence.Move) string { return reports.Lines(m.String()) })
	}
	s.learnFrom(o, reach)
	s.repeatIfHeld(it.Rule, line.Result)
	switch {
	case reach.Why == "" || o.hasFindings():
		s.record(o)
	case s.onlyRules != nil && line.Result == reports.RuleNotReached:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.keep(o)
		line.Report = o.report()
	default:
		// The checklist already says that this run has tested nothing.
		discard(o.run.Dir)
	}
}

// learnFrom adds to the result what a script has found out about the system. Only scripts write keys that can be found
// in the files, so the first one that finds them completes the calibration.
func (s *search) learnFrom(o *outcome, reach rules.Reach) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reach.Serial != "" {
		s.note("%s", reach.Serial)
	}
	measured := s.result.Calibration
	if measured == nil || measured.KeysVisible {
		return
	}
	var pairs histories.Pairing
	for i := range o.run.History {
		e := &o.run.History[i]
		if invoke := pairs.Add(e); invoke != nil && e.Type == histories.OK {
			key, _ := follow.KeyOf(histories.Operation{Key: invoke.Key, Input: invoke.Value})
			measured.KeysLag, measured.KeysVisible = o.run.Keys.Lag(key, e.Time)
			return
		}
	}
}

// observeSituation says in a line what its script has observed.
func observeSituation(line *reports.Rule, reach rules.Reach) {
	line.Evidence = lists.Map(reach.Evidence, reports.Lines)
	switch {
	case reach.Forbidden:
		line.Observed = reports.SituationUnobserved
	case reach.Why != "":
		line.Observed = reports.SituationAbsent
	case reach.Unobserved != "":
		line.Observed = reports.SituationUnobserved
	default:
		line.Observed = reports.SituationConfirmed
	}
}

// firstRuleSeed separates the seeds of the rules from the seeds of the calibration, because they name the runs.
const firstRuleSeed = 100

// hasFindings reports whether a run matters to its search even if its script has not reached its situation.
func (o *outcome) hasFindings() bool {
	test := tally.Classify(o.judgement)
	isAlarming := len(test.Warnings) > 0 && !o.interrupted || o.stuck
	return isAlarming || test.Outcome != tally.Undecided || test.Obstacle.Status != harness.StatusValid || o.hasKnown()
}

func (o *outcome) hasKnown() bool { return len(known.Occurred(o.judgement.Known)) > 0 }

// resultOf returns what the run of a script says about its rule.
func (s *search) resultOf(o *outcome, reach rules.Reach) (result reports.RuleResult, why string) {
	violation := s.violationOf(o)
	switch {
	case o.suspect(violation):
		return reports.RuleNotReached, "the machine was overloaded: " + o.title()
	case violation != nil:
		// [search.blameRules] corrects this if the test is the first with its bug.
		return reports.RuleNotReached, "its run failed like an earlier test: " + o.title()
	case o.hasKnown():
		return reports.RuleNotReached, "a known finding occurred"
	case o.stuck:
		return reports.RuleNotReached, errStuck.Error()
	case o.interrupted && !o.decided():
		return reports.RuleNotReached, "the search ended first"
	case o.nodeDidNotStart() && o.plan.Nodes != calibrationNodes:
		return reports.RuleNotReached, clustersOf(o.plan.Nodes) + " do not start" +
			s.ofFile("; `cluster-sizes` lists those that do")
	case len(o.judgement.Failures) > 0:
		return reports.RuleNotReached, o.title()
	}
	undecided := ""
	if !o.decided() {
		undecided = cmp.Or(o.judgement.Headline, "its run is undecided")
	}
	line := withUnjudgedPairs(checklist.LineOf(reach, undecided, o.lowersSnapshots()), o)
	switch {
	case reach.NoSnapshot && o.lowersSnapshots():
		line.Why += ", although the test had " + lists.And(lists.Filter(o.plan.Settings, snapshotSetting.MatchString)) +
			s.ofFile(`; log a line such as "installed a snapshot" when a node gets one`)
	case reach.NoSnapshot:
		line.Why += s.ofFile("; `vary` has no threshold for snapshots")
	}
	return reports.RuleResult(line.Result), reports.Lines(line.Why)
}

// ofFile returns advice about a key of the system file, or "" if the user has no such file.
func (s *search) ofFile(advice string) string {
	if s.Plan.SystemFile == "" {
		return ""
	}
	return advice
}

// lowersSnapshots reports whether the test has a setting that makes snapshots frequent.
func (t *test) lowersSnapshots() bool {
	return slices.ContainsFunc(t.plan.Settings, snapshotSetting.MatchString)
}

// rule returns the rule of the test's script, or "" if it has none.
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
	s.blameRules()
	if len(r.Rules) == 0 && len(r.Failures) == 0 && r.Calibration != nil {
		r.RulesLeftOut = len(lists.Filter(rules.All, func(rule rules.Rule) bool { return s.whyUntestable(rule) == "" }))
	}
	var count checklist.Count
	for _, line := range r.Rules {
		switch {
		case isOnlySetAside(line):
			// A correct system must be able to pass, even if its habit shows in every script.
			count.Add(checklist.Line{Result: checklist.Held})
		case line.Lack == "":
			count.Add(checklist.Line{Result: checklist.Result(line.Result)})
		}
	}
	if s.onlyRules != nil && !count.IsEnough() && len(r.Failures) == 0 {
		s.tally.Obstruct(harness.StatusUnknown, "Too few rules were reached")
	}
}

// isOnlySetAside reports whether a rule would have held if its valid run had not set something aside. A rule about
// reads does not count, because the system may not promise it at all.
func isOnlySetAside(line reports.Rule) bool {
	rule, _ := rules.Named(line.Name)
	return line.Result == reports.RuleNotApplicable && strings.HasPrefix(line.Why, aside.Prefix) && !rule.Reads
}

// summarizeRules lets the headline count the results of the rules. The advice of a search is about its drawn tests.
func (s *search) summarizeRules() {
	r := &s.result
	if s.onlyRules == nil {
		r.Headline += r.Rules.Omissions(faultspec.MachineLacks)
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
	if r.Status == int(harness.StatusValid) && len(r.SetAside) > 0 {
		r.Headline += "; " + aside.Describe(r.SetAside)
	}
	r.Headline += r.Rules.Omissions(faultspec.MachineLacks, faultspec.ClusterLacks, faultspec.SystemLacks)
}
