package command

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/systems"
)

const forming = smallest + `
form:
- {command: [./ctl, init, "{{.Listen \"peer\"}}"]}
- {for: others, method: POST, path: '/join?id={{.Index}}', body: '{{.Node}}', answers: [{status: 200, means: ok}, {status: 503, means: fail}]}
`

func TestStepsFormACluster(t *testing.T) {
	var steps []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		steps = append(steps, r.Method+" "+r.URL.String()+" "+string(body))
		if len(steps) < 4 {
			w.WriteHeader(http.StatusServiceUnavailable) // an election is in progress
		}
	}))
	t.Cleanup(server.Close)
	cluster := pair{client: strings.TrimPrefix(server.URL, "http://")}
	system, err := New(t.Context(), loaded(t, forming))
	if err != nil {
		t.Fatal(err)
	}
	fails := 1
	run := func(_ context.Context, node string, argv []string) error {
		steps = append(steps, node+" "+strings.Join(argv, " "))
		if fails--; fails >= 0 {
			return errors.New("not yet")
		}
		return nil
	}
	if err := systems.CapabilitiesOf(system).Form(t.Context(), cluster, run); err != nil {
		t.Fatal(err)
	}
	const command, request = "n1 /n1/ctl init n1-peer:1", "POST /join?id=1 n2"
	if want := []string{command, command, request, request}; !slices.Equal(steps, want) {
		t.Errorf("%q, want %q", steps, want)
	}
}

func TestAStepThatNeverSucceedsIsReported(t *testing.T) {
	s := &System{spec: loaded(t, forming)}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := s.form(ctx, pair{}, func(context.Context, string, []string) error { return errors.New("no such file") })
	if err == nil || !strings.Contains(err.Error(), "step 1 of form, for n1: no such file") || !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	for step, want := range map[string]string{
		"{for: last, command: [a]}":              "form[0].for",
		"{for: all}":                             "either a command or a request",
		"{command: [a], method: GET, path: /}":   "either a command or a request",
		"{program: true}":                        "form[0].program",
		`{command: ["{{.Listen \"nothing\"}}"]}`: `no port "nothing"`,
	} {
		if _, err := load(t, smallest+"form: ["+step+"]\n"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", step, err)
		}
	}
}

func TestTheLastErrorOfAStepIsSeparatedFromTheEndOfItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &System{spec: new(Spec)}
	err := s.retry(ctx, func(context.Context) error { return errors.New("unknown node") })
	if !errors.Is(err, context.Canceled) || err.Error() != "unknown node (context canceled)" {
		t.Error(err)
	}
}
