package reports

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/judge/causes"
)

func TestEveryPartAndEveryGroundHasWords(t *testing.T) {
	for part := causes.Stated; part < causes.EndOfParts; part++ {
		if partWords[part] == "" {
			t.Errorf("the part %d has no words", part)
		}
	}
	for ground := causes.ProvenByChecker + 1; ground < causes.EndOfGrounds; ground++ {
		if words := groundWords[ground]; words == "" || strings.HasPrefix(words, "proven") != ground.IsProof() {
			t.Errorf("the ground %d has the words %q, and is a proof: %t", ground, words, ground.IsProof())
		}
	}
}

func TestOnlyTheProofOfAnotherViolationBecomesLikely(t *testing.T) {
	for want, c := range map[string]causes.Cause{
		"proven by the traces":                               {Ground: causes.ProvenByChecker, Certainty: "proven by the traces"},
		"likely: another violation is proven by the answers": {Ground: causes.ProvenByAnswers, IsIndirect: true},
		"possible: the cluster had accepted a write with n3": {Ground: causes.PossiblyNeededNode, GroundNode: "n3", IsIndirect: true},
	} {
		if got := describeGround(c); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
