package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/faults/damage"
)

func TestDataOutsideOfTheRunIsDamagedOnlyInAContainer(t *testing.T) {
	for _, isContainer := range []bool{false, true} {
		host := &Hello{Dir: t.TempDir(), Container: isContainer}
		file := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(file, []byte("entry"), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, kind := range []string{damage.Wipe, damage.Restore} {
			_, err := damageFiles(host, Damage{Dir: filepath.Dir(file), Mark: "1", Kind: kind})
			if isGone := !files.Exists(file); (err == nil) != isContainer || isGone != (isContainer && kind == damage.Wipe) {
				t.Errorf("%s, container %t: the file is gone: %t, %v", kind, isContainer, isGone, err)
			}
		}
		if host.isFixedData(filepath.Dir(host.Dir)) {
			t.Error("a directory above that of the run counts as data")
		}
	}
}
