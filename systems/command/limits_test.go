package command

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/answers"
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
