package maelstrom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/register"
	"github.com/capsize-raft/capsize/workloads/rolling"
	"github.com/capsize-raft/capsize/workloads/transact"
)

var (
	_ systems.System     = (*System)(nil)
	_ transact.Lists     = (*client)(nil)
	_ transact.Registers = (*client)(nil)
)

// pair is a cluster of two nodes.
type pair struct {
	clusters.Cluster // nothing else is called
	kind, client     string
}

func (p pair) Kind() string                    { return p.kind }
func (p pair) Nodes() []string                 { return []string{"n1", "n2"} }
func (p pair) Listen(node, port string) string { return node + "-" + port }
func (p pair) Host(node string) clusters.Host  { return host{dir: "/" + node} }
func (p pair) Dial(from, to, port string) string {
	if from == clusters.Client {
		return p.client
	}
	return from + "-to-" + to
}

type host struct {
	clusters.Host
	dir string
}

func (h host) Dir() string { return h.dir }

// answering returns a client whose node answers with these bodies in turn, and the requests that the node
// received.
func answering(t *testing.T, workload string, bodies ...string) (*client, *[]string) {
	t.Helper()
	received := new([]string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.URL.Path == bridge.ServicesPath { // no answer was invalid, no node uses a service
			return
		}
		data, _ := io.ReadAll(r.Body)
		*received = append(*received, string(data))
		body := bodies[min(len(*received), len(bodies))-1]
		if body == "" {
			http.Error(w, "the node has not answered init", http.StatusServiceUnavailable)
			return
		}
		_, _ = fmt.Fprintf(w, `{"src":"n1","dest":"c1","body":%s}`, body)
	}))
	t.Cleanup(server.Close)
	s := &System{options: Options{Workload: workload}, links: newServiceLinks(), clients: make(map[string]int)}
	kv, err := s.Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv.(*client), received
}

func TestAnswersGiveTheOutcomeThatTheProtocolDefines(t *testing.T) {
	read := func(ctx context.Context, c *client) (histories.Reply, error) { return c.Get(ctx, "k7") }
	write := func(ctx context.Context, c *client) (histories.Reply, error) { return c.Put(ctx, "k7", 5) }
	cas := func(ctx context.Context, c *client) (histories.Reply, error) {
		return c.CompareAndSwap(ctx, "k7", 5, 6)
	}
	for _, c := range []struct {
		do         func(context.Context, *client) (histories.Reply, error)
		answer     string
		want       histories.Type
		value      histories.Value
		documented bool // where there is an error
	}{
		{read, `{"type":"read_ok","value":45,"in_reply_to":1}`, histories.OK, histories.Int(45), true},
		{read, `{"type":"read_ok","value":null}`, histories.OK, histories.Nil, true},
		{read, `{"type":"error","code":20}`, histories.OK, histories.Nil, true},
		{read, `{"type":"read_ok","value":"hello"}`, histories.Info, histories.Nil, false},
		{read, `{"type":"write_ok"}`, histories.Info, histories.Nil, false},
		{read, `7`, histories.Info, histories.Nil, false},
		{write, `{"type":"write_ok"}`, histories.OK, histories.Nil, true},
		{write, `{"type":"error","code":0}`, histories.Info, histories.Nil, true},
		{write, `{"type":"error","code":1}`, histories.Fail, histories.Nil, true},
		{write, `{"type":"error","code":10}`, histories.Fail, histories.Nil, false},
		{write, `{"type":"error","code":11,"text":"no quorum"}`, histories.Fail, histories.Nil, true},
		{write, `{"type":"error","code":12}`, histories.Fail, histories.Nil, true},
		{write, `{"type":"error","code":13}`, histories.Info, histories.Nil, true},
		{write, `{"type":"error","code":14}`, histories.Fail, histories.Nil, true},
		{write, `{"type":"error","code":30}`, histories.Fail, histories.Nil, true},
		{write, `{"type":"error","code":99}`, histories.Info, histories.Nil, false},
		{write, `{"type":"error","code":1001}`, histories.Info, histories.Nil, true},
		{write, `{"type":"error"}`, histories.Info, histories.Nil, true},
		{write, ``, histories.Fail, histories.Nil, true},
		{cas, `{"type":"cas_ok"}`, histories.OK, histories.Nil, true},
		{cas, `{"type":"error","code":13}`, histories.Info, histories.Nil, true},
	} {
		node, _ := answering(t, "register", c.answer)
		got, err := c.do(t.Context(), node)
		if histories.Outcome(err) != c.want || !got.Value.Equal(c.value) {
			t.Errorf("%s: %v, %v", c.answer, got, err)
		}
		// The errors checker accepts the same texts.
		if err != nil && (documented(err.Error()) || histories.SaysNotLeader(err.Error())) != c.documented {
			t.Errorf("%s: documented is %t: %v", c.answer, !c.documented, err)
		}
	}
	for answer, want := range map[string]histories.Refusal{
		`{"type":"error","code":20}`:                {Said: true},
		`{"type":"error","code":22,"text":"it: 7"}`: {},
	} {
		node, _ := answering(t, "register", answer)
		_, err := cas(t.Context(), node)
		if refusal := (*histories.Refusal)(nil); !errors.As(err, &refusal) || refusal.Said != want.Said || !refusal.Found.IsNil() {
			t.Errorf("%s: %v", answer, err)
		}
	}
}

func TestRequestsAreThoseOfMaelstromsClients(t *testing.T) {
	node, received := answering(t, "register", `{"type":"cas_ok"}`)
	for range 2 {
		if _, err := node.CompareAndSwap(t.Context(), "k7", 5, 6); err != nil {
			t.Fatal(err)
		}
	}
	for i, line := range *received {
		want := fmt.Sprintf(`{"body":{"from":5,"key":7,"msg_id":%d,"to":6,"type":"cas"},"dest":"n0","src":"c1"}`, i+1)
		if line != want {
			t.Errorf("%s, want %s", line, want)
		}
	}
	if _, err := node.Get(t.Context(), "no-number"); histories.Outcome(err) != histories.Fail {
		t.Error(err)
	}
}

func TestTransactionsReturnTheValuesRead(t *testing.T) {
	node, received := answering(t, "list-transactions", `{"type":"txn_ok","txn":[["r",1,[4,5]],["append",2,6],["r",3,null]]}`)
	got, err := node.TransactLists(t.Context(), []histories.Micro{{F: "r", Key: "k1"}, {F: "append", Key: "k2", Value: histories.Int(6)}, {F: "r", Key: "k3"}})
	if want := `[["r","k1",[4,5]],["append","k2",6],["r","k3",[]]]`; err != nil || got.Value.String() != want {
		t.Errorf("%s, %v", got.Value, err)
	}
	if !strings.Contains((*received)[0], `"txn":[["r",1,null],["append",2,6],["r",3,null]]`) {
		t.Error((*received)[0])
	}
	write := []histories.Micro{{F: "w", Key: "k1", Value: histories.Int(7)}, {F: "r", Key: "k1"}}
	node, _ = answering(t, "register-transactions", `{"type":"txn_ok","txn":[["w",1,7],["r",1,7]]}`)
	if got, err := node.TransactRegisters(t.Context(), write); err != nil || got.Value.String() != `[["w","k1",7],["r","k1",7]]` {
		t.Errorf("%s, %v", got.Value, err)
	}
	node, _ = answering(t, "register-transactions", `{"type":"txn_ok","txn":[["r",2,0]]}`)
	if got, err := node.TransactRegisters(t.Context(), []histories.Micro{{F: "r", Key: "k2"}}); err != nil || got.Value.String() != `[["r","k2",null]]` {
		t.Errorf("of a key that was never written: %s, %v", got.Value, err)
	}
	for _, wrong := range []string{`{"type":"txn_ok","txn":[["w",1,7]]}`, `{"type":"txn_ok","txn":[["w",1,7],["w",1,7]]}`, `{"type":"txn_ok","txn":[["w",1,7],["r",1,"x"]]}`, `{"type":"txn_ok","txn":[["w",1,7],["r"]]}`} {
		node, _ := answering(t, "register-transactions", wrong)
		if _, err := node.TransactRegisters(t.Context(), write); histories.Outcome(err) != histories.Info {
			t.Errorf("%s: %v", wrong, err)
		}
	}
}

func TestIdentifiersOfAnyTypeAreDistinguished(t *testing.T) {
	seen := make(map[int64]string)
	for _, id := range []string{`0`, `7`, `"7"`, `-1`, `7.5`, `"7.5"`, `true`, `"\"true\""`, `"true"`, `["a",1]`, `{"a":1,"b":2}`, `"n1-3"`, `12345678901234567890`} {
		n, err := identifier(json.RawMessage(id))
		if before, taken := seen[n]; taken || err != nil {
			t.Errorf("%s is %d, as %s (%v)", id, n, before, err)
		}
		seen[n] = id
	}
	if got := histories.Int(histories.Word("n1-3")).String(); got != `"n1-3"` || seen[histories.Word("n1-3")] != got {
		t.Errorf("a text is %s, not as the node gave it", got)
	}
	one, _ := identifier(json.RawMessage(`{"b": 2, "a": 1}`))
	if seen[one] != `{"a":1,"b":2}` {
		t.Errorf("the same identifier in another order is %d", one)
	}
	for _, none := range []string{`null`, ``, `{`} {
		if n, err := identifier(json.RawMessage(none)); err == nil {
			t.Errorf("%q is %d", none, n)
		}
	}
}

// Two keys with the same number would be one key for the node, and a correct node would be reported as
// invalid.
func TestKeysOfAWorkloadHaveDifferentNumbers(t *testing.T) {
	var all []workloads.Workload
	for _, name := range []string{register.Usual, register.Contention} {
		w, err := register.New(register.OptionsOf(name, 5, 20, nil))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, w)
	}
	for _, make := range []func(rolling.Limits) (*transact.Workload, error){transact.NewLists, transact.NewRegisters} {
		w, err := make(rolling.Limits{Keys: 5, Ops: 20})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, w)
	}
	for _, w := range all {
		if err := w.Fits(Client()); err != nil {
			t.Error(err)
		}
		names := make(map[int64]string)
		generator := w.NewGenerator(1, 3)
		for i := range 5000 {
			op, _ := generator.Next(workloads.Moment{Thread: i % 3}).Op()
			keys := []string{op.Key}
			if micros, ok := op.Value.Micros(); ok && op.Key == "" {
				keys = nil
				for _, m := range micros {
					keys = append(keys, m.Key)
				}
			}
			for _, key := range keys {
				n, err := keyNumber(key)
				if before, known := names[n]; err != nil || n == 0 || known && before != key {
					t.Fatalf("%s: key %q is %d, as %q (%v)", w.Name(), key, n, before, err)
				}
				names[n] = key
			}
		}
	}
}

func TestTheProbeDetectsAnUnsupportedWorkload(t *testing.T) {
	for _, c := range []struct {
		workload string
		answers  []string
		serves   bool
		final    bool // retries are useless
	}{
		{"register", []string{`{"type":"write_ok"}`, `{"type":"read_ok","value":1}`, `{"type":"cas_ok"}`}, true, false},
		{"register", []string{`{"type":"write_ok"}`, `{"type":"read_ok","value":1}`, `{"type":"error","code":22}`}, true, false},
		{"register", []string{`{"type":"write_ok"}`, `{"type":"read_ok","value":1}`, `{"type":"error","code":10}`}, false, true},
		{"register", []string{`{"type":"error","code":11}`}, false, false},
		{"unique-ids", []string{`{"type":"generate_ok","id":"x"}`}, true, false},
		{"unique-ids", []string{`{"type":"error","code":10}`}, false, true},
		{"list-transactions", []string{`{"type":"txn_ok","txn":[["append",0,1],["r",0,[1]]]}`}, true, false},
		{"register-transactions", []string{`{"type":"txn_ok","txn":[["w",0,1],["r",0,1]]}`}, true, false},
		{"register-transactions", []string{``}, false, false},
	} {
		node, _ := answering(t, c.workload, c.answers...)
		err := node.probe(t.Context())
		if (err == nil) != c.serves || errors.Is(err, errors.ErrUnsupported) != c.final {
			t.Errorf("%s, %q: %v", c.workload, c.answers, err)
		}
	}
}

func TestTheProbeShowsAnInvalidAnswer(t *testing.T) {
	const printed = `{"src":"n0","dest":"c1","body":{"type":"write_ok"}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.URL.Path == bridge.ServicesPath {
			_, _ = io.WriteString(w, printed)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client gives up
		<-r.Context().Done()
	}))
	defer server.Close()
	s := &System{links: newServiceLinks(), clients: make(map[string]int)}
	kv, err := s.Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kv.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	err = kv.(*client).probe(ctx)
	if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), printed) {
		t.Error(err)
	}
}

func TestTheBridgeStartsTheNode(t *testing.T) {
	program := filepath.Join(t.TempDir(), "node.py")
	if err := os.WriteFile(program, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := New(Options{Node: program}); err == nil || !strings.Contains(err.Error(), "chmod +x") {
		t.Error(err)
	}
	if err := os.Chmod(program, 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := New(Options{Node: program, Args: []string{"--fast"}, Bridge: "/bridge"})
	if err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[string]string{"local": program, "docker": "/n2/node"} {
		got := s.Process(pair{kind: kind}, "n2")
		if want := []string{"/n2/maelstrom-bridge", "--node=n1", "--nodes=n0=n2-to-n1,n1", "--listen=n2-peer", "--client=n2-client", "--ids=/n2/message-numbers", "--record=/n2/messages.jsonl", "--", want, "--fast"}; !slices.Equal(got.Argv, want) {
			t.Errorf("%q", got.Argv)
		}
		if got.Dir != "/n2/data" || got.Data != got.Dir {
			t.Errorf("%+v", got)
		}
	}
	names := make(map[string]bool)
	for _, node := range []string{"n1", "n2", "n2", "n1"} {
		kv, err := s.Open(pair{}, node)
		if err != nil || names[kv.(*client).name] {
			t.Errorf("%v, %v", kv, err)
		}
		names[kv.(*client).name] = true
		_ = kv.Close()
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add("read", []byte(`{"body":{"type":"read_ok","value":1}}`))
	f.Add("txn", []byte(`{"body":{"type":"error","code":30,"text":"conflict"}}`))
	f.Fuzz(func(t *testing.T, kind string, data []byte) {
		if a, err := decode(kind, data); (a == nil) == (err == nil) {
			t.Errorf("%v, %v", a, err)
		}
		_, _ = identifier(data)
	})
}

func TestAStatusNamesItsNodeAsTheClusterDoes(t *testing.T) {
	c, _ := answering(t, "register", `{"type":"status_ok","role":"Leader","term":4}`, `{"type":"status_ok","term":4}`)
	status, err := c.Capabilities().Status(t.Context())
	if err != nil || status.Role != "leader" || status.Leader != "n1" || status.Term != 4 {
		t.Errorf("%+v, %v", status, err)
	}
	if _, err := c.Capabilities().Status(t.Context()); err == nil {
		t.Error("an answer without a role is accepted")
	}
}
