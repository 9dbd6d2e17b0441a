package results

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/script/rules"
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
	// IsSetAside is true if the rule would have held, but its valid run has set an observation aside.
	IsSetAside bool `json:"-"`
}

// Observation is what a script has observed of the situation of its rule.
type Observation string

// The observations of a situation.
const (
	SituationConfirmed  Observation = "confirmed"
	SituationUnobserved Observation = "unobserved" // the script has made its moves, but could not see all they did
	SituationAbsent     Observation = "absent"
)

// IsUnconfirmed reports whether the rule has held in a test that could not observe its situation.
func (r Rule) IsUnconfirmed() bool { return r.Result == RuleHeld && r.Observed == SituationUnobserved }

// RuleResult is what the test of a rule has shown.
type RuleResult string

// The results of a rule.
const (
	RuleHeld          RuleResult = "held"           // its situation occurred, or may have, and the run is valid
	RuleViolated      RuleResult = "violated"       // its situation has caused a failure
	RuleNotReached    RuleResult = "not-reached"    // its situation did not occur, or another bug was in the way
	RuleNotApplicable RuleResult = "not-applicable" // the system or the cluster lacks what its script needs
)

// Count returns the number of rules with a result.
func (c Checklist) Count(result RuleResult) int {
	return len(lists.Filter(c, func(r Rule) bool { return r.Result == result }))
}

// String counts the rules by their results.
func (c Checklist) String() string {
	var count rules.LineCount
	for _, r := range c {
		if r.NotTried {
			count.NotTried++
			continue
		}
		line := rules.Line{Result: rules.LineResult(r.Result)}
		if r.IsUnconfirmed() {
			line.Why = string(r.Observed)
		}
		count.Add(line)
	}
	return count.String()
}

// ByTopic returns the rules of each topic, in the order in which the topics first occur.
func (c Checklist) ByTopic() (topics []Checklist) {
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

// lackPhrases complete the sentence "Not tested, because".
var lackPhrases = map[faultspec.Lack]string{
	faultspec.MachineLacks: "this machine lacks a privilege",
	faultspec.ClusterLacks: "this cluster cannot do it",
	faultspec.SystemLacks:  "the system does not have or declare it",
}

// Omissions returns a sentence for each of these kinds of reason, with the topics whose rules were not applicable for
// such a reason. Each sentence begins with a full stop, so that the result continues a headline.
func (c Checklist) Omissions(lacks ...faultspec.Lack) string {
	var text strings.Builder
	for _, lack := range lacks {
		var topics []string
		for _, topic := range c.ByTopic() {
			omitted := len(lists.Filter(topic, func(r Rule) bool { return r.Result == RuleNotApplicable && r.Lack == lack }))
			if omitted == len(topic) {
				topics = append(topics, topic[0].Topic)
			} else if omitted > 0 {
				topics = append(topics, fmt.Sprintf("%s (%d of %d)", topic[0].Topic, omitted, len(topic)))
			}
		}
		if len(topics) > 0 {
			fmt.Fprintf(&text, ". Not tested, because %s: %s", lackPhrases[lack], strings.Join(topics, ", "))
		}
	}
	return text.String()
}
