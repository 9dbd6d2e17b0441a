package results

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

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
