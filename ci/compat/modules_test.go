package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

var raftLibrary = regexp.MustCompile(`(?im)^\s*(?:require )?(\S*(?:raft|dragonboat|go\.etcd\.io/etcd|nats-server)\S*) v\d`)

// raftLibraries returns the modules in a go.mod or go.sum that contain an implementation of Raft.
func raftLibraries(t *testing.T, file string) (modules []string) {
	for _, match := range raftLibrary.FindAllStringSubmatch(read(t, filepath.Join(root, file)), -1) {
		if match[1] != module {
			modules = append(modules, match[1])
		}
	}
	return modules
}

// Go selects the highest version that any go.mod requires, whatever is imported. A Raft library in ours would replace
// the one that a user wants to test.
func TestTheMainModuleNamesNoRaftLibrary(t *testing.T) {
	for _, file := range []string{"go.mod", "go.sum"} {
		if found := raftLibraries(t, file); len(found) > 0 {
			t.Errorf("%s names %q: move the code that needs it to a nested module, such as ci/etcdraft", file, found)
		}
	}
	for file, want := range map[string]string{
		"ci/etcdraft/go.mod":             "go.etcd.io/raft/v3",
		"systems/hashicorp/node/go.mod":  "github.com/hashicorp/raft",
		"systems/dragonboat/node/go.sum": "github.com/lni/dragonboat",
	} {
		if !slices.ContainsFunc(raftLibraries(t, file), func(m string) bool { return strings.HasPrefix(m, want) }) {
			t.Errorf("%s was not found in %s", want, file)
		}
	}
}

func TestAModuleThatImportsCapsizeKeepsItsRaftLibrary(t *testing.T) {
	testenv.Slow(t)
	const library = "go.etcd.io/raft/v3"
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.sum"), read(t, filepath.Join(root, "go.sum")))
	write(t, filepath.Join(dir, "go.mod"), "module example.org/store\n\ngo 1.26.0\n\nrequire "+library+" v3.6.0\n")
	write(t, filepath.Join(dir, "store.go"), `package store

import (
	_ "`+module+`/capsizetest"
	_ "`+module+`/checkers/linearizability"
	_ "`+module+`/simulation"
	_ "`+library+`"
)
`)
	selectedWith := func(nested string) string {
		name := module + nested
		run(t, dir, "go", "mod", "edit", "-require="+name+"@v0.0.0", "-replace="+name+"="+root+nested)
		run(t, dir, "go", "list", "-mod=mod", "-deps", ".")
		// Only "all" makes the go command read the requirements of every module.
		format := `-f={{if eq .Path "` + library + `"}}{{.Version}}{{end}}`
		return strings.TrimSpace(run(t, dir, "go", "list", "-mod=mod", "-m", format, "all"))
	}
	if version := selectedWith(""); version != "v3.6.0" {
		t.Errorf("importing Capsize changed %s from v3.6.0 to %s", library, version)
	}
	if version := selectedWith("/ci/etcdraft"); version == "v3.6.0" {
		t.Error("a module that requires a later version did not change it either, so this test shows nothing")
	}
}

// docs/go.md tells users that the advisories of the Docker daemon do not apply to Capsize.
func TestOnlyTheClientOfDockerIsLinked(t *testing.T) {
	allowed := regexp.MustCompile(`^(api|api/types(/.*)?|client|pkg/stdcopy)$`)
	linked := 0
	for path := range strings.FieldsSeq(run(t, root, "go", "list", "-deps", "./cmd/...")) {
		if pkg, ok := strings.CutPrefix(path, "github.com/docker/docker/"); ok {
			if linked++; !allowed.MatchString(pkg) {
				t.Errorf("%s is linked, and may be code of the daemon", path)
			}
		}
	}
	if linked == 0 {
		t.Error("no package of Docker is linked: remove the paragraph from docs/go.md")
	}
}
