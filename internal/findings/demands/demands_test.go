package demands

import (
	"slices"
	"strings"
	"testing"
)

func TestEveryDemandIsCompleteAndHasAKeyOfItsOwn(t *testing.T) {
	for _, d := range All() {
		if d.Key == "" || d.Unmet == "" || d.Checker == "" || d.Class != Safety && d.Class != Liveness {
			t.Errorf("%+v needs a key, a checker, a class, and words for its failure", d)
		}
		if found, _ := ByKey(d.Key); found != d {
			t.Errorf("the key %q is declared twice, but must identify one demand", d.Key)
		}
		if !slices.Contains(Checkers(), d.Checker) {
			t.Errorf("the list of checkers lacks %q", d.Checker)
		}
	}
}

// Stored runs have these keys, so a check that no longer makes one of these demands must still declare it.
const releasedKeys = `write-healed write-leading write-stopped write-kept key-writable key-readable group-led
members-changed members-healed members-led members-restored learner restore-serves restore-kept
rebuild-serves rebuild-kept replicas-kept group-emptied recreated-kept recreated-serves
preload-kept preload-serves cluster-formed one-cluster node-joined idle-catch-up reads-again
reads-answered write-absent write-needing write-restarted write-changed transfer-ends
change-ends leader-stays limit-serves limit-kept quorum-served answer-current crash-survived`

func TestEveryDemandOfAReleaseIsStillKnown(t *testing.T) {
	for key := range strings.FieldsSeq(releasedKeys) {
		if _, isKnown := ByKey(key); !isKnown {
			t.Errorf("a stored run with the demand %q would be unknown", key)
		}
	}
}
