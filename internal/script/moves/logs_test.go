package moves

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/follow"
)

// withKeysUpTo returns a cluster in which n1 has one file, with the keys that have the numbers 1 to last.
func withKeysUpTo(last int64) Cluster {
	return withFiles(map[string][]follow.Change{"n1": {stored(0, 1, last)}})
}

func TestATailIsConfirmedByTheFilesOrByTheLastIndex(t *testing.T) {
	// The tail has the keys from firstKey to lastKey. It was sent in tailTerm to a log that ended at indexBefore. Has
	// is asked for at least half of it.
	const (
		firstKey, lastKey     = 5, 24
		tailLength            = lastKey - firstKey + 1
		tailTerm, indexBefore = 1, 7
	)
	withLast := func(term, last uint64) Cluster {
		return Cluster{Status: func(context.Context, string) histories.Status {
			return histories.Status{Up: true, Term: term, Last: last}
		}}
	}
	for name, c := range map[string]struct {
		cluster            Cluster
		wantHas, wantLacks sight
	}{
		"all keys":               {withKeysUpTo(lastKey), seen, refuted},
		"one request at a time":  {withKeysUpTo(firstKey), refuted, refuted},
		"only the earlier keys":  {withKeysUpTo(firstKey - 1), hidden, seen},
		"no visible key":         {withFiles(nil), hidden, hidden},
		"no files":               {Cluster{}, hidden, hidden},
		"a longer log":           {withLast(tailTerm, indexBefore+tailLength), seen, refuted},
		"one more entry":         {withLast(tailTerm, indexBefore+1), refuted, refuted},
		"the same log":           {withLast(tailTerm+1, indexBefore), hidden, seen},
		"entries of later terms": {withLast(tailTerm+1, indexBefore+tailLength), hidden, hidden},
	} {
		t.Run(name, func(t *testing.T) {
			withPlayer(t, c.cluster, func(s *Player) {
				tail := writesOf(firstKey, lastKey)
				tail.term = tailTerm
				tail.lastIndex = indexBefore
				if got := s.Logs.Has("n1", tail, tailLength/2); got.sight != c.wantHas {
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
	withPlayer(t, withKeysUpTo(4), func(s *Player) {
		if lacks := s.Logs.Lacks(Writes{}, "n1"); lacks.sight != refuted {
			t.Errorf("Lacks returned %+v for no writes, want a refuted observation", lacks)
		}
	})
}

func TestAMissingTailIsRefutedIfItsLeaderHadSteppedDown(t *testing.T) {
	withPlayer(t, withKeysUpTo(4), func(s *Player) {
		tail := writesOf(5, 8) // The node has none of these keys, which alone would refute nothing.
		tail.cameLate = true
		if has := s.Logs.Has("n1", tail, 1); has.sight != refuted {
			t.Errorf("Has returned %+v, want a refuted observation", has)
		}
	})
}
