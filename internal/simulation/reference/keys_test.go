package reference

import (
	"reflect"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestEveryAcknowledgedKeyOfAScriptWasSyncedOnAMajority(t *testing.T) {
	simulate := func() Result {
		o := optionsFor(1, registers(t, "register"), time.Minute)
		o.Nodes = o.Nodes[:3]
		o.Schedule = schedule.Schedule{Seed: 1, Script: &schedule.Script{Rule: "log-survives-power-loss"}}
		return Run(t.Context(), o)
	}
	r := simulate()
	acknowledged := 0
	for _, op := range histories.Operations(r.Events) {
		key, isOfScript := follow.KeyOf(op)
		if !isOfScript || op.F != "write" || op.Type != histories.OK {
			continue
		}
		acknowledged++
		synced := 0
		for node := range r.Keys.Nodes {
			if r.Keys.Holds(node, key, op.Call-1) != follow.No {
				t.Errorf("%s may have had %s before it was sent", node, key)
			}
			if r.Keys.IsSynced(node, key, op.Return) == follow.Yes {
				synced++
			}
		}
		if synced < 2 {
			t.Errorf("%s was acknowledged at %s, and its path is %v", key, op.Return, r.Keys.Path(key))
		}
	}
	if acknowledged < 10 {
		t.Errorf("only %d writes were acknowledged", acknowledged)
	}
	if again := simulate(); !reflect.DeepEqual(r.Keys, again.Keys) {
		t.Error("the same seed gave other observations")
	}
}
