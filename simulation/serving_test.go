package simulation

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// patientStore has the bug that a write waits until every other node can be reached, and keeps all others waiting.
type patientStore struct {
	*store
	turn chan struct{} // a lock, for which a goroutine can wait in virtual time
}

// inTurn calls do when no other operation is being carried out.
func (s *patientStore) inTurn(do func() (histories.Reply, error)) (histories.Reply, error) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	return do()
}

func openPatient(n *Node) (Server, error) {
	server, err := open("")(n)
	if err != nil {
		return nil, err
	}
	listener := n.Listen()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_ = conn.Close()
		}
	}()
	return &patientStore{store: server.(*store), turn: make(chan struct{}, 1)}, nil
}

func (s *patientStore) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return s.inTurn(func() (histories.Reply, error) {
		for _, peer := range s.node.Peers[1:] {
			for conn := net.Conn(nil); s.leads() && conn == nil; time.Sleep(time.Millisecond) {
				conn, _ = s.node.DialTimeout(peer, time.Second)
			}
		}
		return s.store.Put(ctx, key, value)
	})
}

func (s *patientStore) Get(ctx context.Context, key string) (histories.Reply, error) {
	return s.inTurn(func() (histories.Reply, error) { return s.store.Get(ctx, key) })
}

func (s *patientStore) CompareAndSwap(ctx context.Context, key string, old, value int64) (histories.Reply, error) {
	return s.inTurn(func() (histories.Reply, error) { return s.store.CompareAndSwap(ctx, key, old, value) })
}

func TestASystemThatWaitsForAnIsolatedNodeIsInvalid(t *testing.T) {
	isolated := schedule.Step{
		At: 2 * second, Duration: 16 * second, Fault: "partition", Target: "n3", Params: map[string]string{"kind": "isolate"},
	}
	for _, c := range []struct {
		start  func(*Node) (Server, error)
		within time.Duration
		want   checkers.Verdict
	}{{openPatient, 10 * second, checkers.Invalid}, {openPatient, -1, checkers.Valid}, {open(""), 10 * second, checkers.Valid}} {
		plan, err := Plan{
			TimeLimit: 20 * second, ServeWithin: c.within, Schedule: &schedule.Schedule{Steps: []schedule.Step{isolated}},
		}.forTest()
		if err != nil {
			t.Fatal(err)
		}
		v := decide(t, &plan, play(t, &plan, 1, c.start))
		if v.Verdict != c.want || c.want == checkers.Invalid && v.Checker != "quorum-serves" {
			t.Errorf("within %s: %s", c.within, v)
		}
	}
}
