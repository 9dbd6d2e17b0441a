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
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const (
	// scriptElections is the time limit of a script, in elections. Most end after a tenth of it.
	scriptElections = 120
	// heldPerUnreached is how many rules must hold for each one that is not reached, as in checker rules.
	heldPerUnreached = 3

	statusAdvice = "a method Status of the server with its role and term (see simulation.Reporter)"
)

// checklist counts the results of the rules.
type checklist struct {
	held, unreached int
	foundExpected   bool
}

// testRules runs the script of each rule in a subtest.
func testRules(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	if !checkSetup(t, *plan, start) {
		return
	}
	plan.checklist = new(checklist)
	for _, rule := range rules.All {
		if plan.checklist.foundExpected {
			return
		}
		t.Run(rule.Name, func(t *testing.T) {
			scripted := plan.withScript(rule)
			if lack := scripted.lackFor(rule); lack != "" {
				t.Skip("not applicable: " + lack)
			}
			t.Logf("%s (%s)", rule.Statement, rule.Section)
			search(t, scripted, start)
		})
	}
	isSearch := os.Getenv(simulatorVariable) == "" && os.Getenv(seedVariable) == ""
	switch c := plan.checklist; {
	case !isSearch || t.Failed() || c.foundExpected:
	case plan.Expect != "":
		t.Errorf("%s found no violation of a rule, but was expected to", plan.Expect)
	case c.held < heldPerUnreached*c.unreached:
		t.Errorf("too few rules were reached: %d held, and %d were not reached; -v says why, and Plan.Election may help",
			c.held, c.unreached)
	default:
		t.Logf("%d rules held, and %d were not reached", c.held, c.unreached)
	}
}

// withScript returns the plan of a rule.
func (p Plan) withScript(rule rules.Rule) *Plan {
	election := cmp.Or(p.Election, assumed.Election)
	p.Nodes = cmp.Or(p.given.Nodes, rule.Size())
	p.Seeds = cmp.Or(p.given.Seeds, 1)
	p.TimeLimit = cmp.Or(p.given.TimeLimit, max(2*time.Minute, scriptElections*election))
	p.Schedule = &schedule.Schedule{Script: &schedule.Script{Rule: rule.Name, Election: election, Resets: true}}
	return &p
}

// lackFor says why the script of a rule cannot run, or nothing if it can.
func (p *Plan) lackFor(rule rules.Rule) string {
	if !slices.Contains(rule.Sizes(), p.Nodes) {
		return fmt.Sprintf("it needs %s nodes, so leave out Plan.Nodes", rule.SizesText())
	}
	withoutServers := (&cluster{names: p.nodeNames(), observer: new(phases.Observer)}).forFaults()
	for _, step := range rule.Faults() {
		if !withoutServers.Supports(step.Fault, step.Params) {
			return "it needs the fault " + strings.TrimSpace(step.Fault+" "+step.Params["kind"]) + ", and so " +
				string(needProgram)
		}
	}
	return ""
}

// reachIn returns how far the script of the plan has come, if it has one.
func (p *Plan) reachIn(history []histories.Event) *rules.Reach {
	if !p.Rules {
		return nil
	}
	rule, _ := rules.Named(p.Schedule.Script.Rule)
	return new(rule.ReachIn(history))
}

// finishRule decides the subtest of a rule. A script that has not reached its situation has tested nothing.
func (s *searching) finishRule(failure message) {
	s.t.Helper()
	list := s.plan.checklist
	switch reach := s.undecided.Reach; {
	case failure.Checker != "" && s.plan.Expect != "":
		list.foundExpected = failure.Checker == s.plan.Expect
		s.t.Logf("violated:\n%s", failure.Failure)
	case failure.Failure != "":
		s.t.Fatal(s.explain(failure))
	case s.tally.Count(tally.Passed) > 0 && s.passed.Reach.Unobserved != "":
		list.held++
		s.t.Log("held, but its situation is unconfirmed: " + s.passed.Reach.Unobserved)
	case s.tally.Count(tally.Passed) > 0:
		list.held++
		s.t.Log("held: " + strings.Join(s.passed.Reach.Evidence, "; "))
	case reach != nil && reach.NoSnapshot:
		s.t.Skip("not applicable: no snapshot was observed for a node that had missed many writes")
	case reach != nil && reach.Unfit:
		s.t.Skip("not applicable: " + reach.Why)
	default:
		list.unreached++
		s.t.Skip("not reached: " + cmp.Or(s.undecided.Why, "the time has ended: raise -timeout or Budget"))
	}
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
