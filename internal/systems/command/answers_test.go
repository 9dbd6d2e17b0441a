package command

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// answering returns a system whose node gives the same answer to every request.
func answering(t *testing.T, rules string, handle http.HandlerFunc) (*System, pair) {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	text := "name: x\nports: {client: {number: 1}}\nstart: [node]\nclient:\n" +
		"  get: {method: GET, path: '/{{path .Key}}?n={{.Request}}', answers: [" + rules + "]}\n" +
		"  put: {method: PUT, path: /x, answers: [{status: 200, means: ok}]}\n"
	return &System{spec: loaded(t, text)}, pair{client: strings.TrimPrefix(server.URL, "http://")}
}

func TestARuleReadsAnAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		rules, body string
		want        string
	}{
		"a group of the expression":         {`{match: "^VALUE (\\d+) (\\d+)", means: ok, value: $2, revision: $1}`, "VALUE 8 45 end", "45 at 8"},
		"a header":                          {`{means: ok, value: $X-Value}`, "", "46 at 0"},
		"a missing header":                  {`{means: ok, value: $X-Other}`, "", "unreadable"},
		"a damaged value":                   {`{means: ok, value: body}`, "4x5", "unreadable"},
		"an integer as a float":             {`{means: ok, value: v, revision: r}`, `{"v":45.0,"r":2.36E2}`, "45 at 236"},
		"a fraction":                        {`{means: ok, value: v}`, `{"v":45.000000000000000001}`, "unreadable"},
		"an error":                          {`{means: unknown}`, "4x5", "info"},
		"a missing group":                   {`{match: "^VALUE (\\d+)( x)?", means: ok, value: $2}`, "VALUE 8", "unreadable"},
		"under the key's name":              {`{means: ok, value: "data.{{.Key}}.v"}`, `{"data":{"a.b":{"v":45}}}`, "45 at 0"},
		"encoded, under the key's name":     {`{means: ok, value: "{{base64 .Key}} | base64"}`, `{"YS5i":"NDU="}`, "45 at 0"},
		"only with the operation's own key": {`{if: "{{eq .Answer.key .Key}}", means: ok, value: v}`, `{"key":"a.b","v":45}`, "45 at 0"},
		"a number equals the code":          {`{if: "{{eq .Answer.code 0}}", means: ok, value: v}`, `{"code":0,"v":45}`, "45 at 0"},
		"a number that is another code":     {`{if: "{{ne .Answer.code 0 }}", means: fail}`, `{"code":1000000}`, "fail"},
		"another key":                       {`{if: "{{eq .Answer.key .Key}}", means: ok, value: v}, {means: fail}`, `{"key":"c","v":45}`, "fail"},
	} {
		system, cluster := answering(t, c.rules, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Value", "46")
			_, _ = io.WriteString(w, c.body)
		})
		kv, err := system.Open(cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		reply, err := kv.Get(t.Context(), "a.b")
		got := histories.Outcome(err).String()
		if err == nil {
			got = fmt.Sprintf("%s at %d", reply.Value, reply.Revision)
		}
		if errors.As(err, new(answers.Unreadable)) && got == "info" {
			got = "unreadable"
		}
		if got != c.want {
			t.Errorf("%s: %s (%v), want %s", name, got, err, c.want)
		}
	}
}

func TestAnEmptyBodyIsUnreadableUnlessTheConnectionHasEndedBeforeIt(t *testing.T) {
	for header, want := range map[string]bool{"HTTP/1.0 200 OK\r\n": false, "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n": true} {
		system, cluster := answering(t, `{means: ok, value: body}`, func(w http.ResponseWriter, _ *http.Request) {
			if connection, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(connection, header+"\r\n")
				_ = connection.Close()
			}
		})
		kv, err := system.Open(cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := kv.Get(t.Context(), "a"); err == nil || errors.As(err, new(answers.Unreadable)) != want {
			t.Errorf("%q: %v", header, err)
		}
	}
}

func TestEachRequestHasItsOwnNumber(t *testing.T) {
	var received []string
	system, cluster := answering(t, "{means: ok, value: body}", func(w http.ResponseWriter, r *http.Request) {
		received = append(received, r.FormValue("n"))
		_, _ = io.WriteString(w, "5")
	})
	for range 2 {
		kv, err := system.Open(cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if _, err := kv.Get(t.Context(), "x"); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !slices.Equal(received, []string{"1", "2", "3", "4"}) {
		t.Errorf("%q", received)
	}
}

func TestAFollowerNamesTheLeader(t *testing.T) {
	for name, c := range map[string]struct {
		rules string
		code  int
		says  string // a header Location, or the body
		want  string // a node
	}{
		"a redirect without a rule":        {"{status: 200, means: ok, value: body}", 307, "http://n2-client:1/x?n=1", "n2"},
		"a redirect to an unknown address": {"{status: 200, means: ok, value: body}", 308, "http://elsewhere/", ""},
		"by its name":                      {"{status: 503, means: not-leader, leader: leader}", 503, `{"leader":"n2"}`, "n2"},
		"by the address of its peers":      {"{status: 503, means: not-leader, leader: leader}", 503, `{"leader":"n1-to-n2:2"}`, "n2"},
		"no leader yet":                    {"{status: 503, means: not-leader, leader: leader}", 503, `{"leader":null}`, ""},
	} {
		system, cluster := answering(t, c.rules, func(w http.ResponseWriter, _ *http.Request) {
			if c.code != 503 {
				w.Header().Set("Location", c.says)
			}
			w.WriteHeader(c.code)
			_, _ = io.WriteString(w, c.says)
		})
		kv, err := system.Open(cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		_, err = kv.Get(t.Context(), "x")
		if refused, ok := err.(*histories.NotLeader); !ok || refused.Leader != c.want {
			t.Errorf("%s: %v, want the leader %q", name, err, c.want)
		}
	}
	system, cluster := answering(t, "{status: 200, means: ok, value: body}", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://n2-client:1/", http.StatusFound) // can follow an executed operation
	})
	kv, err := system.Open(cluster, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kv.Get(t.Context(), "x"); histories.Outcome(err) != histories.Info || !strings.Contains(err.Error(), "write a rule with status: 302, means: not-leader") {
		t.Errorf("after a redirect with 302: %v", err)
	}
}

func TestATemplateMakesOneArgumentPerPeer(t *testing.T) {
	spec := loaded(t, strings.Replace(smallest, "start: [", `start: ['{{range .Peers}}{{arg}}--peer{{arg}}{{.Node}}{{end}}', `, 1))
	if got := (&System{spec: spec}).Process(pair{}, "n1").Argv; !slices.Equal(got[:4], []string{"--peer", "n1", "--peer", "n2"}) {
		t.Errorf("%q", got)
	}
}
