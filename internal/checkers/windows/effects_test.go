package windows

import (
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestAFaultDisturbsTheDiskIfItSaysSoOrAlwaysDid(t *testing.T) {
	for _, c := range []struct {
		fault   string
		effects histories.FaultEffects
		want    bool
	}{
		{"disk", nil, true},
		{"disk", histories.FaultEffects{"disk": {SlowsStorage: true}}, true},
		{"new", histories.FaultEffects{"new": {DisturbsDisk: true}}, true},
		{"new", histories.FaultEffects{"new": {SlowsStorage: true}}, false},
		{"new", nil, false},
	} {
		effect := EffectOnStops(&checkers.Run{Faults: c.effects}, &histories.Fault{Name: c.fault})
		if effect.DisturbsDisk != c.want {
			t.Errorf("%s with the effects %v: DisturbsDisk is %t, want %t", c.fault, c.effects, effect.DisturbsDisk, c.want)
		}
	}
}
