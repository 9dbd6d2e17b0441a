package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

// castOfScripts explains the words in the descriptions of scripts.
const castOfScripts = "A is the first leader, and B, C and so on are its followers. " +
	"A tail consists of entries that a leader has appended without a quorum.\n"

// listRules prints a line for each rule, or describes the rules and topics with the given names.
func listRules(out io.Writer, names []string) error {
	selected, err := search.SelectRules(names)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return printWrapped(out, lists.Join(selected, "", describeRule)+castOfScripts)
	}
	var rows [][]string
	for _, topic := range byTopic(selected) {
		rows = append(rows, []string{topic[0].Topic})
		for _, rule := range topic {
			rows = append(rows, []string{"  " + rule.Name, fmt.Sprintf("%s (%s)", rule.Statement, rule.Section)})
		}
	}
	_, err = io.WriteString(out, reports.Table(rows))
	return err
}

// byTopic divides rules into the runs that have the same topic.
func byTopic(all []rules.Rule) (topics [][]rules.Rule) {
	for i, rule := range all {
		if i == 0 || rule.Topic != all[i-1].Topic {
			topics = append(topics, nil)
		}
		topics[len(topics)-1] = append(topics[len(topics)-1], rule)
	}
	return topics
}

// describeRule returns a paragraph about a rule, its script and what that needs.
func describeRule(rule rules.Rule) string {
	faults := lists.Map(rule.Faults(), func(step schedule.Step) string { return step.Fault })
	slices.Sort(faults)
	rows := [][]string{
		{"    situation", rule.Situation + "."},
		{"    script", rule.Outline},
		{"    nodes", rule.SizesText()},
		{"    faults", strings.Join(slices.Compact(faults), ", ")},
	}
	for _, sequel := range rule.Sequels {
		text := sequel.Name + ": " + sequel.Outline
		if sequel.Promise != "" {
			text += " The system file must list " + sequel.Promise + " under survives."
		}
		rows = append(rows, []string{"    round", text})
	}
	return fmt.Sprintf("%s  (topic %s, %s)\n    %s.\n%s\n", rule.Name, rule.Topic, rule.Section, rule.Statement,
		reports.Table(rows))
}
