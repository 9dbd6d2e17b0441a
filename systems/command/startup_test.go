package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/ci/proctest"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

// heldProgram starts when the file "go" exists, and then answers one request.
const heldProgram = `
until [ -e go ]; do sleep 0.01; done
echo ready
read -r line
echo '{"id":1,"type":"fail","error":"still loading"}'
`

func TestTheStartOfAProgramIsNotTakenForANodeThatIsNotReady(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(heldProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	spec, err := Parse("x.yaml", []byte(`
name: x
ports: {client: {number: 1}}
start: [node]
client: {program: [sh, client.sh]}
ready: {program: true}
`), dir)
	if err != nil {
		t.Fatal(err)
	}
	system, err := New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	ready := system.(*System).readyAt(pair{}, "n1")
	proctest.Eventually(t, "a request fails because of the start", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		return errors.Is(ready(ctx), startup.ErrUnfinished)
	})
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := ready(t.Context()); !errors.Is(err, errNotReady) {
		t.Errorf("the answer of the program became %v", err)
	}
}
