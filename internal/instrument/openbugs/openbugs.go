// Package openbugs recognizes the open bugs of other systems by their causes, because one bug has so many consequences
// that a list of them is never complete, and also fits new bugs.
//
// [Package.Hook] adds the condition of each cause to the source of a library. If it holds, the node logs a line, which
// a [Reader] turns into a [Sighting]. The hooks need only the standard library, so they work in real processes and in
// any simulated program.
//
// A cause that would do lasting damage is recognized just before it does. If the test has listed it in [Variable], the
// hook then blocks its goroutine and the test ends. To Raft that is only a delay, so no wrong answer and no wrong state
// needs an excuse. Any other cause delays the cluster or spoils one read. It is logged for as long as it lasts.
package openbugs

import (
	"embed"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

// Variable is the environment variable of a node with the causes that the test knows, separated by commas.
const Variable = "_CAPSIZE_CAUSES"

// Package is a package with open bugs.
type Package struct {
	Module, Dir string // Dir is relative to the module

	name     string         // in its package clause
	versions *regexp.Regexp // of the module, with which the hooks compile; nil: all
	source   string         // the file in _hooks with the conditions
	shared   []edit.Edit    // that all causes need
	causes   []cause
}

// cause has the edits that call the condition of one bug.
type cause struct {
	name  string
	edits []edit.Edit
}

// Packages returns all that have hooks.
func Packages() []Package { return []Package{hashicorp, etcdRaft, dragonboat, breaker} }

// Causes returns the names of all causes.
func Causes() []string {
	names := []string{lostSnapshot}
	for _, p := range Packages() {
		for _, c := range p.causes {
			names = append(names, c.name)
		}
	}
	return names
}

// ImportPath returns the path by which programs import the package.
func (p Package) ImportPath() string { return path.Join(p.Module, p.Dir) }

//go:embed _hooks/*.go
var sources embed.FS

// Hook returns the files that give the package in a directory its hooks, and writes nothing. The notes name the bugs
// whose hooks do not fit. Their findings then count as new.
func (p Package) Hook(dir, version string) (files edit.Files, notes []string) {
	if p.versions != nil && !p.versions.MatchString(version) {
		return nil, []string{Unrecognized(p.ImportPath(), fmt.Errorf("it does not support %s", version))}
	}
	files = make(edit.Files)
	for _, name := range []string{"report.go", p.source} {
		text, _ := sources.ReadFile("_hooks/" + name) // it is embedded
		renamed := strings.Replace(string(text), "package hooks", "package "+p.name, 1)
		files[filepath.Join(dir, "capsize."+name)] = []byte(renamed)
	}
	files, err := edit.Apply(files, dir, p.shared)
	if err != nil {
		return nil, []string{Unrecognized(p.ImportPath(), err)}
	}
	for _, c := range p.causes {
		more, err := edit.Apply(files, dir, c.edits)
		if err != nil {
			notes = append(notes, Unrecognized(c.name, err))
			continue
		}
		files = more
	}
	return files, notes
}

// Unrecognized returns the note about a cause or a library without hooks.
func Unrecognized(what string, why error) string {
	return fmt.Sprintf("Capsize's detection of open bugs does not cover %s, because %v", what, why)
}
