package agent

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOverwriteKeepsTheFileAndCreatesNone(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "hosts"), filepath.Join(dir, "link")
	if overwrite(file, "text") == nil {
		t.Error("a missing file was created")
	}
	err := errors.Join(os.WriteFile(file, []byte("longer text"), 0o644), os.Link(file, link), overwrite(file, "short"))
	if got, _ := os.ReadFile(link); err != nil || string(got) != "short" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestTheArchiveOfAFailedPackIsIncomplete(t *testing.T) {
	for dir, works := range map[string]bool{".": true, "missing": false} {
		var archive bytes.Buffer
		err := pack(&archive, dir)
		content, unreadable := gzip.NewReader(&archive)
		if unreadable == nil {
			_, unreadable = io.Copy(io.Discard, content)
		}
		if (err == nil) != works || (unreadable == nil) != works {
			t.Errorf("%s: packing: %v; reading: %v", dir, err, unreadable)
		}
	}
}
