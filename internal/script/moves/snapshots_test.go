package moves

import (
	"context"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

func TestAFormerLeaderHasNotCaughtUpWhileItHasOnlyItsTail(t *testing.T) {
	status := histories.Status{Up: true, Term: 3, Last: 30}
	withPlayer(t, Cluster{Status: func(context.Context, string) histories.Status { return status }}, func(s *Player) {
		s.Nodes.hasLastIndex = true
		missed := writesOf(1, 80)
		missed.term = 3
		missed.lastIndex = 12
		catchUp := s.Snapshots.BeginCatchUp("n1", "n2", missed)
		if o := s.Snapshots.HasCaughtUp(catchUp); o.IsSeen() {
			t.Errorf("with its tail: got %+v, want it not to be seen", o)
		}
		status.Last = 170
		if o := s.Snapshots.HasCaughtUp(catchUp); !o.IsSeen() {
			t.Errorf("with the log of the leader: got %+v, want it to be seen", o)
		}
	})
}

func TestANodeHasNotCaughtUpWhileItHasOnlyThePartsOfASnapshot(t *testing.T) {
	log := stored(0, 1, 4)
	gone := func(file int) follow.Change {
		return follow.Change{Kind: follow.Gone, File: file, Keys: log.Keys, By: time.Hour}
	}
	for name, c := range map[string]struct {
		changes []follow.Change
		want    bool
	}{
		"some parts":               {[]follow.Change{stored(1, 1, 20)}, false},
		"a second attempt":         {[]follow.Change{stored(1, 1, 20), gone(1), stored(2, 1, 10)}, false},
		"a snapshot without a log": {[]follow.Change{stored(1, 1, 20), gone(0)}, true},
		"all writes":               {[]follow.Change{stored(0, 5, 40)}, true},
	} {
		files := map[string][]follow.Change{"n1": {log}}
		withPlayer(t, withFiles(files), func(s *Player) {
			catchUp := s.Snapshots.BeginCatchUp("n1", "n2", writesOf(5, 40))
			files["n1"] = append(files["n1"], c.changes...)
			if o := s.Snapshots.HasCaughtUp(catchUp); o.IsSeen() != c.want {
				t.Errorf("%s: got %+v, want it to be seen: %t", name, o, c.want)
			}
		})
	}
}
