package search

import (
	"cmp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/reports/publish"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/sources/rulelist"
	"github.com/capsize-raft/capsize/internal/search/subject"
	"github.com/capsize-raft/capsize/internal/search/trial"
	"github.com/capsize-raft/capsize/reports"
)

// A scriptFailure has the facts that decide whether a failure counts against the rule of its script.
type scriptFailure struct {
	rules.Failure
	// reach says how far the script had come when the test failed.
	reach rules.Reach
	// isUnrelated is true if the failure does not contradict the statement of the rule.
	isUnrelated bool
}

// inspectFailure returns what the run of a failure says about the rules.
func inspectFailure(o *trial.Outcome, failure results.Failure) scriptFailure {
	cause := publish.CauseOf(o.Run)
	f := scriptFailure{
		Rule:      failure.Rule,
		Symptom:   failure.Kind,
		Exit:      failure.Cause,
		LastWords: strings.Join(loglines.Words(reports.RunOf(o.Run).LastWords()), " "),
		Mechanism: cause.Mechanism,
	}
	at := trial.ViolationTime(o)
	if cause.Checker == new(traces.Invariants).Name() { // A trace shows the damage before any client can.
		at = min(at, cause.At)
	}
	history := o.Run.History
	f.Circumstances = rules.CircumstancesAt(history, at)
	rule, hasRule := rules.Named(failure.Rule)
	if !hasRule {
		return f
	}
	// A cluster of another size than in the calibration is one more thing that the failure may depend on.
	if rule.Size() != subject.CalibrationNodes {
		f.Circumstances = append(f.Circumstances, "another size")
	}
	f.reach = rule.ReachAt(history, at, o.LowersSnapshots())
	f.isUnrelated = !rule.IsViolatedBy(f.Failure)
	hasReachedSituation := f.reach.Why == ""
	f.InSituation = hasReachedSituation && !f.isUnrelated
	if attempts := evidence.Attempts(history); len(attempts) > 0 {
		f.Moves = len(attempts[0].With(evidence.ScriptMoved, evidence.ScriptLeftOpen))
	}
	return f
}

// blameRules keeps one failure for each bug, in the order in which a person should read them, and enters them in the
// checklist.
func (c *conclusion) blameRules() {
	// A bug names its failures by their indexes, which are the same in found and in circumstances. Both lists of the
	// ledger are rebuilt, so that their indexes still agree afterwards.
	found, circumstances := c.ledger.result.Failures, c.ledger.scriptFailures
	bugs := c.groupFailures()
	c.ledger.result.Failures, c.ledger.scriptFailures = nil, nil
	for _, bug := range bugs {
		shown := found[bug.Shown]
		c.blame(shown, circumstances[bug.Shown])
		for _, i := range bug.Repeats {
			shown.Tests += found[i].Tests
			c.markRuleBlocked(found[i], circumstances[i], shown)
		}
		c.ledger.result.Failures = append(c.ledger.result.Failures, shown)
		c.ledger.scriptFailures = append(c.ledger.scriptFailures, circumstances[bug.Shown])
	}
}

// groupFailures returns the bugs that the failures of the result show. Only a search of rules needs to merge failures,
// because any other one has one failure of each kind.
func (c *conclusion) groupFailures() []rules.Bug {
	if c.subject.OnlyRules != nil {
		return rules.Bugs(lists.Map(c.ledger.scriptFailures, func(f scriptFailure) rules.Failure { return f.Failure }))
	}
	bugs := make([]rules.Bug, len(c.ledger.result.Failures))
	for i := range bugs {
		bugs[i].Shown = i
	}
	return bugs
}

// checklistLine returns the line of a rule in the checklist, or nil if it has none.
func (c *conclusion) checklistLine(rule string) *results.Rule {
	i := slices.IndexFunc(c.ledger.result.Rules, func(line results.Rule) bool { return line.Name == rule })
	if i < 0 {
		return nil
	}
	return &c.ledger.result.Rules[i]
}

// blame enters a failure in the line of its rule, if it has one. The rule counts as violated only if its script had
// reached the situation that it tests, and the failure contradicts it. Otherwise it counts as not reached.
func (c *conclusion) blame(f results.Failure, circumstances scriptFailure) {
	line := c.checklistLine(f.Rule)
	if line == nil {
		return
	}
	reach := circumstances.reach
	rulelist.ObserveSituation(line, reach)
	// The rule may have held before a repetition failed.
	line.Story = nil
	line.Report = f.Report
	switch {
	case reach.Why != "":
		line.Result = results.RuleNotReached
		line.Why = mask.Lines("its run failed outside its situation (" + reach.Why + "): " + f.Title)
	case circumstances.isUnrelated:
		line.Result = results.RuleNotReached
		line.Why = mask.Lines("its script was running, but the failure need not contradict the rule: " + f.Title)
	default:
		line.Result = results.RuleViolated
		line.Why = f.Title
	}
}

// markRuleBlocked notes in the line of the rule of f that its run has failed because of a known bug. shown is the
// failure that reports this bug.
func (c *conclusion) markRuleBlocked(f results.Failure, circumstances scriptFailure, shown results.Failure) {
	line := c.checklistLine(f.Rule)
	if line == nil || f.Rule == shown.Rule {
		return
	}
	// The line gets the situation and the report of its own run, but the result and its reason are replaced.
	c.blame(f, circumstances)
	line.Result = results.RuleNotReached
	// A failure without a rule comes from the calibration.
	line.BlockedBy = cmp.Or(shown.Rule, "calibration")
	line.Why = "blocked by the bug that " + cmp.Or(shown.Rule, "the calibration") + " shows"
}
