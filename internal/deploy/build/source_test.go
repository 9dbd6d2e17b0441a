package build

import (
	"bytes"
	"errors"
	"flag"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/capsize-raft/capsize/internal/base/self"
)

var update = flag.Bool("update", false, "write modules.txtar")

func TestTheCopyOfTheNestedModulesIsCurrent(t *testing.T) {
	want := make(map[string][]byte)
	modules, _ := fs.Glob(os.DirFS(checkout), "systems/*/*/go.mod")
	for _, module := range modules {
		entries, err := os.ReadDir(filepath.Join(checkout, path.Dir(module)))
		if err != nil {
			t.Fatal(err)
		}
		for _, entry := range entries {
			name := path.Join(path.Dir(module), entry.Name())
			if entry.IsDir() && entry.Name() != "testdata" {
				t.Errorf("%s would not be copied: keep a nested module in one directory", name)
			}
			if !isProductCode(name) && entry.Name() != "go.mod" && entry.Name() != "go.sum" {
				continue
			}
			if want[name], err = os.ReadFile(filepath.Join(checkout, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if want["systems/etcdraft/node/main.go"] == nil {
		t.Fatalf("only %d files in the nested modules", len(want))
	}
	archive := nestedModules
	if *update {
		archive = "A copy of the modules below systems/. Do not edit it, but run: go test ./internal/deploy/build -update\n"
		for _, name := range slices.Sorted(maps.Keys(want)) {
			archive += "-- " + name + " --\n" + string(want[name])
		}
		if err := os.WriteFile("modules.txtar", []byte(archive), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if !maps.EqualFunc(splitArchive(archive), want, bytes.Equal) {
		t.Error("modules.txtar differs from the modules below systems/: run go test ./internal/deploy/build -update")
	}
}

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

const checkout = "../../.."

// builtFromSource are the packages that an installed checker builds from the source that it carries.
var builtFromSource = []string{"./cmd/...", "./simulation/...", "./internal/virtual/..."}

func isProductCode(name string) bool {
	return strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "/testdata/")
}

// neededFiles returns the files of the checkout from which those packages are built, on any platform.
func neededFiles(t *testing.T) map[string]bool {
	const format = `{{if and .Module .Module.Main}}{{$dir := .ImportPath}}
		{{range .GoFiles}} {{$dir}}/{{.}} {{end}}{{range .IgnoredGoFiles}} {{$dir}}/{{.}} {{end}}
		{{range .SFiles}} {{$dir}}/{{.}} {{end}}
		{{if ne $dir .Module.Path}}{{range .EmbedFiles}} {{$dir}}/{{.}} {{end}}{{end}}{{end}}`
	list := exec.Command("go", append([]string{"list", "-deps", "-f", format}, builtFromSource...)...)
	list.Dir = checkout
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	needed := make(map[string]bool)
	for name := range strings.FieldsSeq(string(out)) {
		if !strings.HasSuffix(name, "_test.go") {
			needed[strings.TrimPrefix(name, self.Module+"/")] = true
		}
	}
	return needed
}

func TestTheCheckerCarriesWhatItNeedsAndNothingElse(t *testing.T) {
	carried, err := embeddedSource()
	if err != nil {
		t.Fatal(err)
	}
	needed := neededFiles(t)
	for name := range needed {
		if _, has := carried[name]; has {
			continue
		}
		patterns := name
		if dir := path.Dir(name); isProductCode(name) {
			patterns = dir + "/*[^_]????.go " + dir + "/*[^e]??.go " + dir + "/*[^s]?.go (or the name of the file)"
		}
		t.Errorf("%s is not embedded: add this line to source.go in the root directory: //go:embed %s", name, patterns)
	}
	isRead := regexp.MustCompile(`^(LICENSE|action\.yml|ci/nightly\.yaml|ci/mutants/.*|ci/regress/.*|(.*/)?go\.(mod|sum))$`)
	for name := range carried {
		if !needed[name] && !isProductCode(name) && !isRead.MatchString(name) {
			t.Errorf("%s is embedded, but not needed: narrow its pattern in source.go in the root directory", name)
		}
	}
}

func TestNoPatternEmbedsAWholeDirectory(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(checkout, "source.go"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		patterns, is := strings.CutPrefix(line, "//go:embed ")
		if !is {
			continue
		}
		for pattern := range strings.FieldsSeq(patterns) {
			if extension := path.Ext(pattern); pattern != "LICENSE" && (extension == "" || strings.Contains(extension, "*")) {
				t.Errorf("%s would also embed stray files: name the files or their extension", pattern)
			}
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
	list := exec.Command("go", append([]string{"list", "-deps", "-f", "{{/* only errors */}}"}, builtFromSource...)...)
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
