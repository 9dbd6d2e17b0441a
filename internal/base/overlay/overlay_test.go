package overlay

import (
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func generate(t *testing.T) *Overlay {
	t.Helper()
	o, err := Generate(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// ownCache keeps the files of a test out of the user's cache.
func ownCache(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"XDG_CACHE_HOME", "LocalAppData"} {
		t.Setenv(name, dir)
	}
}

func TestFilesAreStableAndKeepTheirLines(t *testing.T) {
	ownCache(t)
	o := generate(t)
	for _, e := range edits {
		installed := filepath.Join(o.root, "src", e.file)
		original, err := os.ReadFile(installed)
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(o.replace[installed])
		if err != nil || bytes.Equal(text, original) || bytes.Count(text, []byte("\n")) != bytes.Count(original, []byte("\n")) {
			t.Errorf("%s is not edited, or has other lines: %v", e.file, err)
		}
	}
	damaged := o.replace[filepath.Join(o.root, "src", "runtime", "proc.go")]
	if err := os.WriteFile(damaged, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(generate(t).replace, o.replace) {
		t.Error("the second overlay has other files")
	}
	if info, err := os.Stat(damaged); err != nil || info.Size() == 0 {
		t.Errorf("a damaged file is not written again: %v", err)
	}
}

func TestAnUnsupportedGoIsNamedInOneSentence(t *testing.T) {
	for version, want := range map[string]string{
		"go1.27.0":            "the hooks for virtual time support go1.26, not go1.27.0",
		"devel go1.28-abcdef": "not devel go1.28-abcdef",
		"go1.26.9 X:jsonv2":   "do not support this go1.26.9 X:jsonv2, whose runtime/runtime2.go is not that of go1.26",
	} {
		changed := fstest.MapFS{"runtime/runtime2.go": {Data: []byte("package runtime")}}
		if _, err := edited(changed, version); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", version, err)
		}
	}
}

func TestAToolchainInTheModuleCacheIsOverlaid(t *testing.T) {
	ownCache(t)
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	modules := t.TempDir()
	downloaded := filepath.Join(modules, "toolchain")
	if err := os.Symlink(strings.TrimSpace(string(root)), downloaded); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOMODCACHE", modules)
	t.Setenv("GOROOT", downloaded)
	dryRun := Command{Dir: t.TempDir(), Args: []string{"build", "-n", "unicode/utf8"}}
	if err := generate(t).Go(t.Context(), dryRun); err != nil {
		t.Error(err)
	}
}
