package moves

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

func TestATailIsConfirmedByTheFilesOrByTheLastIndex(t *testing.T) {
	// The tail has the 20 keys from 5 to 24. It was sent in term 1 to a log that ended at index 7, so a log with the
	// whole tail ends at index 27. Has is asked for at least half of the tail.
	withLast := func(term, last uint64) Cluster {
		return Cluster{Status: func(context.Context, string) histories.Status {
			return histories.Status{Up: true, Term: term, Last: last}
		}}
	}
	upTo := func(last int64) Cluster { return withFiles(map[string][]follow.Change{"n1": {stored(0, 1, last)}}) }
	for name, c := range map[string]struct {
		cluster            Cluster
		wantHas, wantLacks sight
	}{
		"all keys":               {upTo(24), seen, refuted},
		"one request at a time":  {upTo(5), refuted, refuted},
		"only the earlier keys":  {upTo(4), hidden, seen},
		"no visible key":         {withFiles(nil), hidden, hidden},
		"no files":               {Cluster{}, hidden, hidden},
		"a longer log":           {withLast(1, 27), seen, refuted},
		"one more entry":         {withLast(1, 8), refuted, refuted},
		"the same log":           {withLast(2, 7), hidden, seen},
		"entries of later terms": {withLast(2, 27), hidden, hidden},
	} {
		t.Run(name, func(t *testing.T) {
			withPlayer(t, c.cluster, func(s *Player) {
				tail := writesOf(5, 24)
				tail.term = 1
				tail.lastIndex = 7
				if got := s.Logs.Has("n1", tail, 10); got.sight != c.wantHas {
					t.Errorf("Has returned %v (%s), want %v", got.sight, got.text, c.wantHas)
				}
				if got := s.Logs.Lacks(tail, "n1"); got.sight != c.wantLacks {
					t.Errorf("Lacks returned %v (%s), want %v", got.sight, got.text, c.wantLacks)
				}
			})
		})
	}
}

// A script can pass empty writes to Lacks, because [Registers.Change] returns none if its first requests get no answer.
func TestNoNodeLacksWritesThatWereNotMade(t *testing.T) {
	withPlayer(t, withFiles(map[string][]follow.Change{"n1": {stored(0, 1, 4)}}), func(s *Player) {
		if lacks := s.Logs.Lacks(Writes{}, "n1"); lacks.sight != refuted {
			t.Errorf("Lacks returned %+v for no writes, want a refuted observation", lacks)
		}
	})
}

func TestAMissingTailIsRefutedIfItsLeaderHadSteppedDown(t *testing.T) {
	withPlayer(t, withFiles(map[string][]follow.Change{"n1": {stored(0, 1, 4)}}), func(s *Player) {
		tail := writesOf(5, 8)
		tail.cameLate = true
		if has := s.Logs.Has("n1", tail, 1); has.sight != refuted {
			t.Errorf("Has returned %+v, want a refuted observation", has)
		}
	})
}
