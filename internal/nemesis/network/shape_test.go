package network

import (
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestTheEvidenceHasTheSideEffectsOfItsOwnStep(t *testing.T) {
	pair := faultspec.Pair{From: "n1", To: "n2"}
	s := shaping{Degradation{Pairs: []faultspec.Pair{pair}}, map[faultspec.Pair]faultspec.Count{pair: {Early: 1}, {To: "n2"}: {Unread: 2}}}
	if lines := s.sideEffects(s.since); len(lines) != 0 {
		t.Errorf("nothing happened: %q", lines)
	}
	lines := s.sideEffects(map[faultspec.Pair]faultspec.Count{
		pair: {Early: 4}, {To: "n2"}: {Unread: 9}, {From: "n3", To: "n2"}: {Early: 50}, {To: "n3"}: {Unread: 50},
	})
	if len(lines) != 2 || !strings.HasSuffix(lines[0], "full: 3") || !strings.HasSuffix(lines[1], "them: 7") {
		t.Errorf("%q", lines)
	}
}
