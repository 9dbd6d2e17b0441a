package moves

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/record/evidence"
)

func TestTheWeakestObservationDecides(t *testing.T) {
	for name, c := range map[string]struct {
		observations []Observation
		want         string
	}{
		"all are seen":    {[]Observation{Seen("a"), Saw(true, "b")}, evidence.ScriptConfirmed},
		"one is not seen": {[]Observation{Seen("a"), Saw(false, "b")}, evidence.ScriptUnobserved},
		"one is refuted":  {[]Observation{refutation("a"), Hidden("b")}, evidence.ScriptRefuted},
	} {
		t.Run(name, func(t *testing.T) {
			got := withPlayer(t, Cluster{}, func(s *Player) { s.Confirm(c.observations...) })
			if want := []string{c.want}; !slices.Equal(got, want) {
				t.Errorf("the events are %q, want %q", got, want)
			}
		})
	}
}
