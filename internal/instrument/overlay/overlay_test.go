package overlay

import (
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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
		"go1.28.0":            "the hooks for virtual time support go1.27, not go1.28.0",
		"go1.26.8":            "support go1.27, not go1.26.8",
		"devel go1.28-abcdef": "not devel go1.28-abcdef",
		"go1.27.9 X:simd":     "do not support this go1.27.9 X:simd, whose runtime/runtime2.go is not that of go1.27",
	} {
		changed := fstest.MapFS{"runtime/runtime2.go": {Data: []byte("package runtime")}}
		if _, err := edited(changed, version); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: %v", version, err)
		}
	}
}

func TestOnlyABuildForADebuggerKeepsTheStandardLibraryOptimized(t *testing.T) {
	for value, want := range map[string]bool{"all=-N -l": true, "all=-d=checkptr": false} {
		flags, _ := Test{}.settings(nil, []string{"go", "test", "-gcflags", value})
		if (flags[len(flags)-1] == Optimized) != want {
			t.Errorf("%s: %q", value, flags)
		}
	}
}

// otherGo is a script that imitates the go command of another release. It describes the real toolchain if GOTOOLCHAIN
// names the tested one.
const otherGo = `#!/bin/sh
case "$1 $GOTOOLCHAIN" in
"list "*) echo "$REQUIRED" ;;
"env go1.27."*)
	[ -z "$OFFLINE" ] || { echo "download failed" >&2; exit 1; }
	echo "{\"GOROOT\": \"$REAL_ROOT\", \"GOVERSION\": \"$REAL_VERSION\", \"GOTOOLCHAIN\": \"$GOTOOLCHAIN\"}" ;;
*) echo "{\"GOVERSION\": \"$INSTALLED\", \"GOTOOLCHAIN\": \"$GOTOOLCHAIN\"}" ;;
esac
`

func TestAnotherReleaseOfGoSelectsAToolchainOrSaysWhatToSet(t *testing.T) {
	ownCache(t)
	real := generate(t).toolchain
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte(otherGo), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin)
	t.Setenv("REAL_ROOT", real.GOROOT)
	t.Setenv("REAL_VERSION", real.GOVERSION)
	for _, c := range []struct{ installed, required, policy, offline, selects, advice string }{
		{installed: "go1.26.8", required: "go1.24", policy: "auto", selects: "go1.27.5"},
		{installed: "go1.28.1", required: "go1.26.0", policy: "auto", selects: "go1.27.5"},
		{installed: "devel go1.29-abc", required: "go", policy: "auto", selects: "go1.27.5"},
		// This release is supported, but the edits do not fit the runtime of this version.
		{installed: "go1.27.99", required: "go1.27.0", policy: "auto", selects: "go1.27.5"},
		{installed: "go1.28.1", required: "go1.28", policy: "auto", advice: "requires go1.28: lower the go line"},
		{installed: "go1.25.3", required: "go1.24", policy: "local", advice: "set GOTOOLCHAIN=go1.27.5"},
		{installed: "go1.28.1", required: "go1.24", policy: "auto", offline: "yes", advice: "download failed"},
	} {
		t.Setenv("INSTALLED", c.installed)
		t.Setenv("REQUIRED", c.required)
		t.Setenv("GOTOOLCHAIN", c.policy)
		t.Setenv("OFFLINE", c.offline)
		o, err := Generate(t.Context(), ".")
		switch {
		case err != nil && (c.advice == "" || !strings.Contains(err.Error(), c.advice)):
			t.Errorf("%+v: %v", c, err)
		case err == nil && (!slices.Equal(o.ListEnv(), []string{"GOTOOLCHAIN=" + c.selects}) || o.OwnRoot() == ""):
			t.Errorf("%+v: %q in %q", c, o.ListEnv(), o.OwnRoot())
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
