package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

// isUntried reports whether the search has no result of the rule's script, for lack of time or of an ability.
func isUntried(r results.Rule) bool { return r.NotTried || r.Result == results.RuleNotApplicable }

func resultInWords(r results.RuleResult) string { return strings.ReplaceAll(string(r), "-", " ") }

// ruleLabel returns the result with its sign.
func ruleLabel(r results.Rule) string {
	if r.IsUnconfirmed() {
		return "~ unconfirmed"
	}
	if r.NotTried {
		return "? not tried"
	}
	signs := map[results.RuleResult]string{
		results.RuleHeld: "✓", results.RuleViolated: "✗",
		results.RuleNotReached: "?", results.RuleNotApplicable: "–",
	}
	return signs[r.Result] + " " + resultInWords(r.Result)
}

// groundsOf returns the reason for the result, or the evidence of a rule that is confirmed.
func groundsOf(r results.Rule) []string {
	if r.Why != "" {
		return []string{r.Why}
	}
	return r.Evidence
}

// maxEvidenceLines bounds the evidence of a rule in a summary. The page and JUnit have all of it.
const maxEvidenceLines = 3

// checklist writes a line for each rule, and below it the reason unless the rule has held. Consecutive rules with the
// same reason share it.
func (t *terminal) checklist(c results.Checklist) {
	colours := map[results.RuleResult]string{
		results.RuleHeld: green, results.RuleViolated: red,
		results.RuleNotReached: yellow, results.RuleNotApplicable: dim,
	}
	for _, topic := range c.ByTopic() {
		t.line("\n%s", words.Capitalized(topic[0].Topic))
		for i, r := range topic {
			label := t.paint(colours[r.Result], fmt.Sprintf("%-16s", ruleLabel(r)))
			t.line("  %s  %-24s  %s %s", label, r.Name, r.Statement, t.paint(dim, "("+r.Section+")"))
			shared := i+1 < len(topic) && topic[i+1].Why == r.Why && r.Report == ""
			if r.Why != "" && !shared {
				t.line("      %s", shortOutsidePasted(oneLine(r.Why), 300))
			}
			if r.Report != "" {
				t.line("      %s", verbatim(r.Report))
			}
		}
	}
}

// checklist writes the rules as a table that a reader can unfold.
func (m *markdownText) checklist(c results.Checklist) {
	if len(c) == 0 {
		return
	}
	m.printf("<details><summary>%s</summary>\n\n", c)
	m.table("result", "rule", "reason or evidence")
	for _, r := range c {
		grounds := groundsOf(r)
		m.row(ruleLabel(r), r.Name, safeLine(strings.Join(grounds[:min(len(grounds), maxEvidenceLines)], "; "), 400))
	}
	m.printf("\n</details>\n\n")
}

// addRules adds a case for each rule. The case of the whole search says whether too few were reached.
func (s *testsuite) addRules(e search) {
	for _, r := range e.Rules {
		var c testcase
		switch r.Result {
		case results.RuleHeld:
			c.Out = fmt.Sprintf("%s: %s.\n%s", r.Observed, r.Situation, strings.Join(groundsOf(r), "\n"))
		case results.RuleViolated:
			text := []string{fmt.Sprintf("%s (%s).", r.Statement, r.Section), r.Why}
			if r.Report != "" {
				text = append(text, "report: "+whereIn(e.Job, r.Report))
			}
			c.Failure = newTrouble(r.Why, e.Verdict, text...)
		case results.RuleNotReached, results.RuleNotApplicable:
			why := resultInWords(r.Result) + ": " + oneLine(r.Why)
			c.Skipped = &skipped{Message: why, Text: why}
		}
		s.add("rule "+r.Name, r.Took, c)
	}
}

// caseName returns the name of a failure in JUnit. Different bugs may be of one kind, so a later one adds its rule.
func (e search) caseName(position int) string {
	f := e.Failures[position]
	name := f.Kind + " " + f.Cause
	same := func(other results.Failure) bool { return other.Kind == f.Kind && other.Cause == f.Cause }
	if slices.ContainsFunc(e.Failures[:position], same) {
		return strings.TrimSpace(name + " " + f.Rule)
	}
	return name
}
