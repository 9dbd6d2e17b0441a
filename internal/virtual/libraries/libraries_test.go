package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

func TestOnlyAKnownReleaseWithAllItsPlacesIsHooked(t *testing.T) {
	for _, c := range []struct {
		version string
		edits   []edit.Edit // whose texts the source has
		renamed string      // a method that has another name
		cause   string      // in the note; empty: the library is hooked
	}{
		{"v1.7.3", hashicorpEdits, "", ""},
		{"v1.3.4", hashicorpEdits, "", "it is v1.3.4"},
		{"v1.40.0", hashicorpEdits, "", "it is v1.40.0"},
		{"v1.7.3", hashicorpEdits[:len(hashicorpEdits)-1], "", `raft.go lacks the text "func (r *Raft) prepareLog(`},
		{"v1.7.3", hashicorpEdits, "requestVote", "method requestVote in raft.go lacks"},
	} {
		hooked := c.cause == ""
		dir := t.TempDir()
		source := filepath.Join(dir, hashicorpRaft)
		if err := os.MkdirAll(source, 0o755); err != nil {
			t.Fatal(err)
		}
		texts := make(map[string]string)
		for _, e := range c.edits {
			texts[e.File] += e.Old + "\n"
			for _, method := range e.Methods {
				if method == c.renamed {
					method = "other"
				}
				texts[e.File] += "func (r *Raft) " + method + "() {\r\n" + e.Old + "\r\n}\r\n"
			}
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
		if last := len(notes) - 1; strings.Contains(notes[last], "state machines on "+hashicorpRaft+" are not compared") {
			notes = notes[:last]
		} else {
			t.Errorf("the source lacks the places of the hooks for state machines: %q", notes)
		}
		noted := len(notes) == 1 && strings.Contains(notes[0], c.cause) && strings.Contains(notes[0], "durability (I12)")
		if hooked && (len(notes) != len(hashicorpExtras) || !strings.Contains(notes[0], "membership (I15) is lost")) {
			t.Errorf("the source lacks the places of all extra hooks: %q", notes)
		}
		if err != nil || noted == hooked || unchanged() == hooked || (undo != nil) != hooked {
			t.Fatalf("%s with %d places: %q, %v", c.version, len(c.edits), notes, err)
		}
		if hooked && (undo() != nil || !unchanged()) {
			t.Error("the hooks were not removed")
		}
	}
}

func TestACopyOfALibraryIsNamedUnderAnyPath(t *testing.T) {
	for _, c := range []struct {
		importPath, text string
		linked, named    bool
	}{
		{"github.com/coreos/etcd/raft", "func (r *raft) bcastAppend() {}", true, true},
		{"example.com/db/consensus", "func (r *Raft) dispatchLogs(l []*logFuture) {}", true, true},
		{"example.com/client/raft", "func (r *raft) bcastAppend() {}", false, false},
		{"example.com/own/raft", "func (r *Raft) run() {}", true, false},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{c.importPath + "/raft.go": {Data: []byte(c.text)}}); err != nil {
			t.Fatal(err)
		}
		notes, _, err := Hook(dir, func(path string) (string, bool) { return "", c.linked && path == c.importPath })
		if err != nil || strings.Contains(strings.Join(notes, ""), c.importPath) != c.named {
			t.Errorf("%s: %q, %v", c.importPath, notes, err)
		}
	}
}
