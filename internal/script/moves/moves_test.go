package moves

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// withPlayer calls a function in virtual time with a player on three nodes, and returns the keys of the recorded
// events. It overwrites Nodes, Clock, Patience, Snapshots and Record of c.
func withPlayer(t *testing.T, c Cluster, f func(*Player)) (recorded []string) {
	t.Helper()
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

// writesOf returns the writes of the keys with the numbers first to last.
func writesOf(first, last int64) (w Writes) {
	for n := first; n <= last; n++ {
		w.requests = append(w.requests, &request{key: int64(follow.NthKey(n))})
	}
	return w
}

// stored returns the change in which a file gets the keys with the numbers first to last. Its time is last seconds,
// so that changes with later keys happen later without a test having to give their times.
func stored(file int, first, last int64) follow.Change {
	keys := keyscan.Keys{{follow.NthKey(first), follow.NthKey(last)}}
	return follow.Change{Kind: follow.Stored, File: file, Keys: keys, By: time.Duration(last) * time.Second}
}

// withFiles returns a cluster in which the files of each node have gone through the given changes.
func withFiles(changes map[string][]follow.Change) Cluster {
	return Cluster{Follow: func(context.Context) *follow.Record {
		record := &follow.Record{Nodes: make(map[string]follow.Node)}
		for node, ofNode := range changes {
			record.Nodes[node] = follow.Node{Changes: ofNode}
		}
		return record
	}}
}

// onNodes is like withPlayer on size nodes, which are divided into groups if c.ScriptNodes asks for fewer. Faults take
// effect and heal at once. steps gets an entry such as "kill n1,n4" when a fault begins, and "end kill n1,n4" when it
// ends.
func onNodes(t *testing.T, size int, c Cluster, play func(s *Player, steps *[]string)) {
	t.Helper()
	var steps []string
	c.Callers = new(clientloop.Callers)
	c.Perform = func(step schedule.Step, listen func(histories.Event)) func() {
		steps = append(steps, step.Fault+" "+step.Target)
		listen(histories.Event{Fault: &histories.Fault{Phase: histories.TookEffect}})
		return func() {
			steps = append(steps, "end "+step.Fault+" "+step.Target)
			listen(histories.Event{Fault: &histories.Fault{Phase: histories.Healed}})
		}
	}
	withPlayer(t, c, func(s *Player) {
		s.cluster.Nodes = nil
		for i := range size {
			s.cluster.Nodes = append(s.cluster.Nodes, fmt.Sprint("n", i+1))
		}
		s.formGroups(s.cluster.Nodes)
		play(s, &steps)
	})
}
