package command

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/payload"
	"github.com/capsize-raft/capsize/systems"
)

// openAt returns the system of a file, and its client of a node that a handler plays.
func openAt(t *testing.T, file string, node http.HandlerFunc) (systems.System, systems.KV) {
	t.Helper()
	server := httptest.NewServer(node)
	t.Cleanup(server.Close)
	system, err := New(t.Context(), loaded(t, file))
	if err != nil {
		t.Fatal(err)
	}
	kv, err := system.Open(pair{client: server.Listener.Addr().String()}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return system, kv
}

func TestAPartOfAnAnswerIsNotTakenForTheWhole(t *testing.T) {
	const program = `
name: x
ports: {client: {number: 1}}
start: [node]
client: {program: [sh, -c, "echo ready; read line; head -c 2000000 /dev/zero; read line"]}
`
	for _, file := range []string{smallest, program} {
		_, kv := openAt(t, file, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "4"+strings.Repeat(" ", answers.MaxBytes)+"5") // its beginning is a valid answer
		})
		if reply, err := kv.Get(t.Context(), "k"); !errors.Is(err, answers.ErrTooLong) {
			t.Errorf("%v, %.200v", reply, err)
		}
	}
}

func TestRequestsAndAnswersCarryTheLargestValues(t *testing.T) {
	const file = `
name: x
ports: {client: {number: 1}}
start: [node]
max-value-size: 2000000
client:
  get: {method: GET, path: /, answers: [{means: ok, value: $X-Value | base64}]}
  put: {method: PUT, path: /, body: '{{base64 .Value}}', answers: [{status: 200, means: ok}]}
`
	var stored atomic.Value
	_, kv := openAt(t, file, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); len(body) > 0 {
			stored.Store(string(body))
		}
		w.Header().Set("X-Value", stored.Load().(string))
	})
	ctx := payload.WithSize(t.Context(), 2_000_000)
	largest := 0
	for value := range int64(4) {
		if _, err := kv.Put(ctx, "k", value); err != nil {
			t.Fatal(err)
		}
		if reply, err := kv.Get(ctx, "k"); err != nil || !reply.Value.Equal(histories.Int(value)) {
			t.Fatalf("wrote %d, read %v, %.200v", value, reply.Value, err)
		}
		largest = max(largest, len(stored.Load().(string)))
	}
	if largest < answers.MaxBytes {
		t.Errorf("the largest value had only %d bytes", largest)
	}
}

func TestARequestThatCannotBeMadeIsAFailureOfTheHarness(t *testing.T) {
	const file = `
name: x
ports: {client: {number: 1}}
start: [node]
client:
  get: {method: GET, path: /, answers: [{means: ok, value: body}]}
  put: {method: PUT, path: /, body: '{{if eq .Value 2}}{{.Nothing}}{{end}}', answers: [{status: 503, means: fail}]}
`
	_, kv := openAt(t, file, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	for value, want := range map[int64]bool{1: false, 2: true} {
		if _, err := kv.Put(t.Context(), "k", value); errors.As(err, new(*histories.HarnessError)) != want {
			t.Errorf("put %d: %v", value, err)
		}
	}
}
