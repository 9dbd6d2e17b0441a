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
	install := func(pinned *Pinned, built, want string) {
		t.Helper()
		if err := os.WriteFile(program, []byte(built), 0o755); err != nil {
			t.Fatal(err)
		}
		err := (&Installer{Pinned: pinned}).CopyTo(t.Context(), &host, []clusters.File{{Local: program, Name: "store"}})
		if err != nil || string(host.text) != want {
			t.Errorf("the host has %q, want %q: %v", host.text, want, err)
		}
	}
	search := new(Pinned)
	install(search, "first", "first")
	install(nil, "second", "second")
	install(search, "third", "first")
	search.Remove()
	if _, err := os.Stat(host.path); err == nil {
		t.Errorf("%s remains", host.path)
	}
}
