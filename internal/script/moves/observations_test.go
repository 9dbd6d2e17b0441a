package moves

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
)

// withPlayer calls a function in virtual time with a player on three nodes, and returns the keys of the recorded
// events.
func withPlayer(t *testing.T, c Cluster, f func(*Player)) (recorded []string) {
	synctest.Test(t, func(t *testing.T) {
		c.Nodes = []string{"n1", "n2", "n3"}
		c.Clock = clock.Goroutines{Origin: time.Now()}
		c.Patience = 10 * time.Second
		c.Snapshots = new(SnapshotLog)
		c.Record = func(e histories.Event) { recorded = append(recorded, e.Key) }
		s := New(c)
		s.ctx = t.Context()
		f(s)
	})
	return recorded
}

// writesOf returns the writes of the keys with some numbers.
func writesOf(first, last int64) (w Writes) {
	for n := first; n <= last; n++ {
		w.requests = append(w.requests, &request{key: int64(follow.NthKey(n))})
	}
	return w
}

// stored returns the change by which a file gets the keys with some numbers. The time follows the last one.
func stored(file int, first, last int64) follow.Change {
	keys := keyscan.Keys{{follow.NthKey(first), follow.NthKey(last)}}
	return follow.Change{Kind: follow.Stored, File: file, Keys: keys, By: time.Duration(last) * time.Second}
}

func withFiles(changes map[string][]follow.Change) Cluster {
	return Cluster{Follow: func(context.Context) *follow.Record {
		record := &follow.Record{Nodes: make(map[string]follow.Node)}
		for node, ofNode := range changes {
			record.Nodes[node] = follow.Node{Changes: ofNode}
		}
		return record
	}}
}

func TestATailIsConfirmedByTheFilesOrByTheLastIndex(t *testing.T) {
	withLast := func(term, last uint64) Cluster {
		return Cluster{Status: func(context.Context, string) histories.Status {
			return histories.Status{Up: true, Term: term, Last: last}
		}}
	}
	upTo := func(last int64) Cluster { return withFiles(map[string][]follow.Change{"n1": {stored(0, 1, last)}}) }
	for name, c := range map[string]struct {
		cluster    Cluster
		has, lacks sight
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
		withPlayer(t, c.cluster, func(s *Player) {
			tail := writesOf(5, 24)
			tail.term = 1
			tail.lastIndex = 7
			if has, lacks := s.Logs.Has("n1", tail, 10), s.Logs.Lacks(tail, "n1"); has.sight != c.has || lacks.sight != c.lacks {
				t.Errorf("%s: got %+v and %+v, want the sights %d and %d", name, has, lacks, c.has, c.lacks)
			}
		})
	}
}

// Change returns no writes if its first requests get no answer.
func TestNoNodeLacksWritesThatWereNotMade(t *testing.T) {
	withPlayer(t, withFiles(map[string][]follow.Change{"n1": {stored(0, 1, 4)}}), func(s *Player) {
		if lacks := s.Logs.Lacks(Writes{}, "n1"); lacks.sight != refuted {
			t.Errorf("got %+v, want a refuted observation", lacks)
		}
	})
}

func TestAMissingTailIsRefutedIfItsLeaderHadSteppedDown(t *testing.T) {
	withPlayer(t, withFiles(map[string][]follow.Change{"n1": {stored(0, 1, 4)}}), func(s *Player) {
		tail := writesOf(5, 8)
		tail.cameLate = true
		if has := s.Logs.Has("n1", tail, 1); has.sight != refuted {
			t.Errorf("got %+v, want a refuted observation", has)
		}
	})
}

func TestTheWeakestObservationDecides(t *testing.T) {
	recorded := withPlayer(t, Cluster{}, func(s *Player) {
		s.Confirm(Seen("a"), Saw(true, "b"))
		s.Confirm(Seen("a"), Saw(false, "b"))
		s.Confirm(Observation{refuted, "c"}, Hidden("d"))
	})
	if want := []string{evidence.ScriptConfirmed, evidence.ScriptUnobserved, evidence.ScriptRefuted}; !slices.Equal(recorded, want) {
		t.Errorf("the events are %q, want %q", recorded, want)
	}
}

func TestALogLineShowsASnapshotOnlyFromTheRightNodeAtTheRightTime(t *testing.T) {
	const installs = "installing snapshot 17"
	for name, c := range map[string]struct {
		// atStart lists the nodes that have logged the line at their start.
		atStart, before, node, line string
		shows                       bool
	}{
		"the node installs one":     {node: "n3", line: installs, shows: true},
		"its leader sends one":      {node: "n1", line: "Sending a snapshot to peer 3", shows: true},
		"it had got one before":     {atStart: "n3", node: "n3", line: installs, shows: true},
		"another node installs one": {node: "n2", line: installs},
		"before the catch-up":       {before: installs},
		"every start logs it":       {atStart: "n1 n2 n3", node: "n3", line: installs},
		"it is denied":              {node: "n3", line: "rejected append, receiving snapshot FALSE, term 2"},
		"it fails":                  {node: "n1", line: "sending the snapshot to n3 failed"},
		"it is the node's own":      {node: "n3", line: "restored from snapshot 7"},
	} {
		recorded := withPlayer(t, Cluster{}, func(s *Player) {
			for node := range strings.FieldsSeq(c.atStart) {
				s.cluster.Snapshots.Add(node, "installing snapshot 1", true)
			}
			s.cluster.Snapshots.Add("n3", c.before, false)
			catchUp := s.Snapshots.BeginCatchUp("n3", "n1", writesOf(5, 9))
			s.cluster.Snapshots.Add(c.node, c.line, false)
			s.Snapshots.ConfirmSnapshot(catchUp)
		})
		if len(recorded) != 1 || (recorded[0] == evidence.ScriptSnapshot) != c.shows {
			t.Errorf("%s: the events are %q, want one, which shows a snapshot: %t", name, recorded, c.shows)
		}
	}
}

func TestANewFileShowsASnapshotOnlyIfTheLogNeverHadTheKey(t *testing.T) {
	log := []follow.Change{stored(0, 1, 2), stored(0, 3, 4)}
	compacted := append(slices.Clone(log), stored(0, 5, 9), stored(1, 1, 9))
	received := append(slices.Clone(log), stored(1, 1, 9))
	for name, c := range map[string]struct {
		leader, node []follow.Change
		shows        bool
	}{
		"received":                     {compacted, received, true},
		"taken by the node":            {compacted, compacted, false},
		"taken in the same look":       {compacted, append(slices.Clone(received), stored(0, 5, 9)), false},
		"the leader has none to offer": {log, received, false},
	} {
		record := withFiles(map[string][]follow.Change{"n1": c.leader, "n3": c.node}).Follow(t.Context())
		if got := arrivedInCopy(record, CatchUp{node: "n3", leader: "n1", missed: writesOf(5, 9)}); got != c.shows {
			t.Errorf("%s: the files show a snapshot: %t, want %t", name, got, c.shows)
		}
	}
}

func TestTheNeedForTermsWaitsForTheFirstStatus(t *testing.T) {
	for term, want := range map[uint64]string{1: "", 0: evidence.ScriptUnfit} {
		withPlayer(t, Cluster{}, func(s *Player) {
			s.cluster.Status = func(context.Context, string) histories.Status {
				if s.now() < 3*time.Second {
					return histories.Status{}
				}
				return histories.Status{Up: true, Term: term}
			}
			s.Nodes.NeedTerms()
			if s.attempt.outcome != want {
				t.Errorf("with term %d the outcome is %q (%s), want %q", term, s.attempt.outcome, s.attempt.why, want)
			}
		})
	}
}
