package conform

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// store is a key-value store of three nodes, which share their memory: so it is right, but for the
// bug that it is told to have.
type store struct {
	bug string
	// onlyLastWrites lets the other nodes answer a write with 409.
	onlyLastWrites bool

	mu    sync.Mutex
	keys  map[string]string
	nodes map[string]*node
	kills int
	cuts  atomic.Int32
}

type node struct {
	store  *store
	name   string
	addr   string
	server *http.Server
	socket net.Listener
	open   sync.RWMutex // held while the node is stopped
	away   atomic.Bool  // stopped or cut off, so that another node leads
	own    map[string]string
}

const file = `
name: store
ports: {client: {number: 1}}
start: [store]
client:
  get:
    method: GET
    path: /{{.Key}}
    answers: [{status: 200, means: ok, value: body}, {status: 404, means: not-found}]
  put:
    method: PUT
    path: /{{.Key}}
    body: "{{.Value}}"
    answers: [{status: 200, means: ok}]
  cas:
    method: POST
    path: /{{.Key}}
    body: '{"expected": "{{.Expected}}", "value": "{{.Value}}"}'
    answers: [{status: 200, means: ok}, {status: 409, means: refused, value: body}, {status: 404, means: refused}]
status:
  method: GET
  path: /status
  leader: '{{eq .Answer.leader .Node}}'
  term: term
`

func newStore(t *testing.T, bug string) *store {
	t.Helper()
	s := &store{bug: bug, keys: make(map[string]string), nodes: make(map[string]*node)}
	for _, name := range s.Nodes() {
		n := &node{store: s, name: name, addr: proctest.Address(t, "127.0.0.1"), own: make(map[string]string)}
		s.nodes[name] = n
		if err := n.start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if n.server != nil {
				_ = n.server.Close()
			}
		})
	}
	return s
}

func (n *node) start() error {
	listener, err := net.Listen("tcp", n.addr)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: n, ReadHeaderTimeout: time.Second}
	n.server = server
	n.socket = listener
	go func() { _ = server.Serve(listener) }() // until it is closed; a kill clears n.server
	return nil
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	away := n.away.Load()
	n.open.RLock() // a stopped node answers when it continues
	defer n.open.RUnlock()
	body, _ := io.ReadAll(r.Body)
	n.store.mu.Lock()
	defer n.store.mu.Unlock()
	key, keys := r.URL.Path[1:], n.store.keys
	if n.store.bug == "own memory" {
		keys = n.own
	}
	held, there := keys[key]
	switch {
	case key == "status":
		leader := "n1"
		if first := n.store.nodes["n1"]; first.server == nil || first.away.Load() {
			leader = "n2"
		}
		if n.store.bug == "two leaders" {
			leader = n.name
		}
		term := map[string]int{"n1": 1, "n2": 2}[leader]
		_, _ = fmt.Fprintf(w, `{"leader": %q, "term": %d}`, leader, term)
	case r.Method == http.MethodPut && n.store.onlyLastWrites && n.name != "n3":
		w.WriteHeader(http.StatusConflict)
	case r.Method == http.MethodPut:
		keys[key] = string(body)
		if away {
			http.Error(w, "leadership lost: the next leader commits the entry", http.StatusServiceUnavailable)
		}
	case !there:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodPost:
		var swap struct{ Expected, Value string }
		_ = json.Unmarshal(body, &swap)
		if held != swap.Expected && n.store.bug != "swaps anything" {
			w.WriteHeader(http.StatusConflict)
			_, _ = io.WriteString(w, held)
			return
		}
		keys[key] = swap.Value
	default:
		_, _ = io.WriteString(w, held)
	}
}

// Its cluster: only what conform asks of one.
func (s *store) Nodes() []string             { return []string{"n1", "n2", "n3"} }
func (s *store) Dial(_, to, _ string) string { return s.nodes[to].addr }
func (s *store) Listen(n, _ string) string   { return s.nodes[n].addr }
func (s *store) Kind() string                { return "local" }
func (s *store) Host(string) clusters.Host   { return nil }
func (s *store) Links(string) []clusters.Link {
	return nil
}
func (s *store) Close(context.Context) error { return nil }

func (s *store) signal(name, signal string) error {
	n := s.nodes[name]
	switch signal {
	case "stop":
		n.away.Store(true)
		n.open.Lock()
	case "cont":
		n.away.Store(false)
		n.open.Unlock()
	default:
		s.mu.Lock()
		defer s.mu.Unlock()
		err := n.server.Close()
		_ = n.socket.Close() // a server that has not begun to serve leaves it open
		n.server = nil
		s.kills++
		if s.bug == "forgets" {
			clear(s.keys)
		}
		if s.bug == "loses writes at a kill" { // but only those of a script
			maps.DeleteFunc(s.keys, func(key, _ string) bool { return strings.HasPrefix(key, "k") })
		}
		return err
	}
	return nil
}

// inject begins a step like a nemesis, and returns the function that heals it. A partition deposes the node that no
// longer hears the others.
func (s *store) inject(step schedule.Step) (heal func() error, err error) {
	if pairs := step.Params["pairs"]; pairs != "" {
		s.nodes["n1"].away.Store(true)
		s.cuts.Add(1)
		return func() error {
			s.nodes["n1"].away.Store(s.cuts.Add(-1) > 0)
			return nil
		}, nil
	}
	targets := strings.Split(step.Target, ",")
	for _, name := range targets {
		err = errors.Join(err, s.signal(name, map[bool]string{true: "stop"}[step.Fault == "pause"]))
	}
	return func() (err error) {
		for _, name := range targets {
			err = errors.Join(err, s.resume(name, step.Fault))
		}
		return err
	}, err
}

func (s *store) resume(name, fault string) error {
	if fault == "pause" {
		return s.signal(name, "cont")
	}
	if s.bug == "stays locked" {
		return errors.New(name + " does not start")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[name].start()
}

// try is [target].Try.
func (s *store) try(_ context.Context, step schedule.Step, meanwhile func()) ([]histories.Event, string, error) {
	heal, err := s.inject(step)
	meanwhile()
	effect := histories.Event{Fault: &histories.Fault{Phase: histories.TookEffect, Proof: []string{"done"}}}
	return []histories.Event{effect}, "", errors.Join(err, heal())
}

// adapter is a system whose clients have a bug.
type adapter struct {
	systems.System
	bug   string
	store *store
}

// openTime slows down the tests that open a client for each write, which would make thousands of connections otherwise.
const openTime = 50 * time.Millisecond

func (a *adapter) Open(c clusters.Cluster, node string) (systems.KV, error) {
	time.Sleep(openTime)
	kv, err := a.System.Open(c, node)
	f := &faulty{KV: kv, bug: a.bug, store: a.store, connected: a.store.killed()}
	if a.bug == "(writes at another port)" && err == nil {
		f.asked = kv
		f.KV, err = a.System.Open(a.store, node)
	}
	return f, err
}

func (s *store) killed() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.kills
}

type faulty struct {
	systems.KV
	bug       string
	store     *store
	connected int // number of kills before the client connected
	swaps     int
	asked     systems.KV // before each put, whatever it answers; may be nil
}

// Get fails once after a kill if the client keeps its connection.
func (f *faulty) Get(ctx context.Context, key string) (histories.Reply, error) {
	if kills := f.store.killed(); f.bug == "(keeps its connection)" && f.connected != kills {
		f.connected = kills
		return histories.Reply{}, errors.New("connection lost")
	}
	return f.KV.Get(ctx, key)
}

// CompareAndSwap can fail during an election, and then lose an answer.
func (f *faulty) CompareAndSwap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	if f.swaps++; f.bug == "(loses an answer)" && f.swaps == 1 {
		return histories.Reply{}, histories.Definite(errors.New("no leader"))
	} else if f.bug == "(loses an answer)" && f.swaps == 3 {
		return histories.Reply{}, errors.New("connection lost")
	}
	return f.KV.CompareAndSwap(ctx, key, expected, replacement)
}

func (f *faulty) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	if f.bug == "ignores its deadline" {
		ctx = context.WithoutCancel(ctx)
	}
	if f.asked != nil {
		_, _ = f.asked.Get(ctx, "status")
		if ctx.Err() != nil { // the put would not be sent, which is a definite failure
			return histories.Reply{}, ctx.Err()
		}
	}
	if f.bug == "(asks first)" {
		if _, err := f.KV.Get(ctx, key); ctx.Err() != nil {
			return histories.Reply{}, ctx.Err()
		} else if err != nil {
			return histories.Reply{}, histories.Definite(fmt.Errorf("nothing written: %w", err))
		}
	}
	reply, err := f.KV.Put(ctx, key, value)
	if err != nil && f.bug == "sends again" {
		reply, err = f.KV.Put(ctx, key, value)
	}
	if f.bug == "calls a lost leadership a failure" && err != nil && strings.Contains(err.Error(), "leadership lost") {
		err = histories.Definite(err)
	}
	if f.bug == "calls everything a failure" {
		err = histories.Definite(err)
	}
	if err != nil && f.bug == "calls nothing a failure" {
		err = errors.New(err.Error())
	}
	return reply, err
}

// newAdapter returns a new store with its adapter, of which one has a bug.
func newAdapter(t *testing.T, bug string) *adapter {
	t.Helper()
	s := newStore(t, bug)
	text := file
	if bug == "has no rule for a missing key" {
		text = strings.Replace(file, ", {status: 404, means: not-found}", "", 1)
	}
	spec, err := command.Parse("store.yaml", []byte(text), ".")
	if err != nil {
		t.Fatal(err)
	}
	described, err := command.New(context.Background(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return &adapter{described, bug, s}
}

func (a *adapter) status(ctx context.Context, node string) (histories.Status, error) {
	return systems.CapabilitiesOf(a.System).Status(ctx, a.store, node)
}

func check(t *testing.T, bug string) map[string]Finding {
	t.Helper()
	system := newAdapter(t, bug)
	s := system.store
	found := make(map[string]Finding)
	report := func(f Finding) { found[f.Guarantee] = f }
	findings, err := checkTarget(context.Background(), target{
		System: system, Cluster: s, Try: s.try, Status: system.status, Limit: 5 * time.Second,
		Linked: func(context.Context) (bool, error) { return bug != "goes around its links", nil },
		Serves: func(ctx context.Context) (string, error) {
			for _, node := range s.Nodes() {
				kv, err := system.Open(s, node)
				if err == nil {
					_, err = kv.Put(ctx, "ready", 1)
				}
				if err != nil {
					return node, err
				}
			}
			return "", nil
		},
	}, report)
	if err != nil {
		t.Fatal(err)
	}
	play := func(script string) (played, error) { return newAdapter(t, bug).play(t.Context(), script) }
	if err := playScripts(t.Context(), findings, play, report); err != nil {
		t.Fatal(err)
	}
	return found
}

// Each broken promise is named, and no other. Some bugs break one more where a request happens to be
// under way at the moment of a kill.
func TestEachBugBreaksItsGuarantee(t *testing.T) {
	testenv.Slow(t)
	const writes = "fail-is-final paused-leader isolated-leader"
	byChance := map[string]string{"calls everything a failure": writes, "sends again": writes, "own memory": writes}
	var running sync.WaitGroup // the cases mostly wait, and t.Parallel would run only one on each processor
	for bug, want := range map[string]struct{ promises, says string }{
		"":                                  {"", ""},
		"(asks first)":                      {"", ""}, // these four are right
		"(writes at another port)":          {"", ""},
		"(loses an answer)":                 {"", ""},
		"(keeps its connection)":            {"", ""},
		"own memory":                        {"reads-see-writes", "n1 acknowledged 7000001, but then the follower n2 returned null"},
		"swaps anything":                    {"compare-and-swap", "a compare-and-swap that expected 70000"},
		"two leaders":                       {"leader-and-term", "n1 and n2 both report that they lead"},
		"sends again":                       {"one-request time-out-is-unknown", "Disable retries"},
		"calls everything a failure":        {"one-request time-out-is-unknown", "the client reports a definite failure"},
		"calls nothing a failure":           {"refused-is-fail", "reports an indeterminate result"},
		"calls a lost leadership a failure": {writes, "took effect, but the client reported a definite failure: no answer rule matches: 503"},
		"ignores its deadline":              {"time-out-is-unknown", "must respect its context"},
		"goes around its links":             {"links-are-used", "addresses of .Dial"},
		"forgets":                           {"data-stays", "store their data on disk"},
		"has no rule for a missing key":     {"nothing-is-nil", "no answer rule matches: 404"},
		"loses writes at a kill":            {"fail-is-final", "but its value is lost"},
		"stays locked":                      {"restart", "n1 does not start; the cluster does not serve"},
	} {
		test := func(t *testing.T) {
			said := ""
			for name, f := range check(t, bug) {
				t.Logf("%-8s  %s: %s", f.Outcome, name, f.Seen)
				if broken := f.Outcome == Broken; broken != strings.Contains(want.promises, name) && !strings.Contains(byChance[bug], name) {
					t.Errorf("%s is %s: %s", name, f.Outcome, f.Seen)
				} else if name == "compare-and-swap" && f.Outcome == Untested {
					t.Errorf("the store has compare-and-swaps, but: %s", f.Seen)
				} else if broken && (f.Report != "") != strings.Contains(writes, name) {
					t.Errorf("%s has the report %q", name, f.Report)
				} else if broken {
					said += f.Seen + "\n"
				}
			}
			if !strings.Contains(said, want.says) {
				t.Errorf("want %q in:\n%s", want.says, said)
			}
		}
		running.Go(func() { t.Run(strings.ReplaceAll(bug, " ", "-"), test) })
	}
	running.Wait()
}

func TestAnElectionBeforeTheLeaderIsKilledIsAwaited(t *testing.T) {
	s, asked := newStore(t, ""), 0
	serves := func(context.Context) (string, error) { return "", nil }
	status := func(_ context.Context, node string) (histories.Status, error) {
		if asked++; asked <= len(s.nodes) {
			return histories.Status{Role: "candidate", Term: 1}, nil
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		leader := map[bool]string{true: "n1", false: "n2"}[s.kills == 0]
		return histories.Status{Role: map[bool]string{true: "leader"}[node == leader], Term: uint64(2 + s.kills)}, nil
	}
	b := &bench{Cluster: s, Try: s.try, Serves: serves, Status: status, Limit: time.Minute}
	if outcome, seen := newLeader(t.Context(), b); outcome != Kept {
		t.Errorf("%s: %s", outcome, seen)
	}
}

// Faults have no effect on a client that does not use the address of Dial.
func TestADirectConnectionDropsNoAnswer(t *testing.T) {
	s := newStore(t, "")
	r := newRelays(s)
	defer r.close()
	r.dropAnswer(0)
	answer, err := http.Get("http://" + s.nodes["n1"].addr + "/status")
	if err != nil {
		t.Fatal(err)
	}
	_ = answer.Body.Close()
	if l := r.result(); l.answer || l.again {
		t.Errorf("no connection used a relay, but the result is %+v", l)
	}
}

func TestARelayDropsOneAnswerAndDetectsARetry(t *testing.T) {
	s := newStore(t, "")
	r := newRelays(s)
	defer r.close()
	put := func(value int) error {
		request, err := http.NewRequest(http.MethodPut, "http://"+r.Dial(clusters.Client, "n1", "client")+"/k", strings.NewReader(strconv.Itoa(value)))
		if err != nil {
			return err
		}
		answer, err := http.DefaultClient.Do(request)
		if err == nil {
			err = answer.Body.Close()
		}
		return err
	}
	if err := put(1); err != nil {
		t.Fatal(err)
	}
	r.dropAnswer(0)
	if put(2) == nil {
		t.Error("the answer arrived")
	}
	if err := put(2); err != nil {
		t.Error(err)
	}
	if l := r.result(); !l.answer || !l.again {
		t.Errorf("an answer was lost and the request sent again: %+v", l)
	}
	if s.keys["k"] != "2" {
		t.Errorf("the request did not arrive: %v", s.keys)
	}
}

func TestAWriteReachesTheLeaderOnlyIfARuleDescribesTheFollowers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ bug, rule, want string }{
		{"own memory", "{status: 409, means: not-leader}", "n3 acknowledged 7000001, but then n1 returned"},
		{"", "{status: 409, means: unknown}", "10 writes"},
		{"", "{status: 409, means: not-leader}", "10 writes, found 30 times at 3 nodes"},
		{"", "{status: 400, means: unknown}", "failed for"},
	} {
		s := newStore(t, c.bug)
		s.mu.Lock()
		s.onlyLastWrites = true
		s.mu.Unlock()
		spec, err := command.Parse("store.yaml", []byte(strings.Replace(file, "ok}]", "ok}, "+c.rule+"]", 1)), ".")
		if err != nil {
			t.Fatal(err)
		}
		system, err := command.New(t.Context(), spec)
		if err != nil {
			t.Fatal(err)
		}
		_, seen := readsSeeWrites(t.Context(), &bench{System: system, Cluster: s, AmbiguousFollowers: true})
		if !strings.Contains(seen, c.want) {
			t.Errorf("%s: %s", c.rule, seen)
		}
	}
}
