package libraries

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

// hooksFor returns the hooks for a program that has a file raft.go in one package.
func hooksFor(t *testing.T, importPath, text, version string, isLinked bool) ([]edit.Library, []edit.Loss) {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, fstest.MapFS{importPath + "/raft.go": {Data: []byte(text)}}); err != nil {
		t.Fatal(err)
	}
	hooked, losses, err := Hooks(dir, func(path string) (Source, bool) {
		return Source{Version: version, Dir: filepath.Join(dir, path)}, isLinked && path == importPath
	})
	if err != nil {
		t.Fatal(err)
	}
	return hooked, losses
}

func TestOnlyAKnownReleaseHasHooksForItsInvariants(t *testing.T) {
	for version, isKnown := range map[string]bool{"v1.7.3": true, "v1.3.4": false, "v1.40.0": false} {
		hooked, losses := hooksFor(t, hashicorpRaft, "package raft", version, true)
		isNoted := len(losses) == 1 && strings.Contains(losses[0].Note, "it is "+version) &&
			strings.Contains(losses[0].Note, "durability (I12)")
		if isNoted == isKnown || (hooked[0].Hooks[0].Check == allInvariants) != isKnown {
			t.Errorf("%s has the hook for %q, and the losses %q", version, hooked[0].Hooks[0].Check, losses)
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
		_, losses := hooksFor(t, c.importPath, c.text, "", c.linked)
		if strings.Contains(fmt.Sprint(losses), c.importPath) != c.named {
			t.Errorf("%s: %q", c.importPath, losses)
		}
	}
}
