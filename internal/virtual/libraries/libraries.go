// Package libraries observes the Raft libraries that a simulated program links, so that Raft's invariants are checked
// without a trace.
//
// [Hook] edits the copy of each known library, which then reports to package observed. [Traces] turns those records
// into the traces that the nodes would have written. A hook only reads, and adds no line to the library's files.
package libraries

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/instrument/edit"
)

// library is a range of releases with the same hooks.
type library struct {
	importPath string
	versions   *regexp.Regexp
	edits      []edit.Edit
	extras     []extra
	source     string // of the file that is added
}

// extra has edits that only one invariant needs, so that the other hooks remain if a working copy lacks their places.
type extra struct {
	serves invariants.Invariant
	edits  []edit.Edit
}

// Unobserved returns the note about a library without hooks, which names the checks that are lost.
func Unobserved(library string, cause error) string {
	lost := slices.DeleteFunc(invariants.All(), func(i invariants.Invariant) bool {
		return i == invariants.TermMonotone || slices.Contains(invariants.Unobservable(), i) // statuses show the terms
	})
	names := lists.Map(lost, func(i invariants.Invariant) string { return fmt.Sprintf("%s (%s)", i.Name(), i) })
	return fmt.Sprintf("Raft's invariants are not observed in %s, because %v. So these checks are lost: %s", library,
		cause, lists.And(names))
}

// family is a library with its earlier import paths and its forks.
type family struct {
	importPath string // of the original
	releases   string // those of the original that have hooks
	mark       string // a declaration in the file raft.go, by which a copy is recognized under any path
}

// The leader of etcd's releases before v3.6 counts entries that are not durable yet, so those have no hooks.
var families = []family{
	{etcdRaft, "v3.6 and v3.7", "func (r *raft) bcastAppend("},
	{hashicorpRaft, "v1.4 to v1.8", "func (r *Raft) dispatchLogs("},
}

// foundCopy is a package that belongs to a family.
type foundCopy struct {
	importPath string
	of         family
}

// copiesBelow returns the packages below a directory that belong to a family.
func copiesBelow(dir string) (copies []foundCopy, err error) {
	packages := os.DirFS(dir)
	err = fs.WalkDir(packages, ".", func(name string, _ fs.DirEntry, err error) error {
		importPath, isMainFile := strings.CutSuffix(name, "/raft.go")
		if err != nil || !isMainFile {
			return err
		}
		text, _ := fs.ReadFile(packages, name) // a directory can have this name
		for _, f := range families {
			if importPath == f.importPath || strings.Contains(string(text), f.mark) {
				copies = append(copies, foundCopy{importPath, f})
			}
		}
		return nil
	})
	return copies, err
}

var known = []library{etcdRaft36, etcdRaft37, hashicorp}

const hookFile = "capsize.hooks.go"

// Hook adds the hooks to the libraries among the copied packages below a directory. versionOf returns the version of
// the module of a package, and whether the program links it. The notes name the libraries that stay unobserved. undo
// removes the hooks again, and is nil if there are none.
func Hook(dir string, versionOf func(importPath string) (string, bool)) (notes []string, undo func() error, err error) {
	copies, err := copiesBelow(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("look for Raft libraries: %w", err)
	}
	files := make(edit.Files)
	for _, l := range copies {
		version, linked := versionOf(l.importPath)
		if !linked {
			continue
		}
		edited, misfits := l.editedFiles(dir, version)
		notes = append(notes, misfits...)
		maps.Copy(files, edited)
	}
	notes = append(notes, hookMachines(files, dir, versionOf)...)
	undo, err = files.Write()
	return notes, undo, err
}

// editedFiles returns the files of a library with its hooks, by their paths, and a note for the hooks that do not fit.
func (c foundCopy) editedFiles(dir, version string) (texts edit.Files, notes []string) {
	at := slices.IndexFunc(known, func(l library) bool {
		return l.importPath == c.importPath && l.versions.MatchString(version)
	})
	if at < 0 {
		cause := fmt.Errorf("it is %s, and Capsize knows only the releases %s of %s",
			cmp.Or(version, "a part of the program"), c.of.releases, c.of.importPath)
		return nil, []string{Unobserved(c.importPath, cause)}
	}
	l := known[at]
	dir = filepath.Join(dir, c.importPath)
	texts, err := edit.Apply(edit.Files{filepath.Join(dir, hookFile): []byte(l.source)}, dir, l.edits)
	if err != nil {
		return nil, []string{Unobserved(c.importPath, err)}
	}
	for _, x := range l.extras {
		more, err := edit.Apply(texts, dir, x.edits)
		if err != nil {
			notes = append(notes, fmt.Sprintf("The check of %s (%s) is lost in %s, at least in part, because %v",
				x.serves.Name(), x.serves, c.importPath, err))
			continue
		}
		texts = more
	}
	return withMessages(texts, dir, l), notes
}
