package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// The program runs from a directory with nothing but its bundle, and loads the libraries there.
func TestABundleRunsWithItsOwnLibraries(t *testing.T) {
	program, err := exec.LookPath("ls")
	if err != nil {
		t.Skip(err)
	}
	b, err := Bundled(t.Context(), program, "list")
	if err != nil {
		t.Fatal(err)
	}
	if b.loader == "" {
		t.Skipf("%s is linked statically here", program)
	}
	dir := t.TempDir()
	for _, file := range b.Files() {
		data, err := os.ReadFile(file.Local)
		if err != nil {
			t.Fatal(err)
		}
		to := filepath.Join(dir, file.Name)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, data, file.Mode); err != nil {
			t.Fatal(err)
		}
	}
	argv := b.Argv(dir)
	out, err := exec.Command(argv[0], append(argv[1:], dir)...).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "list") {
		t.Errorf("%q: %v\n%s", argv, err, out)
	}
	listed, err := exec.Command(argv[0], "--library-path", argv[2], "--list", argv[3]).CombinedOutput()
	if err != nil || strings.Contains(string(listed), "=> /lib") || strings.Contains(string(listed), "=> /usr") {
		t.Errorf("the program uses libraries of this machine: %v\n%s", err, listed)
	}
}

func TestAMissingLibraryIsNamed(t *testing.T) {
	b := &Bundle{name: "redis-server"}
	err := b.addListed("\tlinux-vdso.so.1 (0x00007ffc)\n\tliblzf.so.1 => not found\n")
	if err == nil || !strings.Contains(err.Error(), "liblzf.so.1") {
		t.Error(err)
	}
}

func TestAStaticProgramNeedsNothingElse(t *testing.T) {
	testenv.Slow(t)
	path := filepath.Join(t.TempDir(), "static")
	source := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(source, []byte("package main\nfunc main() {}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	build := exec.Command("go", "build", "-o", path, source)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b, err := Bundled(t.Context(), path, "static")
	if err != nil || len(b.Files()) != 1 || len(b.Argv("/d")) != 1 {
		t.Errorf("%+v, %v", b, err)
	}
}
