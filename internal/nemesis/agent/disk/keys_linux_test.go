package disk

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

func TestTheLayerFollowsKeysWithoutMeetingAFault(t *testing.T) {
	d, dir := covered(t)
	report := func() keyscan.Report {
		r, err := d.Keys(t.Context(), []string{"trace"}, 0)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	report()
	set(t, d, Setting{Rules: []faultspec.Rule{{ID: "frozen", On: faultspec.OnRead, Effect: faultspec.EffectStall}}})
	write(t, filepath.Join(dir, "trace"), "k7000003", true)
	write(t, filepath.Join(dir, "new"), "k7000001", true)
	if err := os.Rename(filepath.Join(dir, "new"), filepath.Join(dir, "saved")); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "unsynced"), "k7000002", false)
	failPower(t, d)

	var got []string
	for _, c := range report().Changes {
		for key := range c.Keys.All() {
			got = append(got, string(c.Kind)+" "+key.String())
		}
	}
	if want := []string{"stored k7000001", "synced k7000001", "stored k7000002", "gone k7000002"}; !slices.Equal(got, want) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
	if stats, err := d.Stats(t.Context()); err != nil || stats.Rules["frozen"].Matched != 0 {
		t.Errorf("the fault has met a read: %+v, %v", stats.Rules, err)
	}
}
