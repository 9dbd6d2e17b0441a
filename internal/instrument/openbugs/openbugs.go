// Package openbugs recognizes the known, unfixed bugs of other systems, so that a search can go past them and still
// report new ones. It recognizes a bug by its cause. A list of symptoms would never be complete, and would also match
// new bugs.
//
// [Package.Hook] adds a check for each cause to the source of a library. When the check fires, the node logs a line,
// which a [Reader] turns into a [Sighting]. The hooks need only the standard library, so they work in real processes
// and in any simulated program.
//
// A cause that would do lasting damage is recognized just before the damage happens. If the test has listed it in
// [Variable], the hook blocks its goroutine and the test ends. To Raft that is only a delay, so no wrong answer or
// wrong state has to be excused. The other causes only delay the cluster or affect one read, and are logged for as long
// as they last.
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

// Variable names the environment variable that tells a node which causes the test treats as known. Its value is a list
// separated by commas.
const Variable = "_CAPSIZE_CAUSES"

// Package describes a third-party Go package with open bugs, and the hooks that detect them.
type Package struct {
	// Module is the path of the module, and Dir is the directory of the package within it.
	Module, Dir string

	// name is the name in the package clause.
	name string
	// versions matches the versions of the module with which the hooks compile. If it is nil, any version is accepted.
	versions *regexp.Regexp
	// source names the file in _hooks that contains the checks.
	source string
	// shared holds the edits that are applied before the edits of any cause.
	shared []edit.Edit
	causes []cause
}

// cause holds the edits that insert the check for one bug.
type cause struct {
	name  string
	edits []edit.Edit
}

// Packages returns all packages for which hooks exist.
func Packages() []Package { return []Package{hashicorp, etcdRaft, dragonboat, breaker, bbolt} }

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

// Hook returns the changed and added files that give the package in dir its hooks. It writes nothing to disk. The notes
// name the bugs whose hooks do not fit this version of the source, and which will therefore be reported as new.
func (p Package) Hook(dir, version string) (files edit.Files, notes []string) {
	if p.versions != nil && !p.versions.MatchString(version) {
		return nil, []string{Unrecognized(p.ImportPath(), fmt.Errorf("it does not support %s", version))}
	}
	files = make(edit.Files)
	for _, name := range []string{"report.go", p.source} {
		text, _ := sources.ReadFile("_hooks/" + name) // The file is embedded, so reading it cannot fail.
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

// Unrecognized returns the note that tells the user why a cause or a library has no hooks.
func Unrecognized(what string, why error) string {
	return fmt.Sprintf("Capsize's detection of open bugs does not cover %s, because %v", what, why)
}
