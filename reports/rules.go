package reports

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/checklist"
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
	Why       string        `json:"why,omitempty"`             // unless it held and is confirmed
	Story     []string      `json:"story,omitempty"`           // if it held: what the script did and observed
	Took      time.Duration `json:"took,omitempty"`            // 0: its script did not run
	Report    string        `json:"report,omitempty" mask:"-"` // if its run was kept
	// Lack says who lacks something for a rule that cannot be tested: "system", "machine" or "cluster".
	Lack faultspec.Lack `json:"lack,omitempty" mask:"-"`

	Situation string      `json:"situation,omitempty" mask:"-"` // the condition under which the rule is tested
	Observed  Observation `json:"observed,omitempty" mask:"-"`  // empty unless its script ran and applies
	Evidence  []string    `json:"evidence,omitempty"`           // that confirms the situation
	// BlockedBy is the rule whose simpler script shows the bug that made this one fail, or "calibration".
	BlockedBy string `json:"blockedBy,omitempty" mask:"-"`
	// NotTried is true if the rule was not reached because the search ended before its script did.
	NotTried bool `json:"notTried,omitempty"`
}

// Observation is what a script has observed of the situation of its rule.
type Observation string

// The observations of a situation.
const (
	SituationConfirmed  Observation = "confirmed"
	SituationUnobserved Observation = "unobserved" // the script has made its moves, but could not see all they did
	SituationAbsent     Observation = "absent"
)

func (r Rule) isUnconfirmed() bool { return r.Result == RuleHeld && r.Observed == SituationUnobserved }

// isUntried reports whether the search has no result of the rule's script, for lack of time or of an ability.
func (r Rule) isUntried() bool { return r.NotTried || r.Result == RuleNotApplicable }

// RuleResult is what the test of a rule has shown.
type RuleResult string

// The results of a rule.
const (
	RuleHeld          RuleResult = "held"           // its situation occurred, or may have, and the run is valid
	RuleViolated      RuleResult = "violated"       // its situation has caused a failure
	RuleNotReached    RuleResult = "not-reached"    // its situation did not occur, or another bug was in the way
	RuleNotApplicable RuleResult = "not-applicable" // the system or the cluster lacks what its script needs
)

func (r RuleResult) words() string { return strings.ReplaceAll(string(r), "-", " ") }

// label returns the result with its sign.
func (r Rule) label() string {
	if r.isUnconfirmed() {
		return "~ unconfirmed"
	}
	if r.NotTried {
		return "? not tried"
	}
	signs := map[RuleResult]string{RuleHeld: "✓", RuleViolated: "✗", RuleNotReached: "?", RuleNotApplicable: "–"}
	return signs[r.Result] + " " + r.Result.words()
}

// grounds returns the reason for the result, or the evidence of a rule that is confirmed.
func (r Rule) grounds() []string {
	if r.Why != "" {
		return []string{r.Why}
	}
	return r.Evidence
}

// Count returns the number of rules with a result.
func (c Checklist) Count(result RuleResult) int {
	return len(lists.Filter(c, func(r Rule) bool { return r.Result == result }))
}

// String counts the rules by their results.
func (c Checklist) String() string {
	var count checklist.Count
	for _, r := range c {
		if r.NotTried {
			count.NotTried++
			continue
		}
		line := checklist.Line{Result: checklist.Result(r.Result)}
		if r.isUnconfirmed() {
			line.Why = string(r.Observed)
		}
		count.Add(line)
	}
	return count.String()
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

// maxEvidenceLines bounds the evidence of a rule in a terminal or a summary. The other formats have all of it.
const maxEvidenceLines = 3

// checklist writes a line for each rule, and below it the reason or the evidence. Consecutive rules with the same
// reason share it.
func (t *terminal) checklist(c Checklist) {
	colours := map[RuleResult]string{RuleHeld: green, RuleViolated: red, RuleNotReached: yellow, RuleNotApplicable: dim}
	for _, topic := range c.byTopic() {
		t.line("\n%s", words.Capitalized(topic[0].Topic))
		for i, r := range topic {
			label := t.paint(colours[r.Result], fmt.Sprintf("%-16s", r.label()))
			t.line("  %s  %-24s  %s", label, r.Name, t.paint(dim, r.Section))
			shared := i+1 < len(topic) && topic[i+1].Why == r.Why && r.Report == ""
			if r.Why != "" && !shared {
				t.line("      %s", shortOutsidePasted(printable(oneLine(r.Why)), 300))
			}
			if r.Why == "" {
				for _, observed := range r.Evidence[:min(len(r.Evidence), maxEvidenceLines)] {
					t.line("      %s", t.paint(dim, short(printable(oneLine(observed)), 140)))
				}
			}
			if r.Report != "" {
				t.line("      %s", printable(r.Report))
			}
		}
	}
}

// writeMarkdown writes the checklist as a table that a reader can unfold.
func (c Checklist) writeMarkdown(b *strings.Builder) {
	if len(c) == 0 {
		return
	}
	fmt.Fprintf(b, "<details><summary>%s</summary>\n\n| result | rule | reason or evidence |\n|---|---|---|\n", c)
	for _, r := range c {
		grounds := r.grounds()
		text := strings.Join(grounds[:min(len(grounds), maxEvidenceLines)], "; ")
		fmt.Fprintf(b, "| %s | %s | %s |\n", markdown(r.label(), 100), markdown(r.Name, 100), markdown(text, 400))
	}
	b.WriteString("\n</details>\n\n")
}

// addRules adds a case for each rule. The case of the whole search says whether too few were reached.
func (s *testsuite) addRules(e *Exploration) {
	for _, r := range e.Rules {
		var c testcase
		switch r.Result {
		case RuleHeld:
			c.Out = xmlText(fmt.Sprintf("%s: %s.\n%s", r.Observed, r.Situation, strings.Join(r.grounds(), "\n")))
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

// caseName returns the name of a failure in JUnit. Different bugs may be of one kind, so a later one adds its rule.
func (e *Exploration) caseName(position int) string {
	f := e.Failures[position]
	name := f.Kind + " " + f.Cause
	same := func(other Failure) bool { return other.Kind == f.Kind && other.Cause == f.Cause }
	if slices.ContainsFunc(e.Failures[:position], same) {
		return strings.TrimSpace(name + " " + f.Rule)
	}
	return name
}
