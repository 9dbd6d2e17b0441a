package simulation

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/internal/search/subtests"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

const (
	// setupName is the subtest without faults that precedes the rules.
	setupName = "setup"
	// setupElections is how long its clients run, in elections.
	setupElections = 10
)

// testRules runs the scripts of the rules that -run selects, and reports each in its subtest.
func (r *runner) testRules() {
	t := r.t
	t.Helper()
	if !t.Run(setupName, r.testSetup) {
		return
	}
	selected := []rules.Rule{}
	var waiting []*subtest
	for _, rule := range rules.All {
		if s := beginSubtest(t, rule.Name); s != nil {
			selected = append(selected, rule)
			waiting = append(waiting, s)
			defer s.end(func(t *testing.T) { t.Skip("the search has failed") })
		}
	}
	if len(selected) == 0 && subtests.Command() == "" {
		return
	}
	result := r.searchRules(selected)
	for i, line := range result.Rules {
		if rule, _ := rules.Named(line.Name); rule.RepeatsUpdates && subtests.Command() != "" {
			result.Rules[i].Why = "it tests a service on top of Raft, and not the Raft itself"
		}
	}
	r.publish(result)
	for i, s := range waiting {
		s.end(func(t *testing.T) { r.reportRule(t, selected[i], result) })
	}
	isExpected := r.plan.Expect != "" && !r.choice.repeats
	switch {
	case isExpected && len(result.Failures) == 0:
		t.Errorf("%s found no violation of a rule, but was expected to", r.plan.Expect)
	case isExpected || result.Status == int(rundir.StatusValid) || t.Failed():
		t.Log(result.Rules)
	default:
		t.Errorf("%s; -v says why, and Plan.Election may help; see %s%s", result.Headline, reports.Troubleshooting,
			describeUndecided(result))
	}
	logRemarks(t, result)
}

// testSetup runs a cluster without faults, and fails if it does not work. Otherwise each rule would fail in the same
// way. It leaves the violations of a cluster that serves to the rules.
func (r *runner) testSetup(t *testing.T) {
	plan := r.usual
	plan.Nemesis = []string{"none"}
	plan.Rate = 10
	plan.TimeLimit = setupElections * r.described.Space.Election
	result := r.searchSeeds(t, search.Options{Plan: plan}, 1)
	const broken = "no rule was tested, because the cluster does not work even without faults: "
	switch {
	case len(result.Failures) > 0 && result.Coverage.Operations == 0 && r.plan.Expect == "":
		r.publish(result)
		t.Fatal(broken + describeFailure(result.Failures[0]))
	case result.Failed > 0 || result.Obstacle.Reason != "" && len(result.Failures) == 0:
		r.publish(result)
		t.Fatal(broken + result.Headline + describeUndecided(result))
	}
}

// searchRules plays the scripts of some rules with each seed of the plan, until a search is not valid. It returns that
// one, or else the one in which most rules have held.
func (r *runner) searchRules(selected []rules.Rule) (best *results.Exploration) {
	r.t.Helper()
	run := func(ctx context.Context, runner trial.Runner, o search.Options) (*results.Exploration, error) {
		return search.RunRules(ctx, runner, o, selected)
	}
	count := cmp.Or(r.plan.given.Seeds, 1)
	if r.choice.repeats {
		count = 1
	}
	for i := range uint64(count) {
		r.usual.Seed = r.choice.first + i
		o := search.Options{Plan: r.usual, Shrink: r.shrinkBudget}
		result := r.search(r.t, run, o, r.plan.Budget*time.Duration(len(selected)))
		isValid := result.Status == int(rundir.StatusValid)
		if len(result.Failures) > 0 || !isValid && r.plan.Expect == "" {
			return result
		}
		if best == nil || result.Rules.Count(results.RuleHeld) > best.Rules.Count(results.RuleHeld) {
			best = result
		}
	}
	return best
}

// reportRule decides the subtest of a rule. A script that has not reached its situation has tested nothing.
func (r *runner) reportRule(t *testing.T, rule rules.Rule, result *results.Exploration) {
	t.Logf("%s (%s)", rule.Statement, rule.Section)
	line := result.Rules[slices.IndexFunc(result.Rules, func(line results.Rule) bool { return line.Name == rule.Name })]
	failed := slices.IndexFunc(result.Failures, func(f results.Failure) bool { return f.Rule == rule.Name })
	fail := t.Fatal
	if r.plan.Expect != "" && !r.choice.repeats {
		fail = t.Log
	}
	switch {
	case failed >= 0 && line.Result != results.RuleViolated:
		fail(line.Why + "\n" + describeFailure(result.Failures[failed]))
	case failed >= 0:
		fail("violated:\n" + describeFailure(result.Failures[failed]))
	case line.BlockedBy != "":
		fail("it fails in the same way as " + line.BlockedBy + "\nreport: " + line.Report)
	case line.Result == results.RuleHeld && line.Why != "":
		t.Log("held, but unconfirmed: " + line.Why)
	case line.Result == results.RuleHeld:
		t.Log("held: " + strings.Join(line.Evidence, "; "))
	default:
		t.Skip(strings.ReplaceAll(string(line.Result), "-", " ") + ": " + line.Why)
	}
}

// subtest has begun, and waits for its result. So one search can run the rules of all subtests at once.
type subtest struct {
	result chan func(*testing.T)
	ended  chan struct{}
}

// beginSubtest begins a subtest, and returns nil if -run does not select it.
func beginSubtest(t *testing.T, name string) *subtest {
	s := &subtest{result: make(chan func(*testing.T)), ended: make(chan struct{})}
	begun := make(chan struct{})
	go func() {
		defer close(s.ended)
		t.Run(name, func(t *testing.T) {
			close(begun)
			report := <-s.result
			report(t)
		})
	}()
	select {
	case <-begun:
		return s
	case <-s.ended:
		return nil
	}
}

// end lets a subtest report its result, unless it has ended, and waits for it.
func (s *subtest) end(report func(*testing.T)) {
	select {
	case s.result <- report:
		<-s.ended
	case <-s.ended:
	}
}
