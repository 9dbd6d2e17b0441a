package build

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

var update = flag.Bool("update", false, "write modules.zip")

func TestTheCopyOfTheNestedModulesIsCurrent(t *testing.T) {
	checkout, want := os.DirFS("../../.."), make(map[string][]byte)
	err := fs.WalkDir(checkout, "systems", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "go.mod" || strings.Contains(name, "/testdata/") {
			return err
		}
		return readSource(checkout, path.Dir(name), want)
	})
	if err != nil || want["systems/etcdraft/node/main.go"] == nil {
		t.Fatalf("%d files in the nested modules: %v", len(want), err)
	}
	archive := nestedModules
	if *update {
		archive = zipped(t, want)
		if err := os.WriteFile("modules.zip", archive, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	copied, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string][]byte)
	if err := readSource(copied, ".", got); err != nil || !maps.EqualFunc(got, want, bytes.Equal) {
		t.Errorf("modules.zip differs from the modules below systems/ (%v): run go test ./internal/deploy/build -update", err)
	}
}

func zipped(t *testing.T, files map[string][]byte) []byte {
	t.Helper()
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := archive.Create(name)
		if err == nil {
			_, err = file.Write(files[name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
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
	list := exec.Command("go", "list", "-deps", "./cmd/...", "./simulation/...")
	list.Dir = roots[0]
	if out, err := list.CombinedOutput(); err != nil {
		t.Errorf("%v: add what is missing to source.go in the root directory\n%s", err, out)
	}
	for _, name := range []string{"systems/dragonboat/node/go.sum", "systems/library/store/go.mod", "ci/nightly.yaml"} {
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
