package etcd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const twoParts = `{"result":{"remaining_bytes":"2","blob":"YWI="}}` + "\n" + `{"result":{"blob":"Y2Q="}}` + "\n"

func TestASnapshotIsWholeOrAnError(t *testing.T) {
	if got, err := readSnapshot(strings.NewReader(twoParts)); string(got) != "abcd" || err != nil {
		t.Errorf("%q, %v", got, err)
	}
	for _, stream := range []string{twoParts[:len(twoParts)-5], twoParts + `{"error":{"message":"stopped"}}`} {
		if got, err := readSnapshot(strings.NewReader(stream)); err == nil {
			t.Errorf("%s gives %q", stream, got)
		}
	}
}

func FuzzSnapshot(f *testing.F) {
	f.Add(twoParts)
	f.Fuzz(func(t *testing.T, stream string) {
		if got, err := readSnapshot(strings.NewReader(stream)); (got == nil) != (err != nil) {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestARestoreNeedsTheToolBesideTheProgram(t *testing.T) {
	dir := t.TempDir()
	system, err := New(t.Context(), Options{Binary: filepath.Join(dir, "etcd")})
	if err != nil {
		t.Fatal(err)
	}
	if err := system.Capabilities().Restore.Unavailable; err == nil || !strings.Contains(err.Error(), "etcd-client") {
		t.Errorf("without a tool: %v", err)
	}
	for _, name := range []string{"etcdctl", "etcdutl"} { // the later one is preferred
		tool := filepath.Join(dir, name)
		if err := os.WriteFile(tool, nil, 0o755); err != nil {
			t.Fatal(err)
		}
		if files, err := system.Capabilities().Restore.Tools(t.Context()); err != nil || files[0].Local != tool {
			t.Errorf("with %s: %v, %v", name, files, err)
		}
	}
}
