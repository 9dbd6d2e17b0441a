package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
)

// heldProgram starts when the file "go" exists, and then answers one request.
const heldProgram = `
until [ -e go ]; do sleep 0.01; done
echo ready
read -r line
echo '{"id":1,"type":"fail","error":"still loading"}'
`

// systemWithProgram returns a system in dir whose client is a shell script, and whose file has a further key.
func systemWithProgram(t *testing.T, dir, script, key string) *System {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	spec, err := Parse("x.yaml", []byte(`
name: x
ports: {client: {number: 1}}
start: [node]
client: {program: [sh, client.sh]}
`+key), dir)
	if err != nil {
		t.Fatal(err)
	}
	system, err := New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return system.(*System)
}

func TestASlowStartOfAProgramDoesNotUseUpTheTimeoutOfItsStatus(t *testing.T) {
	t.Parallel()
	slowProgram := fmt.Sprintf(`
sleep %.1f
echo ready
read -r line
echo '{"id":1,"type":"ok","role":"leader","term":7}'
`, (programLimit + 500*time.Millisecond).Seconds())
	system := systemWithProgram(t, t.TempDir(), slowProgram, "status: {program: true}")
	if status, err := system.statusByAnyMeans(t.Context(), pair{}, "n1"); err != nil || status.Term != 7 {
		t.Errorf("%+v, %v", status, err)
	}
}

func TestTheStartOfAProgramIsNotTakenForANodeThatIsNotReady(t *testing.T) {
	dir := t.TempDir()
	ready := systemWithProgram(t, dir, heldProgram, "ready: {program: true}").readyAt(pair{}, "n1")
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
