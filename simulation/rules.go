package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/run/observer"
	"github.com/capsize-raft/capsize/internal/script/checklist"
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

const statusAdvice = "a method Status of the server with its role and term (see simulation.Reporter)"

// ruleResults has the results of the rules so far.
type ruleResults struct {
	checklist.Count
	warnings      []string
	foundExpected bool
	shown         map[string]string // by the kind of a failure: the rule that has printed one
}

// testRules runs the script of each rule in a subtest.
func testRules(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	if os.Getenv(seedVariable) == "" {
		plan.publish(t, subtests.Result{}) // The checklist gets a verdict even if -run selects no rule.
	}
	if !checkSetup(t, *plan, start) {
		return
	}
	plan.checklist = &ruleResults{shown: make(map[string]string)}
	for _, rule := range rules.All {
		if plan.checklist.foundExpected {
			return
		}
		t.Run(rule.Name, func(t *testing.T) {
			scripted := plan.withScript(rule)
			if lack := scripted.lackFor(rule); lack != "" {
				line := checklist.Line{Result: checklist.NotApplicable, Why: lack}
				plan.checklist.Add(line)
				plan.publish(t, subtests.Result{Rule: rule.Name, Line: line})
				t.Skip("not applicable: " + lack)
			}
			t.Logf("%s (%s)", rule.Statement, rule.Section)
			search(t, scripted, start)
		})
	}
	isSearch := os.Getenv(simulatorVariable) == "" && os.Getenv(seedVariable) == ""
	results := plan.checklist
	switch {
	case !isSearch || results.foundExpected:
	case t.Failed():
		t.Log(results.Count)
	case plan.Expect != "":
		t.Errorf("%s found no violation of a rule, but was expected to", plan.Expect)
	case results.Count == (checklist.Count{}): // -run has selected none
	case !results.IsEnough():
		t.Errorf("too few rules were reached: %s; -v says why, and Plan.Election may help; see %s", results.Count,
			reports.Troubleshooting)
	default:
		t.Log(results.Count)
	}
	for _, warning := range results.warnings {
		t.Log("warning: " + warning)
	}
}

// withScript returns the plan of a rule.
func (p Plan) withScript(rule rules.Rule) *Plan {
	election := cmp.Or(p.Election, assumed.Election)
	p.Nodes = cmp.Or(p.given.Nodes, rule.Size())
	p.Seeds = cmp.Or(p.given.Seeds, 1)
	script, limit := checklist.Script(rule, election, true)
	p.TimeLimit = cmp.Or(p.given.TimeLimit, limit)
	p.Schedule = &schedule.Schedule{Script: script}
	return &p
}

// lackFor says why the script of a rule cannot run, or nothing if it can.
func (p *Plan) lackFor(rule rules.Rule) string {
	if !slices.Contains(rule.Sizes(), p.Nodes) {
		return fmt.Sprintf("it needs %s nodes, so leave out Plan.Nodes", rule.SizesText())
	}
	isLab := subtests.Command() != "" // The usual remedies would lead a student astray.
	switch {
	case rule.RepeatsUpdates && isLab:
		return "it tests a service on top of Raft, and not the Raft itself"
	case rule.RepeatsUpdates:
		return "it needs " + moves.WhyNoRepeats
	}
	withoutServers := (&cluster{names: p.nodeNames(), observer: new(observer.Observer)}).forFaults()
	for _, step := range rule.Faults() {
		if withoutServers.Supports(step.Fault, step.Params) {
			continue
		}
		lack := "it needs the fault " + strings.TrimSpace(step.Fault+" "+step.Params["kind"])
		if isLab {
			return lack + ", which a lab does not have"
		}
		return lack + ", and so " + string(needProgram)
	}
	return ""
}

// reachIn returns how far the script of the plan has come, if it has one.
func (p *Plan) reachIn(history []histories.Event, hasFailed bool) *rules.Reach {
	if !p.Rules {
		return nil
	}
	rule, _ := rules.Named(p.Schedule.Script.Rule)
	if hasFailed {
		return new(rule.ReachAt(history, histories.Forever, true))
	}
	return new(rule.ReachIn(history))
}

// finishRule decides the subtest of a rule. A script that has not reached its situation has tested nothing.
func (s *searching) finishRule(failure message) {
	s.t.Helper()
	list := s.plan.checklist
	list.warnings = append(list.warnings, s.tally.Warnings()...)
	switch {
	case failure.Checker != "" && s.plan.Expect != "":
		list.foundExpected = failure.Checker == s.plan.Expect
		s.t.Logf("violated:\n%s", failure.Failure)
		return
	case failure.Failure != "":
		s.failRule(failure)
	}
	if obstacle := s.tally.Obstacle(); obstacle != "" && s.plan.Expect == "" {
		s.addLine(checklist.Line{Result: checklist.NotReached, Why: obstacle})
		s.result.Verdict = s.tally.Verdict()
		s.t.Fatal(obstacle)
	}
	line, reach := s.ruleLine()
	s.addLine(line)
	s.result.Evidence = reach.Evidence
	switch {
	case line.Result == checklist.Held && line.Why != "":
		s.t.Log("held, but its situation is unconfirmed: " + line.Why)
	case line.Result == checklist.Held:
		s.t.Log("held: " + strings.Join(reach.Evidence, "; "))
	case reach.NoSnapshot:
		s.t.Skip("not applicable: no snapshot was observed for a node that had missed many writes")
	default:
		s.t.Skip(strings.ReplaceAll(string(line.Result), "-", " ") + ": " + line.Why)
	}
}

// addLine records the result of the rule whose script has run.
func (s *searching) addLine(line checklist.Line) {
	s.plan.checklist.Add(line)
	s.result.Rule = s.plan.Schedule.Script.Rule
	s.result.Line = line
}

// failRule ends the subtest of a rule whose run has failed. One bug fails many rules, so only the first failure of a
// kind is printed in full.
func (s *searching) failRule(failure message) {
	s.t.Helper()
	list := s.plan.checklist
	rule, _ := rules.Named(s.plan.Schedule.Script.Rule)
	line := checklist.Line{Result: checklist.NotReached}
	switch {
	case failure.Reach != nil && failure.Reach.Why != "":
		line.Why = "the run failed outside the situation of this rule: " + failure.Reach.Why
	case failure.Identity.Kind == "":
		line.Why = "the run has left no history, so nothing shows the situation of this rule"
	case !rule.IsViolatedBy(rules.Failure{Symptom: failure.Identity.Kind}):
		line.Why = "the script of this rule was running, but the failure need not contradict the rule"
	default:
		line.Result = checklist.Violated
	}
	s.addLine(line)
	if line.Why != "" {
		s.t.Log(line.Why)
	}
	if first, isShown := list.shown[failure.signature()]; isShown {
		s.result.Failure = &subtests.Failure{Signature: failure.signature()}
		s.t.Fatalf("it fails in the same way as %s\nrepeat: %s", first, repeatLine(s.t, s.plan, failure.Seed))
	}
	list.shown[failure.signature()] = rule.Name
	s.t.Fatal(s.explain(failure))
}

// signature is the same for the same failures. Those without a verdict, such as hangs, differ by their first words.
func (m message) signature() string {
	if m.Identity.Kind != "" {
		return fmt.Sprint(m.Identity)
	}
	lines := strings.SplitN(m.Failure, "\n", 3)
	return fmt.Sprint(loglines.Words(m.Why), lists.Map(lines[:min(len(lines), 2)], loglines.Words))
}

// ruleLine returns the result of a rule without a violation. One seed is enough for it to hold.
func (s *searching) ruleLine() (checklist.Line, rules.Reach) {
	if s.tally.Count(tally.Passed) > 0 {
		return checklist.LineOf(*s.passed.Reach, "", false), *s.passed.Reach
	}
	reach := *cmp.Or(s.undecided.Reach, new(rules.Reach))
	return checklist.LineOf(reach, cmp.Or(s.undecided.Why, "the time has ended: raise -timeout or Budget"), false), reach
}

// awaitTerm waits until the first node reports a term, because a script would conclude that the server has none.
func (c *cluster) awaitTerm() {
	ctx, cancel := context.WithTimeout(context.Background(), c.plan.RecoveryLimit)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(pollEvery) {
		if status, _ := c.status(ctx, nil, c.names[0]); status.Term > 0 { // after an error it has none
			return
		}
	}
}

// status asks the server of a node for its status, for a script.
func (c *cluster) status(ctx context.Context, _ clusters.Cluster, node string) (histories.Status, error) {
	n := c.running(node) // first, because a fault may kill it at any time
	reporter, runs := c.server(node).(Reporter)
	if n == nil || !runs {
		return histories.Status{}, errors.New("it does not run")
	}
	var status histories.Status
	ask := func() {
		asked, isSteady := statusOf(reporter)
		status = asked
		status.Loose = asked.Loose || !isSteady
	}
	select {
	case <-n.call(ask):
		return status, nil
	case <-ctx.Done():
		return histories.Status{}, ctx.Err()
	}
}
