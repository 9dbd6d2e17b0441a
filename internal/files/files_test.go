package files

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTailHonoursItsOffsetAndItsSize(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	if _, err := Tail(path, 0, 1); err == nil || Exists(path) {
		t.Errorf("a missing file: Tail returns %v, Exists %v", err, Exists(path))
	}
	if err := os.WriteFile(path, []byte("0123456789"), 0o600); err != nil || !Exists(path) {
		t.Fatalf("%v, Exists returns %v", err, Exists(path))
	}
	for _, c := range []struct {
		from, maxBytes int64
		want           string
	}{{0, 100, "0123456789"}, {0, 3, "789"}, {8, 3, "89"}, {20, 3, ""}} {
		if got, err := Tail(path, c.from, c.maxBytes); err != nil || got != c.want {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}
