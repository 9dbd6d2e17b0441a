package compat

import (
	"fmt"
	"go/doc"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The programs are stored in the format of txtar, so that no tool takes them for the project's own code.
const (
	// releasedArchive has the programs that the last release contained or generated.
	releasedArchive = "testdata/released.txtar"
	// manualArchive has a program that was written from the docs of the last release.
	manualArchive = "testdata/manual.txtar"
)

// promisedPackages are those that the docs show or need.
var promisedPackages = strings.Fields(`capsizetest checkers checkers/consistency checkers/linearizability cli clusters
	harness histories nemesis nemesis/schedule raftnode/files raftnode/wal reports simulation simulation/lab systems
	workloads workloads/generators workloads/rolling`)

// copied maps the files that users copy to their directories in [releasedArchive]. A user's own module is called mine.
var copied = map[string]string{
	"docs/examples/go":                   "go",
	"docs/examples/simulation/etcdraft":  "simulation/etcdraft",
	"docs/examples/simulation/hashicorp": "simulation/hashicorp",
	"docs/examples/simulation/lab":       "mine/lab",
	"docs/examples/lines/node.py":        "mine/system",
	"systems/example/example.go":         "mine/system",
	"workloads/example/example.go":       "mine/workload",
}

var (
	fileMarker = regexp.MustCompile(`(?m)^-- (\S+) --\n`)
	goSnippet  = regexp.MustCompile("(?s)```go\n(.*?)```")
)

// extract writes the files of an archive to a directory. They are executable, because one is a script.
func extract(t *testing.T, archive, dir string) {
	text := read(t, archive)
	contents := fileMarker.Split(text, -1)[1:]
	for i, marker := range fileMarker.FindAllStringSubmatch(text, -1) {
		file := filepath.Join(dir, marker[1])
		write(t, file, contents[i])
		must(t, os.Chmod(file, 0o755))
	}
}

// storePrograms replaces [releasedArchive] with the programs of the present tree.
func storePrograms(t *testing.T) {
	files := generatedLab(t)
	for from, to := range copied {
		for name, text := range filesAt(t, filepath.Join(root, from)) {
			if name != "go.mod" && name != "go.sum" {
				files[path.Join(to, name)] = text
			}
		}
	}
	for _, pkg := range promisedPackages {
		maps.Copy(files, examplesOf(t, pkg))
	}
	var archive strings.Builder
	archive.WriteString("go test ./ci/compat -update has written this file. Do not edit it.\n")
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&archive, "-- %s --\n%s", name, files[name])
	}
	write(t, releasedArchive, archive.String())

	stored := oneLine(archive.String() + read(t, manualArchive))
	for _, snippet := range goSnippet.FindAllStringSubmatch(userDocs(t), -1) {
		if !strings.Contains(stored, oneLine(snippet[1])) {
			t.Errorf("no stored program has this snippet of the docs, so add it to %s:\n%s", manualArchive, snippet[1])
		}
	}
}

// filesAt returns a file, or those below a directory, by their relative names.
func filesAt(t *testing.T, start string) map[string]string {
	files := make(map[string]string)
	must(t, filepath.WalkDir(start, func(file string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name, isBelow := strings.CutPrefix(filepath.ToSlash(file), filepath.ToSlash(start)+"/")
		if !isBelow {
			name = entry.Name()
		}
		files[name] = read(t, file)
		return nil
	}))
	return files
}

// generatedLab returns a tree of the course with the test that checker lab adds to it.
func generatedLab(t *testing.T) map[string]string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(root, "ci/e2e/testdata/course/src"))))
	must(t, os.RemoveAll(filepath.Join(dir, "main"))) // It does not compile, on purpose.
	self, err := os.Executable()
	must(t, err)
	env := append(os.Environ(), programVariable+"=checker", "CAPSIZE_OVERLAY=0")
	output, _ := outputOf(t, root, env, self, "lab", filepath.Join(dir, "raft1"), "--", "-run=^$")
	files := make(map[string]string)
	for name, text := range filesAt(t, dir) {
		files["course/"+name] = text
	}
	if files["course/raft1/capsize_test.go"] == "" {
		t.Fatalf("checker lab has generated no test:\n%s", output)
	}
	return files
}

// examplesOf returns the files with the Example functions of a package. Another module cannot compile a file that imports
// an internal package, so such a file is replaced by the programs that pkg.go.dev shows for it.
func examplesOf(t *testing.T, pkg string) map[string]string {
	tests, err := filepath.Glob(filepath.Join(root, pkg, "*_test.go"))
	must(t, err)
	files := make(map[string]string)
	for _, test := range tests {
		text, positions := read(t, test), token.NewFileSet()
		file, err := parser.ParseFile(positions, test, text, parser.ParseComments)
		must(t, err)
		for _, example := range doc.Examples(file) {
			if !strings.Contains(text, "/internal/") {
				files[path.Join("mine/examples", pkg, filepath.Base(test))] = text
				continue
			}
			if example.Play == nil {
				t.Fatalf("Example%s in %s is not a complete program", example.Name, test)
			}
			var program strings.Builder
			must(t, format.Node(&program, positions, example.Play))
			files[path.Join("mine/examples", pkg, "example"+example.Name, "main.go")] = program.String()
		}
	}
	return files
}
