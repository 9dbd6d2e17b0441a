package command

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/systems"
)

var (
	_ systems.System = (*System)(nil)
)

const smallest = `
name: mine
ports:
  client: {number: 8000}
  peer: {number: 8001, peer: true}
start: [./node, "--id={{.Index}}", '{{range .Others}}{{.Node}}={{.Dial "peer"}} {{end}}', "{{if false}}x{{end}}"]
env: ["NODE={{.Node}}"]
data: data
client:
  get: {method: GET, path: "/kv/{{path .Key}}", answers: [{status: 200, means: ok, value: body, revision: x}, {status: 404, means: not-found}]}
  put: {method: PUT, path: "/kv/{{path .Key}}", body: "{{.Value}}", answers: [{status: 204, means: ok}, {match: "^busy", means: fail}, {status: 503, means: unknown}]}
`

func load(t *testing.T, text string) (*Spec, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "system.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(path)
}

func loaded(t *testing.T, text string) *Spec {
	t.Helper()
	spec, err := load(t, text)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// pair is a cluster of two nodes.
type pair struct {
	clusters.Cluster // nothing else is called
	client           string
}

func (p pair) Nodes() []string                 { return []string{"n1", "n2"} }
func (p pair) Listen(node, port string) string { return node + "-" + port + ":1" }
func (p pair) Host(node string) clusters.Host  { return host{dir: "/" + node} }
func (p pair) Dial(from, to, port string) string {
	if from == clusters.Client {
		return p.client
	}
	return from + "-to-" + to + ":2"
}

type host struct {
	clusters.Host
	dir string
}

func (h host) Dir() string { return h.dir }

func TestTheFileGivesTheCommandLine(t *testing.T) {
	s := &System{spec: loaded(t, smallest)}
	got := s.Process(pair{}, "n2")
	if want := []string{"/n2/node", "--id=1", "n1=n2-to-n1:2 "}; !slices.Equal(got.Argv, want) {
		t.Errorf("%q, want %q", got.Argv, want)
	}
	if !slices.Equal(got.Env, []string{"NODE=n2"}) || got.Data != "/n2/data" || got.Dir != "/n2" {
		t.Errorf("%+v", got)
	}
}

func TestAnswerRulesGiveTheOutcome(t *testing.T) {
	type answer struct {
		status int
		body   string
	}
	get := func(ctx context.Context, kv systems.KV) (histories.Reply, error) { return kv.Get(ctx, "a/b") }
	put := func(ctx context.Context, kv systems.KV) (histories.Reply, error) { return kv.Put(ctx, "a/b", 5) }
	for name, c := range map[string]struct {
		answer   answer
		do       func(context.Context, systems.KV) (histories.Reply, error)
		want     histories.Type
		value    histories.Value
		received string
	}{
		"a value":          {answer{200, "45\n"}, get, histories.OK, histories.Int(45), "GET /kv/a%2Fb "},
		"nothing":          {answer{404, "no"}, get, histories.OK, histories.Nil, ""},
		"no number":        {answer{200, "hello"}, get, histories.Info, histories.Nil, ""},
		"no rule":          {answer{500, "oh"}, get, histories.Info, histories.Nil, ""},
		"written":          {answer{204, ""}, put, histories.OK, histories.Nil, "PUT /kv/a%2Fb 5"},
		"definite failure": {answer{503, "busy now"}, put, histories.Fail, histories.Nil, ""},
		"indeterminate":    {answer{503, "slow"}, put, histories.Info, histories.Nil, ""},
		"a swap": {answer{200, ""}, func(ctx context.Context, kv systems.KV) (histories.Reply, error) {
			return kv.CompareAndSwap(ctx, "x", 1, 2)
		}, histories.Fail, histories.Nil, ""},
	} {
		received := ""
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			received = r.Method + " " + r.URL.EscapedPath() + " " + string(body)
			w.WriteHeader(c.answer.status)
			_, _ = io.WriteString(w, c.answer.body)
		}))
		s := &System{spec: loaded(t, smallest)}
		kv, err := s.Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
		if err != nil {
			t.Fatal(err)
		}
		got, err := c.do(t.Context(), kv)
		if histories.Outcome(err) != c.want || !got.Value.Equal(c.value) || c.received != "" && received != c.received {
			t.Errorf("%s: %v, %v (%q)", name, got, err, received)
		}
		if err := kv.Close(); err != nil {
			t.Error(err)
		}
		server.Close()
	}
}

func TestAWriteByGetIsSentOnce(t *testing.T) {
	var written atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("value") {
			_, _ = io.WriteString(w, "45")
			return
		}
		written.Add(1) // the write is applied, and the connection ends without an answer
		if conn, _, err := w.(http.Hijacker).Hijack(); err == nil {
			_ = conn.Close()
		}
	}))
	defer server.Close()
	spec := loaded(t, strings.Replace(smallest, `{method: PUT, path: "/kv/{{path .Key}}", body: "{{.Value}}"`, `{method: GET, path: "/kv/{{path .Key}}?value={{.Value}}"`, 1))
	kv, err := (&System{spec: spec}).Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kv.Close() }()
	if _, err := kv.Get(t.Context(), "x"); err != nil { // so that the write finds a connection that was used
		t.Fatal(err)
	}
	if _, err := kv.Put(t.Context(), "x", 5); histories.Outcome(err) != histories.Info {
		t.Errorf("a write whose answer was lost: %v", err)
	}
	if n := written.Load(); n != 1 {
		t.Errorf("the write was applied %d times", n)
	}
}

func TestAnAnswerWithoutItsValueIsIndeterminate(t *testing.T) {
	answer := func(means, value string) *Answer {
		where, err := parseSelector("value", value)
		if err != nil {
			t.Fatal(err)
		}
		return &Answer{Means: means, Value: value, value: where}
	}
	const body = `{"found": true, "value": 45, "old": null}`
	if got, err := answer(meansOK, "value").reply(httpAnswer{data: []byte(body)}, number); err != nil || !got.Value.Equal(histories.Int(45)) {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := answer(meansOK, "old").reply(httpAnswer{data: []byte(body)}, number); err != nil || !got.Value.IsNil() {
		t.Errorf("null: %v, %v", got, err)
	}
	_, err := answer(meansOK, "result.value").reply(httpAnswer{data: []byte(body)}, number)
	if err == nil || !strings.Contains(err.Error(), "result.value") || histories.Outcome(err) != histories.Info {
		t.Errorf("%v, want an error that names result.value", err)
	}
	for _, missing := range []string{"result.value", "old"} {
		if got := answer(meansRefused, missing).refusal(httpAnswer{data: []byte(body)}); got.Said {
			t.Errorf("a swap found %s, but the answer has no %s", got.Found, missing)
		}
	}
	if got := answer(meansRefused, "value").refusal(httpAnswer{data: []byte(body)}); !got.Said || !got.Found.Equal(histories.Int(45)) {
		t.Errorf("%+v", got)
	}
}

func TestTheExampleForEtcdReadsItsAnswers(t *testing.T) {
	spec, err := Load("../../../docs/examples/etcd.yaml")
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{
		"/v3/kv/range":           `{"header":{"revision":"9"},"kvs":[{"key":"eA==","mod_revision":"7","value":"NDU="}],"count":"1"}`,
		"/v3/kv/put":             `{"header":{"revision":"10"}}`,
		"/v3/kv/txn":             `{"header":{"revision":"9"},"responses":[{"response_range":{"kvs":[{"mod_revision":"7","value":"NDU="}]}}]}`,
		"/v3/maintenance/status": `{"header":{"member_id":"77"},"leader":"77","raftTerm":"3"}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, answers[r.URL.Path]) }))
	t.Cleanup(server.Close)
	cluster := pair{client: strings.TrimPrefix(server.URL, "http://")}
	system, err := New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	kv, err := system.Open(cluster, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := kv.Get(t.Context(), "x"); err != nil || !got.Value.Equal(histories.Int(45)) || got.Revision != 7 {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := kv.Put(t.Context(), "x", 5); err != nil || got.Revision != 10 {
		t.Errorf("%v, %v", got, err)
	}
	if got, err := kv.(*staleClient).GetStale(t.Context(), "x"); err != nil || got.Revision != 7 {
		t.Errorf("stale: %v, %v", got, err)
	}
	_, err = kv.CompareAndSwap(t.Context(), "x", 1, 2)
	if refusal, ok := err.(*histories.Refusal); !ok || !refusal.Found.Equal(histories.Int(45)) || refusal.Revision != 7 {
		t.Errorf("%v", err)
	}
	status, err := proctest.Answered(t, func() (histories.Status, error) {
		return systems.CapabilitiesOf(system).Status(t.Context(), cluster, "n2")
	})
	if want := (histories.Status{Up: true, Loose: true, Role: "leader", Leader: "n2", Term: 3}); err != nil || status != want {
		t.Errorf("%+v, %v", status, err)
	}
}

func TestNodesReportTheirState(t *testing.T) {
	const state = "state: {method: GET, path: /state, at: applied, parts: {content: hashes.0}}\n"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"applied": 12, "hashes": ["ab"]}`)
	}))
	t.Cleanup(server.Close)
	cluster := pair{client: strings.TrimPrefix(server.URL, "http://")}
	system, err := New(t.Context(), loaded(t, smallest+state))
	if err != nil {
		t.Fatal(err)
	}
	got, err := systems.CapabilitiesOf(system).State(t.Context(), cluster, "n1")
	if err != nil || got.At != 12 || got.Parts["content"] != "ab" {
		t.Errorf("%+v, %v", got, err)
	}
	if systems.CapabilitiesOf(system).ReportsLeader() {
		t.Error("the system reports a role that its file does not describe")
	}
	if plain, err := New(t.Context(), loaded(t, smallest)); err != nil {
		t.Error(err)
	} else if systems.CapabilitiesOf(plain).State != nil {
		t.Error("the system reports a state that its file does not describe")
	}
	if _, err := load(t, smallest+strings.Replace(state, "at: applied, ", "", 1)); err == nil || !strings.Contains(err.Error(), "state: want at") {
		t.Error(err)
	}
}

func TestARoleCanBeANumber(t *testing.T) {
	spec := loaded(t, smallest+"status: {method: GET, path: /, leader: '{{eq .Answer.role 1000000}}'}\n")
	for answer, want := range map[string]string{`{"role":1000000}`: "leader", `{"role":1}`: "follower"} {
		if status, err := spec.Status.read(httpAnswer{data: []byte(answer)}, "n1"); err != nil || status.Role != want {
			t.Errorf("%s: %+v, %v", answer, status, err)
		}
	}
}

func TestStaleReadsNeedARequestInTheFile(t *testing.T) {
	type staleReader interface {
		GetStale(ctx context.Context, key string) (histories.Reply, error)
	}
	const request = "  get-stale: {method: GET, path: /old, answers: [{status: 200, means: ok, value: body}]}\n"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/old" {
			_, _ = io.WriteString(w, "44")
		}
	}))
	t.Cleanup(server.Close)
	for text, reads := range map[string]bool{smallest: false, smallest + request: true, smallest + request + "expected-errors: busy\n": true} {
		kv, err := (&System{spec: loaded(t, text)}).Open(pair{client: strings.TrimPrefix(server.URL, "http://")}, "n1")
		if err != nil {
			t.Fatal(err)
		}
		reader, ok := kv.(staleReader)
		if ok != reads {
			t.Errorf("a %T reads stale: %v", kv, ok)
		}
		if ok {
			if got, err := reader.GetStale(t.Context(), "x"); err != nil || !got.Value.Equal(histories.Int(44)) {
				t.Errorf("%v, %v", got, err)
			}
		}
	}
}

func TestCommandsStopANodeAndReportItsRole(t *testing.T) {
	const commands = `
stop: {command: [./ctl, "{{.Node}}", stop]}
status: {command: [ctl, "{{.Listen \"client\"}}"], term: raft.term, leader: '{{eq .Answer.raft.role "leader"}}'}
`
	system, err := New(t.Context(), loaded(t, smallest+commands))
	if err != nil {
		t.Fatal(err)
	}
	if got := system.Process(pair{}, "n2").Stop; !slices.Equal(got.Argv, []string{"/n2/ctl", "n2", "stop"}) || got.Signal != "" {
		t.Errorf("%+v", got)
	}
	can := systems.CapabilitiesOf(system)
	if can.StatusCommand == nil || can.Status != nil {
		t.Fatalf("the status comes from a command alone, but the capabilities are %+v", can)
	}
	if got := can.StatusCommand.Line(pair{}, "n2"); !slices.Equal(got, []string{"ctl", "n2-client:1"}) {
		t.Errorf("%q", got)
	}
	for output, want := range map[string]histories.Status{
		`{"raft": {"role": "leader", "term": 7}}`:   {Up: true, Loose: true, Role: "leader", Leader: "n2", Term: 7},
		`{"raft": {"role": "follower", "term": 7}}`: {Up: true, Loose: true, Role: "follower", Term: 7},
		`what?`: {Up: true, Loose: true, Role: "follower"},
	} {
		if got, err := can.StatusCommand.Parse("n2", output); err != nil || got != want {
			t.Errorf("%s: %+v, %v", output, got, err)
		}
	}
	both, err := New(t.Context(), loaded(t, smallest+"stop: {signal: INT}\nstatus: {command: [ctl]}\nstate: {method: GET, path: /state, at: a, parts: {b: c}}\n"))
	if err != nil {
		t.Fatal(err)
	}
	if can := systems.CapabilitiesOf(both); can.StatusCommand == nil || can.State == nil || both.Process(pair{}, "n1").Stop.Signal != "INT" {
		t.Errorf("%T: %+v", both, both.Process(pair{}, "n1").Stop)
	}
}

func TestASavedFileGivesTheSameCommandLine(t *testing.T) {
	spec := loaded(t, smallest)
	path := filepath.Join(t.TempDir(), "saved.yaml")
	if err := spec.Save(path); err != nil {
		t.Fatal(err)
	}
	again, err := Load(path)
	if err != nil || again.Directory != spec.Directory {
		t.Fatalf("%v: %+v", err, again)
	}
	if got, want := (&System{spec: again}).Process(pair{}, "n1").Argv, (&System{spec: spec}).Process(pair{}, "n1").Argv; !slices.Equal(got, want) {
		t.Errorf("%q, %q before", got, want)
	}
}

func TestErrorsInAFileAreReported(t *testing.T) {
	for want, change := range map[string][2]string{
		"name":                        {"name: mine", "name: ../mine"},
		"start: want":                 {"start:", "started: []\nstart: []\nx:"},
		`one named "client"`:          {"client: {number: 8000}", "web: {number: 8000}"},
		"number 0":                    {"number: 8000", "number: 0"},
		"Nodee":                       {"NODE={{.Node}}", "NODE={{.Nodee}}"},
		"unclosed":                    {"{{.Value}}", "{{.Value"},
		"client.put.method":           {"method: PUT", "method: SEND"},
		"means":                       {"means: fail", "means: no"},
		"client.get.answers[0].value": {"value: body, ", ""},
		"client.put.answers":          {"answers: [{status: 204, means: ok}, {match: \"^busy\", means: fail}, {status: 503, means: unknown}]", "answers: []"},
		"only base64":                 {"value: body", "value: body | rot13"},
		"data":                        {"data: data", "data: /data"},
		"missing closing )":           {"^busy", "(busy"},
		"cluster-sizes: 0: want numbers of nodes":                                                                {"data: data", "cluster-sizes: [3, 0]"},
		"line 8: unknown key \"typo\"; there are admin-timeout, after-restart, aliases, ":                        {"data: data", "typo: data"},
		`unknown key "dat"; did you mean "data"?`:                                                                {"data: data", "dat: data"},
		`unknown key "mean"; did you mean "means"?`:                                                              {"means: fail", "mean: fail"},
		`unknown key "pth"; did you mean "path"?`:                                                                {"data: data", "status: {method: GET, pth: /}"},
		`start[2]: no port "pear"; there are client, peer`:                                                       {`.Dial "peer"`, `.Dial "pear"`},
		`env[0]: no port "cleint"; there are client, peer`:                                                       {"{{.Node}}\"]", `{{.Listen \"cleint\"}}"]`},
		`stop.command[1]: no port "x"; there are client, peer`:                                                   {"data: data", `stop: {command: [ctl, '{{.Listen "x"}}']}`},
		`status.command[0]: no port "x"; there are client, peer`:                                                 {"data: data", `status: {command: ['{{.Listen "x"}}']}`},
		"unknown name .Indx; there are .Backup, .Dial, .Dir, .Groups, .ID, .Incarnation,":                        {"{{.Index}}", "{{.Indx}}"},
		"unknown name .Dail; there are .Comma, .Dial, .ID, .Index,":                                              {`.Dial "peer"`, `.Dail "peer"`},
		"client.put.body: unknown name .Val; there are .Expected, .Group, .Kept, .Key, .Request, .Token, .Value": {"{{.Value}}", "{{.Val}}"},
		"status.path: unknown name .Node":                                                                        {"data: data", "status: {method: GET, path: '/{{.Node}}'}"},
		"want get and put":                                                                                       {"  get:", "  cas:"},
		"leader-line":                                                                                            {"data: data", "leader-line: leads"},
		"stop.signal":                                                                                            {"data: data", "stop: {signal: KILL}"},
		"either a signal or":                                                                                     {"data: data", "stop: {}"},
		"stop.within: 1ms: want":                                                                                 {"data: data", "stop: {within: 1ms}"},
		"either a command or":                                                                                    {"data: data", "status: {command: [ctl], method: GET, path: /}"},
	} {
		text := strings.Replace(smallest, change[0], change[1], 1)
		if want == "start: want" {
			text = strings.Replace(smallest, smallest[strings.Index(smallest, "start:"):strings.Index(smallest, "env:")], "", 1)
		}
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestAnEmptyFileIsReported(t *testing.T) {
	for _, text := range []string{"", "# nothing yet\n"} {
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), ": the file is empty") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestATemplateThatNeedsMoreNodesIsRejected(t *testing.T) {
	spec := loaded(t, strings.Replace(smallest, "NODE={{.Node}}", "NODE={{(index .Peers 4).Node}}", 1))
	if err := spec.Try(5); err != nil {
		t.Error(err)
	}
	if err := spec.Try(3); err == nil || !strings.Contains(err.Error(), "env[0]: ") {
		t.Errorf("in a cluster of three: %v", err)
	}
}

func TestFilesAreFoundBesideTheFileAndOnThePath(t *testing.T) {
	spec := loaded(t, smallest+"files: [{from: sh}, {from: system.yaml, to: etc/x.yaml, mode: 0600}]\n")
	files, err := (&System{spec: spec}).Files(t.Context())
	if err != nil || len(files) != 2 || files[0].Name != "sh" || !filepath.IsAbs(files[0].Local) || files[1].Name != "etc/x.yaml" || files[1].Mode != 0o600 {
		t.Errorf("%+v, %v", files, err)
	}
	spec.Files = []File{{From: "no-such-program-here"}}
	if _, err := (&System{spec: spec}).Files(t.Context()); err == nil || !strings.Contains(err.Error(), "no-such-program-here") {
		t.Error(err)
	}
	spec.Install = []string{"sh", "-c", "echo it does not compile; exit 3"}
	if _, err := New(t.Context(), spec); err == nil || !strings.Contains(err.Error(), "it does not compile") {
		t.Error(err)
	}
}

func FuzzSelector(f *testing.F) {
	f.Add("kvs.0.value | base64", []byte(`{"kvs":[{"value":"NDU="}]}`))
	f.Add("body", []byte("45"))
	f.Fuzz(func(_ *testing.T, path string, answer []byte) {
		if p, err := parseSelector("x", path); err == nil {
			_, _ = p.find(httpAnswer{data: answer})
		}
	})
}

func TestAStatusHasTheIndexesThatItsAnswerHas(t *testing.T) {
	spec := loaded(t, smallest+"status: {command: [ctl], last: log.last, commit: commit, snapshot: snap}\n").Status
	answer := httpAnswer{data: []byte(`{"log": {"last": 9}, "commit": "7", "snap": null}`)}
	if got, _ := spec.read(answer, "n1"); got.Last != 9 || got.Commit != 7 || got.Snapshot != 0 {
		t.Errorf("the status is %+v", got)
	}
	if got, want := spec.describeIndexes(answer), ", last 9, commit 7, no snapshot index at snap"; got != want {
		t.Errorf("the description is %q, want %q", got, want)
	}
	if got, _ := spec.read(httpAnswer{data: []byte(`{"commit": -1, "snap": 3}`)}, "n1"); got.Commit != 0 || got.Snapshot != 3 {
		t.Errorf("the status is %+v", got)
	}
}
