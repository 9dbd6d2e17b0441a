package moves

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/run/evidence"
)

func TestTheWeakestObservationDecides(t *testing.T) {
	recorded := withPlayer(t, Cluster{}, func(s *Player) {
		s.Confirm(Seen("a"), Saw(true, "b"))
		s.Confirm(Seen("a"), Saw(false, "b"))
		s.Confirm(Observation{sight: refuted, text: "c"}, Hidden("d"))
	})
	want := []string{evidence.ScriptConfirmed, evidence.ScriptUnobserved, evidence.ScriptRefuted}
	if !slices.Equal(recorded, want) {
		t.Errorf("the events are %q, want %q", recorded, want)
	}
}
