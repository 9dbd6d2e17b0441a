package linearizability

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
)

func TestSummariesAreGrammatical(t *testing.T) {
	two := &checkers.LinearizabilityEvidence{Operations: 2, Keys: 1}
	for want, got := range map[string]string{
		"the first operation has no linearization":        noLinearization(1),
		"the first 2 operations have no linearization":    noLinearization(2),
		"2 operations on 1 key are eventually consistent": allAre(two, consistency.Eventual),
		"2 operations on 1 key are linearizable":          allAre(two, consistency.Linearizable),
	} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
