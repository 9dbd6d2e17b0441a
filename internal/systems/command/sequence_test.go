package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/systems"
)

// scriptedServer answers by the paths of the requests, and records them.
type scriptedServer struct {
	systems.System
	can     systems.Capabilities
	cluster pair

	mu      sync.Mutex
	answers map[string]string // "200 body", by path; any other path gets 200, and "hang" no answer
	got     []string
}

func newScriptedServer(t *testing.T, file string, answers map[string]string) *scriptedServer {
	t.Helper()
	s := &scriptedServer{answers: answers}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.cluster = pair{client: strings.TrimPrefix(server.URL, "http://")}
	var err error
	if s.System, err = New(t.Context(), loaded(t, file)); err != nil {
		t.Fatal(err)
	}
	s.can = systems.CapabilitiesOf(s.System)
	s.can.UseCommands(func(_ context.Context, node string, argv []string) (string, error) {
		return s.record(argv[0], node+" "+strings.Join(argv, " ")), nil
	})
	return s
}

func (s *scriptedServer) record(path string, words ...string) (answer string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = append(s.got, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	return s.answers[path]
}

func (s *scriptedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	answer := s.record(r.URL.Path, r.URL.String(), string(body), r.Header.Get("X-Token"))
	if answer == "hang" {
		<-r.Context().Done()
		return
	}
	status := http.StatusOK
	_, _ = fmt.Sscan(answer, &status)
	w.WriteHeader(status)
	_, text, _ := strings.Cut(answer, " ")
	_, _ = io.WriteString(w, text)
}

func (s *scriptedServer) setAnswer(path, answer string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[path] = answer
}

// expect compares the requests since its last call.
func (s *scriptedServer) expect(t *testing.T, want ...string) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Equal(s.got, want) {
		t.Errorf("the server got %q, want %q", s.got, want)
	}
	s.got = nil
}

func (s *scriptedServer) client(t *testing.T, node string) systems.KV {
	t.Helper()
	kv, err := s.Open(s.cluster, node)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv
}

const versioned = smallest + `  cas:
    before:
      - method: %s
        path: /read
        keep: {version: version}
        answers:
          - {status: 200, if: '{{eq .Answer.value .Expected}}', means: ok}
          - {status: 200, means: refused, value: value}
          - {status: 503, means: not-leader}
    method: PUT
    path: /write?if={{.Kept "version"}}&next={{add (.Kept "version") 1}}
    body: '{{.Value}}'
    answers: [{status: 200, means: ok}, {status: 412, means: refused}, {status: 503, means: not-leader}, {status: 429, means: fail}]
`

func TestASwapByVersionHasTheOutcomeThatItsStepsProve(t *testing.T) {
	const found, reads = `200 {"value": 5, "version": 9007199254740993}`, "POST\n        read-only: true"
	both := []string{"/read", "/write?if=9007199254740993&next=9007199254740994 6"}
	for name, c := range map[string]struct {
		method, read, write string
		want                histories.Type
		refused, passedOn   bool
		requests            []string
	}{
		"performed":                  {"GET", found, "200", histories.OK, false, false, both},
		"another value":              {"GET", `200 {"value": 4}`, "200", histories.Fail, true, false, both[:1]},
		"another version":            {"GET", found, "412", histories.Fail, true, false, both},
		"no version":                 {"GET", `200 {"value": 5}`, "200", histories.Info, false, false, both[:1]},
		"no rule":                    {"GET", "500", "200", histories.Info, false, false, both[:1]},
		"a follower":                 {"POST", "503", "200", histories.Fail, false, true, both[:1]},
		"a new leader":               {"GET", found, "503", histories.Fail, false, true, both},
		"refused after a read":       {reads, found, "412", histories.Fail, true, false, both},
		"refused after an effect":    {"POST", found, "412", histories.Info, false, false, both},
		"failed after an effect":     {"POST", found, "429", histories.Info, false, false, both},
		"new leader after an effect": {"POST", found, "503", histories.Info, false, false, both},
		"a GET with an effect":       {"GET\n        read-only: false", found, "429", histories.Info, false, false, both},
		"a GET with the value":       {"GET\n        headers: {V: '{{.Value}}'}", found, "429", histories.Info, false, false, both},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedServer(t, fmt.Sprintf(versioned, c.method), map[string]string{"/read": c.read, "/write": c.write})
			_, err := s.client(t, "n1").CompareAndSwap(t.Context(), "k", 5, 6)
			refusal, refused := errors.AsType[*histories.Refusal](err)
			passedOn := errors.As(err, new(*histories.NotLeader))
			if histories.Outcome(err) != c.want || refused != c.refused || passedOn != c.passedOn {
				t.Errorf("%s: %v", histories.Outcome(err), err)
			}
			if name == "another value" && !refusal.Found.Equal(histories.Int(4)) {
				t.Errorf("the refusal has found %s", refusal.Found)
			}
			s.expect(t, c.requests...)
		})
	}
}

func TestOnlyARefusalThatWouldBeLostGetsAWarning(t *testing.T) {
	warnings := loaded(t, fmt.Sprintf(versioned, "POST")).Warnings()
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0], "line 14: client.cas.before[0]: a refusal after") {
		t.Errorf("%q", warnings)
	}
	if warnings := loaded(t, fmt.Sprintf(versioned, "GET")).Warnings(); len(warnings) > 0 {
		t.Errorf("%q", warnings)
	}
}

const sealed = smallest + `  headers: {X-Token: '{{.Kept "token"}}'}
form:
  - {method: POST, path: /init, keep: {key: keys.0 | base64 | secret, token: auth.token | secret}}
after-restart:
  - {method: POST, path: /unseal, body: '{{.Kept "key"}}'}
  - {method: POST, path: /login, keep: {token: body}}
stop: {before: [{method: GET, path: /pid, keep: {pid: body}}], command: [ctl, '{{.Kept "pid"}}', '{{.Kept "token"}}']}
`

func TestATokenFromFormReachesAllLaterRequestsAndIsHidden(t *testing.T) {
	s := newScriptedServer(t, sealed, map[string]string{
		"/init": `200 {"keys": ["dW5zZWFsLWtleQ=="], "auth": {"token": "root-token-1"}}`, "/kv/k": "204", "/pid": "200 7",
	})
	if err := s.can.Form(t.Context(), s.cluster, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := s.client(t, "n2").Put(t.Context(), "k", 1); err != nil {
		t.Fatal(err)
	}
	stop, err := s.can.Stopping(t.Context(), s.cluster, "n1")
	if want := []string{"ctl", "7", "root-token-1"}; err != nil || !slices.Equal(stop.Argv, want) {
		t.Errorf("the node stops with %q: %v", stop.Argv, err)
	}
	s.expect(t, "/init", "/kv/k 1 root-token-1", "/pid root-token-1")
	if hidden := secrets.Hide("unseal-key root-token-1"); hidden != "REDACTED REDACTED" {
		t.Error(hidden)
	}
}

func TestAnAnswerWithoutItsSecretIsNotQuoted(t *testing.T) {
	s := newScriptedServer(t, sealed, map[string]string{"/init": `200 {"keys": ["a2V5LTIyMg=="], "tokn": "root-token-2"}`})
	system := s.System.(*System)
	err := system.runStep(t.Context(), s.cluster, &system.spec.Form[0], "n1")
	if err == nil || !strings.Contains(err.Error(), "form[0].keep.token") || !strings.Contains(err.Error(), "tokn") ||
		strings.Contains(err.Error(), "root-token-2") {
		t.Error(err)
	}
}

func TestATemplateTellsAFirstStartFromARestart(t *testing.T) {
	s := newScriptedServer(t, strings.Replace(smallest, "{{if false}}x", "{{if .Restart}}again", 1), nil)
	restarts := func(node string) bool { return slices.Contains(s.Process(s.cluster, node).Argv, "again") }
	first := restarts("n1")
	s.can.Starting("n1")
	if first || !restarts("n1") || restarts("n2") {
		t.Errorf("before its start n1 restarts: %t; after it: %t; n2: %t", first, restarts("n1"), restarts("n2"))
	}
	s.System.(*System).roster.with("n1", (*nodeHistory).renew)
	if restarts("n1") {
		t.Error("the first start of a new member is a restart")
	}
}

func TestMaintenanceAndStatusHaveStepsToo(t *testing.T) {
	s := newScriptedServer(t, smallest+`maintenance:
  compact:
    before:
      - {command: [ctl], answers: [{match: 'at (\d+)', means: ok}], keep: {index: $1}}
      - {method: GET, path: /gone, answers: [{status: 404, means: not-found}], keep: {last: index}}
    method: POST
    path: /compact?from={{or (.Kept "last") 0}}&to={{.Kept "index"}}
status:
  before: [{method: GET, path: /id, keep: {ids: ids}}]
  command: [status, '{{.Kept "ids"}}']
  term: body
`, map[string]string{"ctl": "applied at 17", "/gone": "404", "/id": `200 {"ids": [1, "a"]}`, "status": "4"})
	if err := s.can.Maintenance["compact"](t.Context(), s.cluster, "n2"); err != nil {
		t.Fatal(err)
	}
	if status, err := s.can.StatusCommand.Ask(t.Context(), s.cluster, "n1"); err != nil || status.Term != 4 {
		t.Errorf("%+v, %v", status, err)
	}
	s.expect(t, "n2 ctl", "/gone", "/compact?from=0&to=17", "/id", `n1 status [1,"a"]`)
}

func TestATimeoutNamesItsKey(t *testing.T) {
	t.Parallel()
	s := newScriptedServer(t, smallest+"admin-timeout: 400ms\nmaintenance: {slow: {method: POST, path: /slow}}\n",
		map[string]string{"/slow": "hang"})
	err := s.can.Maintenance["slow"](t.Context(), s.cluster, "n1")
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "(admin-timeout in the system file)") {
		t.Error(err)
	}
	cut, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := s.can.Maintenance["slow"](cut, s.cluster, "n1"); err == nil || strings.Contains(err.Error(), "admin-timeout") {
		t.Errorf("a call that something else has ended: %v", err)
	}
}

func TestAFaultDepositsItsHealingAsSoonAsThatIsKnown(t *testing.T) {
	s := newScriptedServer(t, smallest+`faults:
  plain: {inject: {method: POST, path: /on, answers: [{status: 200, means: ok}, {status: 409, means: fail}]}, heal: {command: [./off]}}
  numbered: {inject: {method: POST, path: /rule, keep: {id: body}}, heal: {method: DELETE, path: '/rule/{{.Kept "id"}}'}}
`, map[string]string{"/rule": "200 12"})
	inject := func(name string) (func(context.Context) error, error) {
		return s.can.Faults[name](t.Context(), s.cluster, "n2", func(actions []clusters.Action) error {
			s.record("", "deposit", strings.Join(actions[0].Argv, " "), actions[0].Method, actions[0].URL)
			return nil
		})
	}
	for _, name := range []string{"plain", "numbered"} {
		heal, err := inject(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := heal(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	s.expect(t, "deposit /n2/off", "/on", "n2 /n2/off", "/rule", "deposit DELETE http://n2-client:1/rule/12", "/rule/12")
	s.setAnswer("/on", "409")
	if heal, err := inject("plain"); heal != nil || err == nil {
		t.Errorf("a fault that was refused needs healing: %v", err)
	}
	s.setAnswer("/rule", "500")
	if heal, err := inject("numbered"); heal == nil || err == nil || heal(t.Context()) == nil {
		t.Errorf("a fault that may be active is healed without its number: %v", err)
	}
}

func TestAMistakeNamesItsLine(t *testing.T) {
	const get = "{method: GET, path: /"
	for text, want := range map[string]string{
		"form:\n- " + get + "}\n- method: GET\n  path: /{{.Kept \"a\"}}\n  keep: {a: b}":                      `line 15: form[1].path: no earlier step keeps "a"`,
		"form: [" + get + ", keep: {token: t}}]\nready:\n  command: ['{{.Kept \"token\"}}']":                  `line 14: ready.command[0]: no earlier step`,
		"form: [" + get + ", keep: {token: t}}]\nstop:\n  command: ['{{if false}}{{.Kept \"tokn\"}}{{end}}']": `line 14: stop.command[0]: no earlier step keeps "tokn"; there are token`,
		"  headers:\n    X: '{{.Kept.token}}'":                                                                `line 13: client.headers.X: want the name of the value in quotes`,
		"form:\n- command: [a]\n  keep:\n    a.b: $1":                                                         "line 15: form[0].keep.a.b: $1: want a rule",
		"form:\n- command: [a]\n  keep: {a: b | secrt}":                                                       "line 14: form[0].keep.a:",
		"form:\n- command: [a]\n  on: leader":                                                                 "line 14: form[0].on:",
		"ready:\n  command: [a]\n  before:\n  - " + get + "}\n  - ~":                                          "line 16: ready.before[1]: want a request or a command",
		"ready:\n  command: [a]\n  before:\n  - " + get + "x, kep: 1}":                                        `line 15: unknown key "kep"; did you mean "keep"`,
		"after-restart:\n- command:\n  - a\n  - '{{.Nod}}'":                                                   "line 15: after-restart[0].command[1]: unknown name .Nod",
		"faults:\n  a:\n    inject: {command: [a]}":                                                           "line 13: faults.a: want inject and heal",
		"faults:\n  a:\n    inject: {command: [a]}\n    heal:\n      method: GOT":                             "line 16: faults.a.heal.method:",
		"checks:\n  a:\n    command: [a, '{{.Dir}}']":                                                         "line 14: checks.a.command: it has no templates",
		"\nadmin-timeout: 1h": "line 13: admin-timeout: 1h0m0s: want",
		"\nready-limit: 30":   "line 13: \"30\", want a duration",
	} {
		if _, err := load(t, smallest+text+"\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v\nwant %s", text, err, want)
		}
	}
}

func TestAKeptValueStaysText(t *testing.T) {
	t.Setenv("KEPT_TEST", "not for the answer")
	s := newScriptedServer(t, smallest+`maintenance:
  a: {before: [{method: GET, path: /name, keep: {name: body}}], command: [do, '{{.Kept "name"}}', 'secret(env:KEPT_TEST)']}
`, map[string]string{})
	for answer, isKept := range map[string]bool{"{{.Node}} $(x)": true, "a" + newArgument + "b": false, "secret(env:KEPT_TEST)": false} {
		s.setAnswer("/name", "200 "+answer)
		if err := s.can.Maintenance["a"](t.Context(), s.cluster, "n1"); (err == nil) != isKept {
			t.Errorf("%q: %v", answer, err)
		}
		if isKept {
			s.expect(t, "/name", "n1 do "+answer+" not for the answer")
		} else {
			s.expect(t, "/name")
		}
	}
}
