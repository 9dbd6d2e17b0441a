package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/evidence"
)

// Checklist has the rules of Raft that an exploration has tested with scripts.
type Checklist []Rule

// Rule is a line of a [Checklist].
type Rule struct {
	Name      string        `json:"name" mask:"-"`
	Topic     string        `json:"topic" mask:"-"`
	Section   string        `json:"section" mask:"-"` // of the paper or the dissertation
	Statement string        `json:"statement" mask:"-"`
	Result    RuleResult    `json:"result" mask:"-"`
	Why       string        `json:"why,omitempty"`             // unless it held
	Story     []string      `json:"story,omitempty"`           // if it held: what the script did and observed
	Took      time.Duration `json:"took,omitempty"`            // 0: its script did not run
	Report    string        `json:"report,omitempty" mask:"-"` // if its run was kept
	// Lack says who lacks something for a rule that is not applicable: "system", "machine" or "cluster".
	Lack faultspec.Lack `json:"lack,omitempty" mask:"-"`
}

// RuleResult is what the test of a rule has shown.
type RuleResult string

// The results of a rule.
const (
	RuleHeld          RuleResult = "held"           // its situation occurred, and the run is valid
	RuleViolated      RuleResult = "violated"       // the run of its script is invalid
	RuleNotReached    RuleResult = "not-reached"    // its situation did not occur, or the run is undecided
	RuleNotApplicable RuleResult = "not-applicable" // the system or the cluster lacks what its script needs
)

func (r RuleResult) words() string { return strings.ReplaceAll(string(r), "-", " ") }

// label returns the result with its sign.
func (r RuleResult) label() string {
	signs := map[RuleResult]string{RuleHeld: "✓", RuleViolated: "✗", RuleNotReached: "?", RuleNotApplicable: "–"}
	return signs[r] + " " + r.words()
}

// Count returns the number of rules with a result.
func (c Checklist) Count(result RuleResult) int {
	return len(lists.Filter(c, func(r Rule) bool { return r.Result == result }))
}

// String counts the rules by their results.
func (c Checklist) String() string {
	results := []RuleResult{RuleHeld, RuleViolated, RuleNotReached, RuleNotApplicable}
	counts := lists.Join(results, ", ", func(r RuleResult) string { return fmt.Sprint(c.Count(r), " ", r.words()) })
	return plural(len(c), "rule") + ": " + counts
}

// byTopic returns the rules of each topic, in the order in which the topics first occur.
func (c Checklist) byTopic() (topics []Checklist) {
	for _, rule := range c {
		i := slices.IndexFunc(topics, func(topic Checklist) bool { return topic[0].Topic == rule.Topic })
		if i < 0 {
			i = len(topics)
			topics = append(topics, nil)
		}
		topics[i] = append(topics[i], rule)
	}
	return topics
}

// checklist writes a line for each rule. Consecutive rules with the same reason share it.
func (t *terminal) checklist(c Checklist) {
	colours := map[RuleResult]string{RuleHeld: green, RuleViolated: red, RuleNotReached: yellow, RuleNotApplicable: dim}
	for _, topic := range c.byTopic() {
		t.line("\n%s", words.Capitalized(topic[0].Topic))
		for i, r := range topic {
			label := t.paint(colours[r.Result], fmt.Sprintf("%-16s", r.Result.label()))
			t.line("  %s  %-24s  %s", label, r.Name, t.paint(dim, r.Section))
			shared := i+1 < len(topic) && topic[i+1].Why == r.Why && r.Report == ""
			if r.Why != "" && !shared {
				t.line("      %s", short(printable(oneLine(r.Why)), 300))
			}
			if r.Report != "" {
				t.line("      %s", printable(r.Report))
			}
		}
	}
}

// addRules adds a case for each rule. The case of the whole search says whether too few were reached.
func (s *testsuite) addRules(e *Exploration) {
	for _, r := range e.Rules {
		var c testcase
		switch r.Result {
		case RuleViolated:
			text := []string{fmt.Sprintf("%s (%s).", r.Statement, r.Section), r.Why}
			if r.Report != "" {
				text = append(text, "report: "+whereIn(e.Job, r.Report))
			}
			c.Failure = newTrouble(r.Why, e.Verdict, text...)
		case RuleNotReached, RuleNotApplicable:
			why := xmlText(r.Result.words() + ": " + oneLine(r.Why))
			c.Skipped = &skipped{Message: why, Text: why}
		}
		s.add("rule "+r.Name, r.Took, c)
	}
}

// distinctFailures returns the first failure of each kind and cause. One bug often violates several rules.
func (e *Exploration) distinctFailures() (distinct []Failure) {
	for _, f := range e.Failures {
		same := func(other Failure) bool { return other.Kind == f.Kind && other.Cause == f.Cause }
		if f.Rule == "" || !slices.ContainsFunc(distinct, same) {
			distinct = append(distinct, f)
		}
	}
	return distinct
}

// maxStoryLines bounds the story at the top of a report. The evidence of the checker script has all of it.
const maxStoryLines = 20

// story returns what the script of an invalid run has done in its last attempt before the first wrong answer. If the
// violation is no answer, that is the last attempt of the run.
func (r *Run) story() []string {
	if r.Verdict != string(checkers.Invalid) {
		return nil
	}
	history := r.History
	wrong := ""
	for _, v := range evidence.Violations(r.Results) {
		v.Subject = nil // that of a lost write is the write, but the story continues until a read misses it
		if op, known := evidence.Subject(v); known && op.Returned >= 0 && op.Returned < len(history) {
			history = history[:op.Returned]
			wrong = fmt.Sprintf("%s gives a wrong answer to a %s of %s", op.Node, op.F, op.Key)
		}
	}
	attempts := evidence.Attempts(history)
	if len(attempts) == 0 {
		return nil
	}
	lines := lists.Map(attempts[len(attempts)-1].Moves, func(m evidence.Move) string { return m.Text })
	if wrong != "" {
		lines = append(lines, wrong)
	}
	return lines[max(0, len(lines)-maxStoryLines):]
}
