package server

import (
	"context"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Until the leader learns that a snapshot did not arrive, it sends nothing else to that node.
func TestTheLeaderLearnsThatASnapshotDidNotArrive(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	c := startCluster(t, "n1", "n2", "n3")
	l := c.load()
	l.only("n1", "n2")
	c.stop("n3")
	l.more(500) // far beyond what the log keeps
	s, err := Start(t.Context(), c.configs["n3"])
	if err != nil {
		t.Fatal(err)
	}
	s.receiving.Lock() // n3 rejects snapshots, as if it received another one
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	c.stops["n3"] = func() error { cancel(); return <-ended }
	defer func() { c.stop("n3") }()
	eventually(t, "a snapshot that n3 rejects", func() bool {
		for _, name := range []string{"n1", "n2"} {
			if c.metric(name, `raftnode_snapshots_total{result="failed",what="sent"}`) != "" {
				return true
			}
		}
		return false
	})
	s.receiving.Unlock()
	eventually(t, "n3 caught up", func() bool { return c.status("n3").Applied+30 > c.status(c.leader()).Applied })
	l.finish("n3")
}
