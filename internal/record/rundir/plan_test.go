package rundir

import (
	"path/filepath"
	"reflect"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans"
)

// planWithComments has every comment in which earlier releases have stored the provenance of a plan.
const planWithComments = `# This test has failed. If a repetition passes, variants of it follow.
# capsize-version: (devel), build 7a566154
seed: 7
# sha256: 01ab "bin/a b"
# history and violation: 9f "crash"
# simulator built with: "go1.27.5"
`

func TestThePlansOfAllReleasesHaveTheirProvenance(t *testing.T) {
	want := Provenance{
		Version: "(devel), build 7a566154", Programs: []Checksum{{"bin/a b", "01ab"}}, HasFailed: true,
		Outcome: &Outcome{History: "9f", Kind: "crash", Go: "go1.27.5"},
	}
	if got, isSaved := provenanceIn([]byte(planWithComments)); !isSaved || !reflect.DeepEqual(got, want) {
		t.Errorf("the comments give %+v, saved: %t", got, isSaved)
	}
	path := filepath.Join(t.TempDir(), "plan.yaml")
	if err := (SavedPlan{plans.Default(), &want}).Write(path, "A plan."); err != nil {
		t.Fatal(err)
	}
	if got, isSaved := ProvenanceOf(path); !isSaved || !reflect.DeepEqual(got, want) {
		t.Errorf("the key gives %+v, saved: %t", got, isSaved)
	}
	if got, isSaved := provenanceIn([]byte("# My tests.\nseed: 7\n")); isSaved || !reflect.DeepEqual(got, Provenance{}) {
		t.Errorf("a configuration gives %+v, saved: %t", got, isSaved)
	}
}

func FuzzProvenance(f *testing.F) {
	f.Add([]byte(planWithComments))
	f.Add([]byte("saved: {capsize-version: v1, failed: true, outcome: {history: 9f}}"))
	f.Fuzz(func(t *testing.T, plan []byte) {
		if p, isSaved := provenanceIn(plan); p.HasFailed && !isSaved {
			t.Errorf("a configuration has failed: %+v", p)
		}
	})
}
