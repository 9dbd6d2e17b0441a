package subject

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/explore"
)

func TestAScriptGetsTheSettingsThatSuitIt(t *testing.T) {
	system := explore.System{Election: time.Second, Settings: []explore.Setting{
		{Name: "election-timeout", Values: []string{"1s", "300ms", "50ms"}, Pace: []float64{1, 0.3, 0.05}},
		{Name: "snapshot-every", Values: []string{"0", "100", "10", "1"}},
		{Name: "batch", Values: []string{"64", "1"}},
	}}
	// An election of 50ms is below minScriptElection, 10 is the nearest value to MinThreshold, and the rule does not ask
	// for small batches.
	settings, election := scriptSettings(rules.Rule{Snapshots: true}, system)
	if want := []string{"election-timeout=300ms", "snapshot-every=10"}; !slices.Equal(settings, want) {
		t.Errorf("the settings are %q, want %q", settings, want)
	}
	if want := 300 * time.Millisecond; election != want {
		t.Errorf("an election takes %s, want %s", election, want)
	}
}
