package self

import (
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
)

func TestAPrintedCommandStartsTheProgramThatPrintsIt(t *testing.T) {
	dir := t.TempDir()
	installed, elsewhere := filepath.Join(dir, "checker"), filepath.Join(dir, "my tools", "checker")
	for _, path := range []string{installed, elsewhere} {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	info := &debug.BuildInfo{Path: "example.org/mine/cmd/checker"}
	onPath := func(string) (string, error) { return installed, nil }
	nowhere := func(string) (string, error) { return "", errors.New("not found") }
	for _, c := range []struct {
		file     string
		lookPath func(string) (string, error)
		want     string
	}{
		{installed, onPath, "checker"},
		{elsewhere, onPath, "'" + elsewhere + "'"}, // another of the same name
		{installed, nowhere, installed},
		{"/tmp/go-build123/b001/exe/checker", nowhere, "go run example.org/mine/cmd/checker"},
	} {
		if got := invocation(c.file, info, c.lookPath); got != c.want {
			t.Errorf("%s: %s, want %s", c.file, got, c.want)
		}
	}
}
