package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyAKnownReleaseWithAllItsPlacesIsHooked(t *testing.T) {
	for _, c := range []struct {
		version string
		edits   []edit // whose texts the source has
		hooked  bool
	}{
		{"v1.7.3", hashicorpEdits, true},
		{"v1.3.4", hashicorpEdits, false},
		{"v1.40.0", hashicorpEdits, false},
		{"v1.7.3", hashicorpEdits[:len(hashicorpEdits)-1], false},
	} {
		dir := t.TempDir()
		source := filepath.Join(dir, hashicorpRaft)
		if err := os.MkdirAll(source, 0o755); err != nil {
			t.Fatal(err)
		}
		texts := make(map[string]string)
		for _, e := range c.edits {
			texts[e.file] += e.old + "\n"
		}
		for name, text := range texts {
			if err := os.WriteFile(filepath.Join(source, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		unchanged := func() bool {
			entries, _ := os.ReadDir(source)
			text, _ := os.ReadFile(filepath.Join(source, "raft.go"))
			return len(entries) == len(texts) && string(text) == texts["raft.go"]
		}
		notes, undo, err := Hook(dir, func(path string) (string, bool) { return c.version, path == hashicorpRaft })
		noted := len(notes) == 1 && strings.Contains(notes[0], c.version)
		if err != nil || noted == c.hooked || unchanged() == c.hooked || (undo != nil) != c.hooked {
			t.Fatalf("%s with %d places: %q, %v", c.version, len(c.edits), notes, err)
		}
		if c.hooked && (undo() != nil || !unchanged()) {
			t.Error("the hooks were not removed")
		}
	}
}
