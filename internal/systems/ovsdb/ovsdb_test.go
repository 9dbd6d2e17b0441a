package ovsdb

import (
	"bufio"
	"context"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads/register"
)

var (
	_ systems.System      = (*System)(nil)
	_ register.StaleStore = (*client)(nil)
)

// one is a cluster with one node, n1, whose ports have the same address.
type one struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (o one) Nodes() []string              { return []string{"n1"} }
func (o one) Listen(string, string) string { return o.address }
func (o one) Dial(_, _, _ string) string   { return o.address }
func (o one) Host(string) clusters.Host    { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/it's" }

// answering starts a server that returns the answers in turn, and records the requests. "ID" is replaced by
// the ID of the request. An empty answer closes the connection.
func answering(t *testing.T, answers ...string) (cluster one, received func() []string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	requests := make(chan string, 100)
	next := make(chan string, len(answers))
	for _, answer := range answers {
		next <- answer
	}
	serve := func(conn net.Conn) {
		defer func() { _ = conn.Close() }()
		lines := bufio.NewScanner(conn)
		for lines.Scan() {
			var request struct {
				ID     any             `json:"id"`
				Method string          `json:"method"`
				Params json.RawMessage `json:"params"`
			}
			if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
				return
			}
			if request.Method == "" {
				requests <- "answer " + lines.Text()
				continue
			}
			requests <- string(request.Params)
			answer := <-next
			if answer == "" {
				return
			}
			id, _ := json.Marshal(request.ID)
			_, _ = conn.Write([]byte(strings.ReplaceAll(answer, "ID", string(id))))
		}
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	return one{address: listener.Addr().String()}, func() []string {
		var all []string
		for len(requests) > 0 {
			all = append(all, <-requests)
		}
		return all
	}
}

// rowsOf returns an answer with these results.
func rowsOf(results ...string) string {
	return `{"id":ID,"error":null,"result":[` + strings.Join(results, ",") + `]}`
}

const (
	done   = `{}`
	none   = `{"rows":[]}`
	found7 = `{"rows":[{"value":7}]}`
)

func TestAnswersGiveTheOutcome(t *testing.T) {
	get := func(ctx context.Context, c *client) (histories.Reply, error) { return c.Get(ctx, "x") }
	stale := func(ctx context.Context, c *client) (histories.Reply, error) { return c.GetStale(ctx, "x") }
	put := func(ctx context.Context, c *client) (histories.Reply, error) { return c.Put(ctx, "x", 5) }
	swap := func(ctx context.Context, c *client) (histories.Reply, error) { return c.CompareAndSwap(ctx, "x", 1, 2) }
	for name, c := range map[string]struct {
		answer string
		do     func(context.Context, *client) (histories.Reply, error)
		want   histories.Type
		value  histories.Value
	}{
		"a value":                         {rowsOf(found7, done, done), get, histories.OK, histories.Int(7)},
		"no value":                        {rowsOf(none, done, done), get, histories.OK, histories.Nil},
		"a value that may be old":         {rowsOf(found7), stale, histories.OK, histories.Int(7)},
		"an invalid value":                {rowsOf(`{"rows":[{"value":"x"}]}`), stale, histories.Info, histories.Nil},
		"written":                         {rowsOf(`{"count":1}`, `{"uuid":["uuid","a"]}`), put, histories.OK, histories.Nil},
		"too few results":                 {rowsOf(done), put, histories.Info, histories.Nil},
		"an operation failed":             {rowsOf(done, `{"error":"constraint violation","details":"d"}`), put, histories.Fail, histories.Nil},
		"an operation before it failed":   {rowsOf(`{"error":"timed out"}`, "null"), put, histories.Fail, histories.Nil},
		"the commit failed":               {rowsOf(done, done, `{"error":"I/O error","details":"d"}`), put, histories.Info, histories.Nil},
		"an answer without a reason":      {rowsOf("null", "null"), put, histories.Info, histories.Nil},
		"no longer watched":               {`{"id":ID,"error":"canceled","result":null}`, put, histories.Info, histories.Nil},
		"not joined yet":                  {`{"id":ID,"error":{"error":"unknown database","details":"d"},"result":null}`, put, histories.Fail, histories.Nil},
		"an answer to another request":    {`{"id":99,"error":null,"result":[]}`, put, histories.Info, histories.Nil},
		"no JSON":                         {`oh`, put, histories.Info, histories.Nil},
		"a lost connection":               {"", put, histories.Info, histories.Nil},
		"an echo request meanwhile":       {`{"id":"echo","method":"echo","params":["?"]}` + rowsOf(done, done), put, histories.OK, histories.Nil},
		"swapped":                         {rowsOf(`{"count":1}`, found7, done, done), swap, histories.OK, histories.Nil},
		"not swapped, for there is a 7":   {rowsOf(`{"count":0}`, found7, done, done), swap, histories.Fail, histories.Nil},
		"not swapped, for there is none":  {rowsOf(`{"count":0}`, none, done, done), swap, histories.Fail, histories.Nil},
		"the swap's transaction was lost": {rowsOf(`{"count":1}`, found7, done, done, `{"error":"I/O error"}`), swap, histories.Info, histories.Nil},
	} {
		cluster, received := answering(t, c.answer)
		kv := open(cluster, "n1")
		kv.plain = true
		got, err := c.do(t.Context(), kv)
		if histories.Outcome(err) != c.want || !got.Value.Equal(c.value) {
			t.Errorf("%s: %v, %v; want %s", name, got, err, c.want)
		}
		if refusal, refused := err.(*histories.Refusal); refused && (!refusal.Said || refusal.Found.Equal(histories.Int(7)) != strings.Contains(name, "7")) {
			t.Errorf("%s: %+v", name, refusal)
		}
		if requests := received(); len(requests) != 1 && !strings.HasPrefix(name, "an echo") {
			t.Errorf("%s: %d requests", name, len(requests))
		}
		if err := kv.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestARestartedWriteIsNotAppliedTwice(t *testing.T) {
	const (
		made  = `{"uuid":["uuid","a"]}`
		stale = `{"error":"timed out","details":"\"where\" clause test failed"}`
	)
	put := func(c *client) error { _, err := c.Put(t.Context(), "x", 5); return err }
	cluster, received := answering(t, rowsOf(made), rowsOf(done, done, done, made), rowsOf(stale, "null", "null", "null"), // two writes in one session
		rowsOf(made), rowsOf(stale, "null", "null", "null", "null", "null"), // a swap in the next
		rowsOf(`{"error":"resources exhausted"}`)) // and one that never began
	kv := open(cluster, "n1")
	for range 2 {
		if err := put(kv); err != nil {
			t.Errorf("an executed write: %v", err)
		}
	}
	if _, err := kv.CompareAndSwap(t.Context(), "x", 1, 2); histories.Outcome(err) != histories.Info {
		t.Errorf("a swap whose result is lost: %v", err)
	}
	if err := put(kv); histories.Outcome(err) != histories.Fail {
		t.Errorf("a write without a session: %v", err)
	}
	requests := received()
	if len(requests) != 6 {
		t.Fatalf("%q", requests)
	}
	for i, want := range map[int]string{0: `"requests":0`, 1: `"rows":[{"requests":0}]`, 2: `"rows":[{"requests":1}]`, 4: `"rows":[{"requests":0}]`} {
		if !strings.Contains(requests[i], want) {
			t.Errorf("request %d has no %s: %s", i, want, requests[i])
		}
	}
}

func TestARequestThatWasNotSentFails(t *testing.T) {
	_, err := open(one{address: "127.0.0.1:1"}, "n1").Put(t.Context(), "x", 5)
	if histories.Outcome(err) != histories.Fail {
		t.Errorf("nothing listens: %v", err)
	}
}

func TestALateAnswerIsNotTakenForTheNextOne(t *testing.T) {
	cluster, _ := answering(t, "no answer yet", rowsOf(found7))
	kv := open(cluster, "n1")
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := kv.GetStale(ctx, "x"); err == nil {
		t.Error("a read succeeded after its deadline")
	}
	if _, err := kv.GetStale(t.Context(), "x"); err == nil {
		t.Error("an invalid answer is accepted")
	}
	if got, err := kv.GetStale(t.Context(), "x"); err != nil || !got.Value.Equal(histories.Int(7)) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestOnlyStaleReadsDoNotWrite(t *testing.T) {
	cluster, received := answering(t, rowsOf(found7, done, done), rowsOf(found7))
	kv := open(cluster, "n1")
	for _, read := range []func(context.Context, string) (histories.Reply, error){kv.Get, kv.GetStale} {
		if _, err := read(t.Context(), "x"); err != nil {
			t.Error(err)
		}
	}
	requests := received()
	if len(requests) != 2 || !strings.Contains(requests[0], `"insert"`) || strings.Contains(requests[1], `"insert"`) {
		t.Errorf("%q", requests)
	}
}

func TestANodeReportsItsRoleAndItsState(t *testing.T) {
	leads := rowsOf(`{"rows":[{"leader":true,"index":12}]}`)
	cluster, _ := answering(t, leads, leads, rowsOf(`{"rows":[{"value":2,"key":"b"},{"key":"a","value":1}]}`), leads,
		leads, rowsOf(`{"rows":[{"key":"a","value":1},{"key":"b","value":2}]}`), leads,
		leads, rowsOf(none), rowsOf(`{"rows":[{"leader":true,"index":13}]}`),
		rowsOf(`{"rows":[{"leader":false,"index":["set",[]]}]}`))
	s := new(System)
	status, err := s.Status(t.Context(), cluster, "n1")
	if want := (histories.Status{Up: true, Loose: true, Role: "leader", Leader: "n1", Commit: 12, Applied: 12}); err != nil || status != want {
		t.Errorf("%+v, %v", status, err)
	}
	state, err := s.State(t.Context(), cluster, "n1")
	again, errAgain := s.State(t.Context(), cluster, "n1")
	if err != nil || errAgain != nil || state.At != 12 || state.Parts["items"] == "" || state.Parts["items"] != again.Parts["items"] {
		t.Errorf("the same rows in another order: %+v, %v, and %+v, %v", state, err, again, errAgain)
	}
	if _, err := s.State(t.Context(), cluster, "n1"); err == nil || !strings.Contains(err.Error(), "changed meanwhile") {
		t.Errorf("a state between two changes: %v", err)
	}
	if _, err := s.Status(t.Context(), cluster, "n1"); err == nil || !strings.Contains(err.Error(), "not joined yet") {
		t.Errorf("a node that has not joined: %v", err)
	}
	if part := leaderLine.FindStringSubmatch("2026-12-17T15:54:25Z|00040|raft|INFO|term 7: elected leader by 3+ of 5 servers"); len(part) != 2 || part[1] != "7" {
		t.Errorf("%q", part)
	}
}

// A function that records its arguments stands in for ovsdb-tool, and cat for the server.
func TestTheFirstNodeFormsTheClusterOnlyOnce(t *testing.T) {
	dir := t.TempDir()
	data, formed := filepath.Join(dir, "data", "kv.db"), filepath.Join(dir, "formed")
	run := func(formed string) string {
		t.Helper()
		const tool = `tool() { case $1 in --*) shift;; esac; echo "$1 by ${5:-$4}" >"$2"; }` + "\n"
		out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", tool+start, "start", data, formed, "{}", "tcp:own", "tcp:a tcp:b", "cat").CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return strings.TrimSpace(string(out))
	}
	for _, c := range []struct{ formed, want string }{
		{formed, "create-cluster by tcp:own"},
		{formed, "create-cluster by tcp:own"}, // the same database
		{"", "join-cluster by tcp:a"},
		{formed, "join-cluster by tcp:a"}, // which has formed it once
	} {
		if c.want != "create-cluster by tcp:own" {
			if err := os.RemoveAll(filepath.Dir(data)); err != nil {
				t.Fatal(err)
			}
		}
		if got := run(c.formed); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestWordsAreQuotedForTheShell(t *testing.T) {
	words := []string{"/it's", "a b", `"$HOME"`}
	out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", "printf '%s\n'"+quoted(words)).Output()
	if got := strings.Split(strings.TrimSpace(string(out)), "\n"); err != nil || !slices.Equal(got, words) {
		t.Errorf("%q, %v", got, err)
	}
}

func FuzzResults(f *testing.F) {
	f.Add([]byte(`[{"count":1},{"rows":[{"value":7}]},null,{"error":"timed out"}]`), 2)
	f.Fuzz(func(t *testing.T, answer []byte, operations int) {
		got, err := results(answer, max(0, operations%10))
		if err == nil && len(got) != max(0, operations%10) {
			t.Errorf("%d results", len(got))
		}
		for _, r := range got {
			_, _ = r.value()
		}
	})
}
