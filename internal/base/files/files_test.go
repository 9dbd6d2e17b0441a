package files

import (
	"errors"
	"io"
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

func TestReplaceWritesEverythingOrNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	for _, c := range []struct {
		text string
		err  error
	}{{"old", nil}, {"new", io.ErrShortWrite}} {
		err := Replace(path, 0o600, func(w io.Writer) error {
			_, err := io.WriteString(w, c.text)
			return errors.Join(err, c.err)
		})
		data, _ := os.ReadFile(path)
		entries, _ := os.ReadDir(filepath.Dir(path))
		if !errors.Is(err, c.err) || string(data) != "old" || len(entries) != 1 {
			t.Errorf("after writing %q: %v, the file has %q, the directory %v", c.text, err, data, entries)
		}
	}
}

func TestSafeNameKeepsOnlyWhatIsAllowed(t *testing.T) {
	if got := SafeName("../Aa-9 ü", "-", '_'); got != "___Aa-9__" {
		t.Errorf("got %q", got)
	}
}
