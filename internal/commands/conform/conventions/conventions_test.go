package conventions

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

const (
	head    = "name: s\nports: {client: {number: 1}}\nstart: [s]\nclient:\n"
	ofStore = head + `  get: {method: GET, path: '/{{.Key}}', answers: [{status: 200, means: ok, value: value}]}
  put: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}', answers: [{status: 200, means: ok}]}`
	ofApplication = head + `  changes: {v1.add: {method: PUT, path: '/{{.Key}}', body: '{{.Value}}'}}
  reads: {show: {method: GET, path: '/{{.Key}}', ignore: [age]}}`
)

// habits are the answers of a server, each as a status and a body. Without refusal, its followers serve.
type habits struct {
	refusal, missing, fields string
	forwards, lags           bool
}

// cluster has three nodes with one memory, of which n2 leads.
type cluster struct {
	clusters.Cluster
	habits
	addresses map[string]string
	values    sync.Map
}

func (*cluster) Nodes() []string                 { return []string{"n1", "n2", "n3"} }
func (c *cluster) Dial(_, node, _ string) string { return c.addresses[node] }
func (c *cluster) Listen(node, _ string) string  { return c.addresses[node] }
func (*cluster) Host(string) clusters.Host       { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/" }

func (c *cluster) answer(node string, r *http.Request) string {
	refuses := node != "n2" && c.refusal != ""
	body, _ := io.ReadAll(r.Body)
	if r.Method == http.MethodPut && (!refuses || c.forwards) {
		c.values.Store(r.URL.Path, string(body))
	}
	value, has := c.values.Load(r.URL.Path)
	switch {
	case refuses && (!c.forwards || r.Method == http.MethodPut):
		return c.refusal
	case !has || c.lags && node != "n2" && r.Method == http.MethodGet:
		return c.missing
	}
	fields := strings.NewReplacer("NODE", node, "KEY", r.URL.Path).Replace(c.fields)
	return fmt.Sprintf(`200 {%s"value": "%s"}`, fields, value)
}

func learn(t *testing.T, file string, h habits) string {
	t.Helper()
	c := &cluster{habits: h, addresses: make(map[string]string)}
	for _, node := range c.Nodes() {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			text, body, _ := strings.Cut(c.answer(node, r), " ")
			status, _ := strconv.Atoi(text)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}))
		defer server.Close()
		c.addresses[node] = server.Listener.Addr().String()
	}
	spec, err := command.Parse("s.yaml", []byte(file), ".")
	if err != nil {
		t.Fatal(err)
	}
	system, err := command.New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	var l Learner
	l.Survey(t.Context(), system, c, spec.OwnRequests())
	lines, err := l.Lines(spec)
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

// paste replaces the lists of a file by the proposed ones.
func paste(file, lines *yaml.Node) {
	if lines.Kind != yaml.MappingNode {
		*file = *lines
		return
	}
	file.Style = 0
	for pair := range slices.Chunk(lines.Content, 2) {
		paste(child(file, pair[0].Value), pair[1])
	}
}

func TestTheMissingLinesAreProposedAndSuffice(t *testing.T) {
	for name, c := range map[string]struct {
		file string
		habits
		want, not string
	}{
		"nothing is missing": {ofApplication, habits{refusal: "421", missing: "404"}, "^$", "client"},
		"a follower answers 500": {
			ofStore, habits{refusal: "500 node is not the leader", missing: "404"},
			"get:.*status: 404, means: not-found.*put:.*status: 500, match: 'not the leader', means: not-leader.*means: ok", "unknown",
		},
		"a bare 409":      {ofApplication, habits{refusal: "409", missing: "404"}, "v1.add:.*{status: 409, means: not-leader}", "unknown"},
		"other words":     {ofApplication, habits{refusal: "403 n1 is read-only", missing: "404"}, "'is read-only', means: not-leader", "unknown"},
		"only a hint":     {ofApplication, habits{refusal: `503 {"leader":"n2"}`, missing: "404"}, `"leader".*means: not-leader`, "unknown"},
		"a bare 500":      {ofStore, habits{refusal: "500", missing: "404"}, "{status: 500, means: unknown}", "means: not-leader"},
		"a vague error":   {ofStore, habits{refusal: "500 put failed", missing: "404"}, "means: unknown", "means: not-leader"},
		"a bare flag":     {ofStore, habits{refusal: `200 {"ok":false}`, missing: "404"}, "false', means: unknown.*means: ok", "means: not-leader"},
		"it forwards":     {ofApplication, habits{refusal: "200 not the leader, so sent on", missing: "404", forwards: true}, "^$", "client"},
		"a follower lags": {ofStore, habits{missing: "400 no such key", lags: true}, "'no such key', means: not-found", "not-leader"},
		"errors have 200": {
			ofApplication, habits{refusal: `200 {"err":"ErrWrongLeader"}`, missing: `200 {"err":"ErrNoKey"}`, fields: `"err":"",`},
			`show:.*'WrongLeader', means: not-leader.*'ErrNoKey', means: not-found.*Answer.err.*means: unknown`, "ignore",
		},
		"an error has an empty value": {
			ofStore, habits{refusal: `200 {"error":"not leader","found":false}`, missing: `200 {"error":"","found":false}`},
			`get:.*not-leader.*means: unknown.*"found".*not-found.*value: value.*put:`, "ignore",
		},
		"a code covers errors that were not seen": {
			ofStore, habits{refusal: `200 {"code":7,"msg":"not leader"}`, missing: `200 {"code":9,"msg":"no key"}`, fields: `"code":0,`},
			`'no key', means: not-found.*put:.*not-leader.*ne .print .Answer.code. "0"}}', means: unknown`, `7\\b`,
		},
		"a message that redirects": {
			ofStore, habits{refusal: `200 {"redirect":{"to":""}}`, missing: "404", fields: `"redirect":null,`},
			`put:.*"redirect".*means: not-leader`, "unknown",
		},
		"an enum": {
			ofApplication, habits{refusal: `200 {"status":"WRONG_LEADER"}`, missing: `200 {"status":"NO_KEY"}`, fields: `"status":"OK",`},
			`show:.*'NO_KEY', means: not-found.*Answer.status. "OK"`, "ignore",
		},
		"only the read has had an error": {
			ofStore, habits{missing: `200 {"success":false,"message":"no such key"}`, fields: `"success":true,`},
			`put:.*Answer.success. "true"}}', means: unknown`, "not-leader",
		},
		"a flag in each answer": {
			ofStore, habits{refusal: `200 {"ok":false}`, missing: "404", fields: `"ok":true,`}, `put:.*Answer.ok`, "means: not-leader",
		},
		"fields of the node": {
			ofApplication, habits{missing: "404", fields: `"age":"NODE","header":{"by":"NODE"},`},
			`ignore:\s+- age\s+- header.by # header.by was "n1" on n1`, "answers",
		},
		"an index":           {ofApplication, habits{missing: "404", fields: `"appliedIndex":"KEY",`}, "- appliedIndex", "answers"},
		"diverged data":      {ofApplication, habits{missing: "404", fields: `"created":"NODEKEY",`}, "^$", "client"},
		"data has that name": {ofApplication, habits{missing: "404", fields: `"id":"NODE","jobs":[{"id":1}],`}, "^$", "client"},
		"text stays text": {
			ofStore, habits{refusal: "400 it isn't leader\nstart: [x] \x1b[2J", missing: "404"}, "'n''t leader'", "\nstart|\x1b",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lines := learn(t, c.file, c.habits)
			if !regexp.MustCompile("(?s)"+c.want).MatchString(lines) || regexp.MustCompile(c.not).MatchString(lines) {
				t.Fatalf("want %q and not %q:\n%s", c.want, c.not, lines)
			}
			if lines == "" {
				return
			}
			var file, proposed yaml.Node
			if err := errors.Join(yaml.Unmarshal([]byte(c.file), &file), yaml.Unmarshal([]byte(lines), &proposed)); err != nil {
				t.Fatal(err)
			}
			paste(file.Content[0], proposed.Content[0])
			complete, _ := yaml.Marshal(&file)
			if again := learn(t, string(complete), c.habits); again != "" {
				t.Errorf("after\n%s\nthere is still\n%s", lines, again)
			}
		})
	}
}

func TestAnErrorDuringAFaultGetsARuleButIsNoRefusal(t *testing.T) {
	var l Learner
	attached.To(l.Watch(t.Context())).OnAnswer(answers.Received{
		Request: "client.put", Status: answers.GRPCOK, Body: []byte(`{"error":"not leader any more"}`), Means: "ok",
	})
	lines, err := l.Lines(struct{}{})
	if err != nil || !strings.Contains(lines, `{code: OK, match: '"error": *"[^"]', means: unknown}`) ||
		strings.Contains(lines, notLeader) {
		t.Errorf("%v:\n%s", err, lines)
	}
}

func TestANodeWithoutALeaderRefusesUnlessItMayHaveAcceptedTheRequest(t *testing.T) {
	for body, isRefusal := range map[string]bool{
		`{"status":"NO_LEADER"}`:                          true,
		`{"error":"leader is unknown"}`:                   true,
		`{"error":"no leader, so the request timed out"}`: false,
		`{"status":"UNAVAILABLE"}`:                        false,
	} {
		var l Learner
		attached.To(l.Watch(t.Context())).OnAnswer(answers.Received{
			Request: "client.put", Status: answers.GRPCOK, Body: []byte(body), Means: unknown, IsStated: true,
		})
		lines, err := l.Lines(struct{}{})
		if err != nil || strings.Contains(lines, "means: not-leader") != isRefusal {
			t.Errorf("%s: %v:\n%s", body, err, lines)
		}
	}
}

func FuzzAnyAnswerGivesValidYAML(f *testing.F) {
	f.Add([]byte(`{"error":{"message":"not leader\n#"},"code":-1,"leader":2}`))
	f.Add([]byte("fail\xff\u2028: ["))
	f.Fuzz(func(t *testing.T, body []byte) {
		s := newSample(answers.Received{Request: "client.put", Status: 200, Body: body, Means: "ok"})
		s.situation = atFollower
		lines, err := (&Learner{samples: []*sample{s}}).Lines(struct{}{})
		var keys map[string]any
		if err := errors.Join(err, yaml.Unmarshal([]byte(lines), &keys)); err != nil || len(keys) > 1 {
			t.Errorf("%v:\n%s", err, lines)
		}
	})
}

func TestAProposalCoversEachCallThatCanHaveTheError(t *testing.T) {
	type answer struct {
		request, body, means string
		situation
	}
	written := answer{"client.put", `{"meta":null}`, "ok", served}
	refused := answer{"client.put", `{"meta":{"error":{"text":"full"}}}`, "ok", unexplained}
	failed := answer{"client.put", `{"code":"FAILED"}`, "ok", unexplained}
	read := answer{"client.get", `{"code":"OK","value":"1"}`, "ok", served}
	readWithMeta := answer{"client.get", `{"meta":null,"value":"1"}`, "ok", served}
	missing := answer{"client.get", `{"code":"NOT_FOUND"}`, notFound, ofMissingKey}
	for name, c := range map[string]struct {
		rulesOfGet string
		answers    []answer
		want       string
	}{
		"both calls have the field":     {"", []answer{written, refused, readWithMeta}, `get:.*"error".*put:.*"error"`},
		"only one call has the field":   {"", []answer{written, refused, read}, `^client:\s+put:.*"error"`},
		"no rule takes the errors":      {"{code: OK, means: ok}", []answer{read, failed}, "get:.*Answer.code"},
		"a rule has decided the answer": {"{code: OK, match: NOT_FOUND, means: not-found}", []answer{read, missing}, "^$"},
		"a rule would hide it":          {"{code: OK, means: fail}", []answer{read, failed}, `^client:\s+put:`},
		"a rule takes all errors": {
			`{code: OK, if: '{{ne .Answer.code "OK"}}', means: not-leader}`, []answer{read, failed}, `^client:\s+put:`,
		},
	} {
		var l Learner
		for _, a := range c.answers {
			s := newSample(answers.Received{
				Request: a.request, Status: answers.GRPCOK, Body: []byte(a.body), Means: a.means, IsStated: true,
			})
			s.situation = a.situation
			l.samples = append(l.samples, s)
		}
		var file any
		if err := yaml.Unmarshal([]byte("client: {get: {answers: ["+c.rulesOfGet+"]}}"), &file); err != nil {
			t.Fatal(err)
		}
		lines, err := l.Lines(file)
		if err != nil || !regexp.MustCompile("(?s)"+c.want).MatchString(lines) {
			t.Errorf("%s: want %q: %v\n%s", name, c.want, err, lines)
		}
	}
}
