package e2e

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
)

// bboltOpener opens a database, and commits a transaction if its second argument says so.
const bboltOpener = `//go:build ignore

package main

import (
	"os"

	"go.etcd.io/bbolt"
)

func main() {
	db, err := bbolt.Open(os.Args[1], 0o600, nil)
	if err == nil && os.Args[2] == "commit" {
		_ = db.Update(func(*bbolt.Tx) error { return nil })
	}
}
`

// buildBboltOpener builds [bboltOpener] with the hooks for open bugs.
func buildBboltOpener(t *testing.T) (program string) {
	t.Helper()
	const module, version = "go.etcd.io/bbolt", "v1.3.5"
	dir := t.TempDir()
	if err := libraryedit.CopyRelease(t.Context(), dir, module, version); err != nil {
		t.Fatal(err)
	}
	packages := openbugs.Packages()
	at := slices.IndexFunc(packages, func(p openbugs.Package) bool { return p.Module == module })
	library, _ := packages[at].Library(dir, version)
	losses, err := edit.Build([]edit.Library{library}, func(patch edit.Patch) error {
		problems := []error{os.WriteFile(filepath.Join(dir, "opener.go"), []byte(bboltOpener), 0o644)}
		for path, f := range patch.Files {
			problems = append(problems, os.WriteFile(path, f.Patched(), 0o644))
		}
		return errors.Join(problems...)
	})
	if err != nil || len(losses) > 0 {
		t.Fatal(losses, err)
	}
	build := exec.Command("go", "build", "-trimpath", "opener.go")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return filepath.Join(dir, "opener")
}

func TestOnlyAPartlyCreatedDatabaseIsTheOpenBugOfBbolt(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	program := buildBboltOpener(t)
	open := func(content []byte, action string) (after []byte, output string) {
		path := filepath.Join(t.TempDir(), "raft.db")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		// A damaged file may crash the program.
		out, _ := exec.Command(program, path, action).CombinedOutput()
		after, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return after, string(out)
	}
	created, _ := open(nil, "open")
	used, _ := open(nil, "commit")
	page := os.Getpagesize()
	for name, c := range map[string]struct {
		content []byte
		isKnown bool
	}{
		"an empty file":              {nil, false},
		"a new database":             {created, false},
		"a used database":            {used, false},
		"a part of a used database":  {used[:3*page], false},
		"a part of a new database":   {created[:3*page], true},
		"a part of its first page":   {created[:512], true},
		"a new database with a hole": {slices.Concat(created[:2*page], make([]byte, page), created[3*page:]), true},
	} {
		if _, output := open(c.content, "open"); strings.Contains(output, "bbolt-567") != c.isKnown {
			t.Errorf("%s: the output is %q", name, output)
		}
	}
}
