package timeline

import (
	"testing"

	"github.com/capsize-raft/capsize/histories"
)

func TestAFaultHasItsPropertiesEvenWithoutEffects(t *testing.T) {
	type properties struct{ losesPower, damages, breaksWrites, slowsDisk, tears, beginsWithRequest bool }
	for _, c := range []struct {
		fault  string
		params map[string]string
		want   properties
	}{
		{"kill", nil, properties{}},
		{"of-another-program", map[string]string{"kind": "torn"}, properties{}},
		{"power-failure", nil, properties{losesPower: true, damages: true}},
		{"kill-at", nil, properties{losesPower: true, damages: true}},
		{"kill-at", map[string]string{"lost": "none"}, properties{}},
		{"disk", nil, properties{damages: true, breaksWrites: true}},
		{"disk", map[string]string{"kind": "torn-last"}, properties{damages: true, breaksWrites: true, tears: true}},
		{"disk", map[string]string{"kind": "stall"}, properties{damages: true, slowsDisk: true}},
		{"file", nil, properties{damages: true}},
		{"term", nil, properties{beginsWithRequest: true}},
		{"transfer", nil, properties{beginsWithRequest: true}},
	} {
		injected := &histories.Fault{ID: 1, Name: c.fault, Params: c.params, Phase: histories.Inject, Nodes: five[:1]}
		f := &New([]histories.Event{{Process: histories.Nemesis, Fault: injected}}, five, nil, nil).Faults[0]
		_, hasBegun := BeginningOf(f)
		got := properties{f.LosesPower, f.Damages(), f.BreaksWrites(), f.SlowsDisk(), f.Tears(), hasBegun}
		if got != c.want {
			t.Errorf("%s with %v has %+v, want %+v", c.fault, c.params, got, c.want)
		}
	}
}
