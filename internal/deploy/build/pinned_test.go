package build

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

// receivingHost keeps the last file that it has received.
type receivingHost struct {
	clusters.Host
	path string
	text []byte
}

func (h *receivingHost) Put(_ context.Context, local, _ string, _ os.FileMode) (err error) {
	h.path = local
	h.text, err = os.ReadFile(local)
	return err
}

func TestOnlyASearchKeepsAProgramThatIsBuiltAgain(t *testing.T) {
	program := filepath.Join(t.TempDir(), "store")
	var host receivingHost
	install := func(ctx context.Context, built, want string) {
		t.Helper()
		if err := os.WriteFile(program, []byte(built), 0o755); err != nil {
			t.Fatal(err)
		}
		err := new(Installer).CopyTo(ctx, &host, []clusters.File{{Local: program, Name: "store"}})
		if err != nil || string(host.text) != want {
			t.Errorf("the host has %q, want %q: %v", host.text, want, err)
		}
	}
	search, release := PinFiles(t.Context())
	install(search, "first", "first")
	install(t.Context(), "second", "second")
	install(search, "third", "first")
	release()
	if _, err := os.Stat(host.path); err == nil {
		t.Errorf("%s remains", host.path)
	}
}
