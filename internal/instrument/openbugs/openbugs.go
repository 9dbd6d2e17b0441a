// Package openbugs recognizes the known, unfixed bugs of other systems, so that a search can go past them and still
// report new ones. It recognizes a bug by its cause. A list of symptoms would never be complete, and would also match
// new bugs.
//
// [Package.Library] has a check for each cause, for the source of a library. When the check fires, the node logs a
// line, which package loglines reads. The hooks need only the standard library, so they work in real
// processes and in any simulated program.
//
// A cause that would do lasting damage is recognized just before the damage happens. If the test has listed it in
// [loglines.HookVariable], the hook blocks its goroutine and the test ends. To Raft that is only a delay, so no wrong
// answer or wrong state has to be excused. The other causes only delay the cluster or affect one read, and are logged
// for as long as they last. If no hook can recognize a cause, its hook avoids the bug in a test that has listed it.
//
// To add a cause, write its condition in the directory _hooks and its edits in packages.go. It also needs an entry in
// internal/findings/known/shipped, a row in ci/regress/README.md, and a similar new bug in ci/lookalikes/edits.yaml,
// which must not be mistaken for it.
package openbugs

import (
	"embed"
	"fmt"
	"path"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/internal/instrument/edit"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// Package describes a third-party Go package with open bugs, and the hooks that detect them.
type Package struct {
	// Module is the path of the module, and Dir is the directory of the package within it.
	Module, Dir string

	// versions matches the versions of the module with which the hooks compile. If it is nil, any version is accepted.
	versions *regexp.Regexp
	// source names the file in _hooks that contains the checks.
	source string
	// shared holds the edits that every cause needs.
	shared []edit.Edit
	causes []cause
}

// cause holds the edits that insert the check for one bug.
type cause struct {
	name  string
	harm  Harm
	edits []edit.Edit
}

// Harm is a set of the kinds of violation that a bug can cause.
type Harm uint8

// These are the kinds of violation.
const (
	// Outage is anything that does not happen in time.
	Outage Harm = 1 << iota
	// Crash is an exit or a panic of a node.
	Crash
	// WrongAnswer is an anomaly between the operations of clients.
	WrongAnswer
	// WrongState is a wrong log, snapshot, configuration or state of a node.
	WrongState
	// WrongElection is a lost or second vote, a falling term, or a leader that is not the one elected for its term.
	WrongElection

	// damage is what a bug can cause that loses or replaces entries, but that leaves terms and votes alone.
	damage   = Outage | Crash | WrongAnswer | WrongState
	anything = damage | WrongElection
)

// HarmOf returns what the bug with a cause can do if its hook does not stop it.
func HarmOf(name string) (harm Harm) {
	for _, p := range Packages() {
		for _, c := range p.causes {
			if c.name == name {
				harm |= c.harm
			}
		}
	}
	return harm
}

// Packages returns all packages for which hooks exist.
func Packages() []Package {
	const server = "go.etcd.io/etcd/server/v3"
	return []Package{
		hashicorp, etcdRaft, dragonboat, breaker, bbolt,
		etcdLog(server, "storage/wal"), etcdLog(server, "wal"), etcdLog("go.etcd.io/etcd", "wal"),
	}
}

// Causes returns the names of all causes.
func Causes() []string {
	names := []string{loglines.LostSnapshot}
	for _, p := range Packages() {
		for _, c := range p.causes {
			names = append(names, c.name)
		}
	}
	return slices.Compact(names)
}

// ImportPath returns the path by which programs import the package.
func (p Package) ImportPath() string { return path.Join(p.Module, p.Dir) }

//go:embed _hooks/*.go
var sources embed.FS

// Library returns the hooks for a version of the package, whose source is in dir. The check of a hook is the name of
// its cause. A version that the hooks do not support has none, and gives a loss instead.
func (p Package) Library(dir, version string) (l edit.Library, losses []edit.Loss) {
	if p.versions != nil && !p.versions.MatchString(version) {
		all := edit.Hook{Check: "the open bugs of " + p.ImportPath(), Note: noteFormat(p.ImportPath())}
		return l, []edit.Loss{all.Lose(fmt.Errorf("it does not support %s", version))}
	}
	l = edit.Library{Dir: dir, Sources: make(map[string]string)}
	for _, name := range []string{"report.go", p.source} {
		text, _ := sources.ReadFile("_hooks/" + name) // The file is embedded, so reading it cannot fail.
		l.Sources["capsize."+name] = string(text)
	}
	for _, c := range p.causes {
		// A hook that misses one of the ways to its bug would let that bug look like a new one.
		hook := edit.Hook{Check: c.name, Note: noteFormat(c.name), Edits: slices.Concat(p.shared, c.edits), IsExact: true}
		l.Hooks = append(l.Hooks, hook)
	}
	return l, nil
}

func noteFormat(what string) string {
	return "Capsize's detection of open bugs does not cover " + what + ", because %v"
}
