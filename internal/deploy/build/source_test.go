package build

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

func FuzzAnArchiveHasNoMoreThanItsText(f *testing.F) {
	for _, seed := range []string{"", "-- a --\n", "comment\n-- a --\r\nx\r\n-- b --\n-- c --\ny"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, archive string) {
		for name, content := range splitArchive(archive) {
			if !strings.Contains(archive, name) || !strings.Contains(archive, string(content)) {
				t.Errorf("%q has %q", name, content)
			}
		}
	})
}

func TestTheCheckerCarriesNoTests(t *testing.T) {
	carried, err := embeddedSource()
	if err != nil || len(carried) < 1000 {
		t.Fatalf("%d files: %v", len(carried), err)
	}
	for name := range carried {
		if strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/testdata/") {
			t.Errorf("%s is embedded", name)
		}
	}
}

func TestOutsideACheckoutTheSourceIsComplete(t *testing.T) {
	cache := t.TempDir()
	roots := make([]string, 3)
	var checkers errgroup.Group
	for i := range roots {
		checkers.Go(func() (err error) { roots[i], err = unpackSource(cache); return err })
	}
	err := checkers.Wait()
	if left, _ := os.ReadDir(cache); err != nil || len(slices.Compact(roots)) != 1 || len(left) != 1 {
		t.Fatalf("concurrent checkers unpack to %q and leave %v: %v", roots, left, err)
	}
	// The go command fails if an imported package or an embedded file is missing.
	list := exec.Command("go", "list", "-deps", "-f", "{{/* only errors */}}", "./...")
	list.Dir = roots[0]
	if out, err := list.CombinedOutput(); err != nil {
		t.Errorf("%v: run \"go generate .\" in the root directory\n%s", err, out)
	}
	for _, name := range []string{"systems/dragonboat/node/go.sum", "systems/library/store/go.mod", "action.yml"} {
		if _, err := os.Stat(filepath.Join(roots[0], name)); err != nil {
			t.Error(err)
		}
	}
}

func TestOnlyACompleteTreeIsACheckout(t *testing.T) {
	want, err := filepath.Abs("../../..")
	if root, _ := SourceRoot(); err != nil || root != want {
		t.Errorf("the source is in %q, want %q (%v)", root, want, err)
	}
	downloaded := t.TempDir() // as go install leaves it
	mod, err := os.ReadFile("../../../go.mod")
	if err := errors.Join(err, os.WriteFile(filepath.Join(downloaded, "go.mod"), mod, 0o644)); err != nil {
		t.Fatal(err)
	}
	if root, found := checkoutOf(downloaded); found {
		t.Errorf("%s has no nested modules, but counts as a checkout", root)
	}
}
