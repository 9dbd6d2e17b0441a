package clientloop

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/locks"
)

// oneServer is a cluster whose two nodes have the same address.
type oneServer struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (oneServer) Nodes() []string              { return []string{"n1", "n2"} }
func (c oneServer) Dial(_, _, _ string) string { return c.address }

func TestAProcessKeepsItsLockWhenItChangesNodes(t *testing.T) {
	type request struct {
		Owner string
		Token int
	}
	var received []request
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got request
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			t.Error(err)
		}
		received = append(received, got)
		_, _ = io.WriteString(w, `{"token":7}`)
	}))
	defer server.Close()
	system, err := raftnode.New(raftnode.Options{Binary: os.Args[0]})
	if err != nil {
		t.Fatal(err)
	}
	c := &OpenClients{System: system, Cluster: oneServer{address: server.Listener.Addr().String()}}
	defer c.Close()
	ask := func(node string, operation func(locks.Locks, context.Context, string) (histories.Reply, error)) {
		t.Helper()
		if _, _, err := c.Ask(t.Context(), nil, node, false, func(kv systems.KV) error {
			_, err := operation(kv.(locks.Locks), t.Context(), "lock")
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	ask("n1", locks.Locks.Acquire)
	ask("n2", locks.Locks.Release)
	c.Close() // as after an indeterminate operation, which begins a new process
	ask("n1", locks.Locks.Acquire)
	if owner := received[0].Owner; received[1] != (request{owner, 7}) || received[2].Owner == owner {
		t.Errorf("the requests are %+v", received)
	}
}
