package rqlite

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

// one is a cluster of one node, n1.
type one struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (o one) Dial(_, _, _ string) string { return o.address }

// answering returns a system whose node gives the same answer to every request, and the path of the last
// request.
func answering(t *testing.T, status int, body string) (system systems.System, cluster one, received *string) {
	t.Helper()
	received = new(string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		*received = r.URL.String()
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	system, err := New(t.Context(), Options{Binary: "/bin/true"})
	if err != nil {
		t.Fatal(err)
	}
	return system, one{address: strings.TrimPrefix(server.URL, "http://")}, received
}

func TestAnswersGiveTheOutcome(t *testing.T) {
	get := func(ctx context.Context, kv systems.KV) (histories.Reply, error) { return kv.Get(ctx, "x") }
	stale := func(ctx context.Context, kv systems.KV) (histories.Reply, error) {
		return kv.(register.StaleStore).GetStale(ctx, "x")
	}
	put := func(ctx context.Context, kv systems.KV) (histories.Reply, error) { return kv.Put(ctx, "x", 5) }
	swap := func(ctx context.Context, kv systems.KV) (histories.Reply, error) {
		return kv.CompareAndSwap(ctx, "x", 1, 2)
	}
	const (
		found     = `{"results":[{"columns":["value","revision"],"types":["integer","integer"],"values":[[7,3]]}]}`
		remote    = `{"results":[],"error":"node failed to process Request on remote node at 10.0.0.1:4002: `
		swapped   = `{"results":[{"last_insert_id":1,"rows_affected":1},{"columns":["value","revision"],"types":["integer","integer"],"values":[[2,9]]}]}`
		unswapped = `{"results":[{"last_insert_id":1},{"columns":["value","revision"],"types":["integer","integer"],"values":[[7,3]]}]}`
	)
	for name, c := range map[string]struct {
		status   int
		answer   string
		do       func(context.Context, systems.KV) (histories.Reply, error)
		want     histories.Type
		value    histories.Value
		revision int64
	}{
		"a value":       {200, found, get, histories.OK, histories.Int(7), 3},
		"a stale value": {200, found, stale, histories.OK, histories.Int(7), 3},
		"no value":      {200, `{"results":[{"columns":["value","revision"],"types":["integer","integer"]}]}`, get, histories.OK, histories.Nil, 0},
		"no table yet":  {200, `{"results":[{"error":"no such table: kv"}]}`, stale, histories.OK, histories.Nil, 0},
		"written": {200, `{"results":[{},{"last_insert_id":1,"rows_affected":1},{"columns":["revision"],"types":["integer"],"values":[[9]]}]}`,
			put, histories.OK, histories.Nil, 9},
		"no leader":                 {503, "leader not found\n", put, histories.Fail, histories.Nil, 0},
		"the leader has changed":    {200, remote + `not leader"}`, put, histories.Fail, histories.Nil, 0},
		"the leader is unreachable": {200, remote + `pool get: dial tcp 10.0.0.1:4002: connect: connection refused"}`, swap, histories.Fail, histories.Nil, 0},
		"a read that failed":        {200, remote + `EOF"}`, get, histories.Fail, histories.Nil, 0},
		"leadership lost meanwhile": {200, remote + `leadership lost while committing log"}`, put, histories.Info, histories.Nil, 0},
		"no answer from the leader": {200, remote + `EOF"}`, swap, histories.Info, histories.Nil, 0},
		"swapped":                   {200, swapped, swap, histories.OK, histories.Nil, 9},
		"not swapped":               {200, unswapped, swap, histories.Fail, histories.Nil, 0},
	} {
		system, cluster, received := answering(t, c.status, c.answer)
		kv, err := system.Open(cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		got, err := c.do(t.Context(), kv)
		if histories.Outcome(err) != c.want || !got.Value.Equal(c.value) || got.Revision != c.revision {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		if refusal, refused := err.(*histories.Refusal); refused && (!refusal.Found.Equal(histories.Int(7)) || refusal.Revision != 3) {
			t.Errorf("%s: %+v", name, refusal)
		}
		if strings.Contains(*received, "level=none") != strings.Contains(name, "stale") && name != "no table yet" {
			t.Errorf("%s: the request is %s", name, *received)
		}
	}
}

func TestANodeReportsItsRoleAndItsState(t *testing.T) {
	system, cluster, _ := answering(t, http.StatusOK, `{"store":{"raft":{"state":"Leader","term":2}}}`)
	status, err := proctest.Answered(t, func() (histories.Status, error) {
		return systems.CapabilitiesOf(system).Status(t.Context(), cluster, "n1")
	})
	if want := (histories.Status{Up: true, Loose: true, Role: "leader", Leader: "n1", Term: 2}); err != nil || status != want {
		t.Errorf("%+v, %v", status, err)
	}
	system, cluster, _ = answering(t, http.StatusOK, `{"results":[{"values":[[781,20,555]]}]}`)
	state, err := systems.CapabilitiesOf(system).State(t.Context(), cluster, "n1")
	if err != nil || state.At != 781 || state.Parts["keys"] != "20" || state.Parts["values"] != "555" {
		t.Errorf("%+v, %v", state, err)
	}
}

func TestOnlyVersion8IsValid(t *testing.T) {
	for version, ok := range map[string]bool{Release: true, "v8.32.0": true, "v7.21.4": false, "8.36.0": false} {
		if err := ValidVersion(version); (err == nil) != ok {
			t.Errorf("%s: %v", version, err)
		}
	}
}
