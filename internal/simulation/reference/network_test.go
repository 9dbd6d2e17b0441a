package reference

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/workloads/register"
)

// TestConnectionsRepeatAndLoseMessagesInAStorm counts the copies that arrive. A forwarded proposal must not arrive twice.
func TestConnectionsRepeatAndLoseMessagesInAStorm(t *testing.T) {
	for _, test := range []struct {
		what            string
		repeats, breaks int
		at              time.Duration
		message         raft.MessageType
		want            int
	}{
		{"a quiet network", 0, 0, 0, raft.MsgHeartbeat, 1},
		{"every message is repeated", 1, 0, 0, raft.MsgHeartbeat, 2},
		{"a forwarded proposal", 1, 0, 0, raft.MsgProp, 1},
		{"every connection breaks", 0, 1, 0, raft.MsgHeartbeat, 0},
		{"after the storm", 1, 1, storm, raft.MsgHeartbeat, 1},
	} {
		c := newCluster(optionsFor(1, registers(t, register.Usual), 10*time.Second))
		c.timeline = timeline{} // without the nodes' own messages
		c.now, c.conditions.stalls = test.at, 0
		c.conditions.repeats, c.conditions.breaks = test.repeats, test.breaks
		c.hosts[0].send(&raft.Message{Type: test.message, From: 1, To: 2})
		if got := len(c.timeline.heap); got != test.want {
			t.Errorf("%s: %d copies are on their way, want %d", test.what, got, test.want)
		}
		c.stop()
	}
}

func TestAnotherNodeLeadsTheFinalReadsOfSomeSeeds(t *testing.T) {
	testenv.Slow(t)
	changed := 0
	for seed := range uint64(10) {
		c := newCluster(optionsFor(seed, registers(t, register.Usual), 10*time.Second))
		never := func() bool { return false }
		c.poll()
		c.runUntil(time.Second, never)
		before := c.leader()
		c.succeed(never)
		if c.leader() != before {
			changed++
		}
		c.stop()
	}
	if changed == 0 || changed == 10 {
		t.Errorf("the leader changed in %d of 10 simulations", changed)
	}
}
