package release

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

func TestOnlyDirectoriesWithFailpointsAreChanged(t *testing.T) {
	root := t.TempDir()
	if _, err := withFailpoints(root); err == nil {
		t.Error("a program without failpoints would be built as one with them")
	}
	for path, text := range map[string]string{
		"raft/raft.go": "package raft\n\nfunc save() {\n\t// gofail: var beforeSave struct{}\n}\n",
		"raft/node.go": "package raft\n\n// gofail: var another struct{}\n",
		"wal/wal.go":   "package wal\n",
		"wal/notes.md": "// gofail: is described here\n",
	} {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if dirs, err := withFailpoints(root); err != nil || !slices.Equal(dirs, []string{filepath.Join(root, "raft")}) {
		t.Errorf("%q, %v", dirs, err)
	}
}

// The program is the example of gofail itself.
func TestAProgramIsBuiltWithItsFailpoints(t *testing.T) {
	testenv.Slow(t)
	builds, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(builds)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	program, err := Builder{}.Build(t.Context(), Source{
		Name: "example", Module: gofail, Version: gofailVersion, Package: gofail + "/examples/cmd", Failpoints: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	address := proctest.Address(t, "127.0.0.1")
	running := exec.CommandContext(t.Context(), program)
	running.Env = append(os.Environ(), "GOFAIL_HTTP="+address)
	if err := running.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = running.Process.Kill(); _ = running.Wait() }() // it runs for ever
	// The server of gofail answers before the packages of the program have registered their failpoints.
	list := ""
	isListed := func() bool { return strings.Contains(list, "ExampleLabels=") }
	for end := time.Now().Add(time.Minute); !isListed() && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if response, err := http.Get(fmt.Sprintf("http://%s/", address)); err == nil {
			text, _ := io.ReadAll(response.Body)
			_ = response.Body.Close()
			list = string(text)
		}
	}
	if !isListed() {
		t.Errorf("failpoints %q", list)
	}
}
