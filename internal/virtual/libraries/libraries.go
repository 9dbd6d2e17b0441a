// Package libraries observes the Raft libraries that a simulated program links, so that Raft's invariants are checked
// without a trace.
//
// [Hook] edits the copy of each known library, which then reports to package observed. [Traces] turns those records
// into the traces that the nodes would have written. A hook only reads, and adds no line to the library's files.
package libraries

import (
	"cmp"
	"errors"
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
)

// library is a range of releases with the same hooks.
type library struct {
	importPath string
	versions   *regexp.Regexp
	edits      []edit
	extras     []extra
	source     string // of the file that is added
}

// extra has edits that only one invariant needs, so that the other hooks remain if a working copy lacks their places.
type extra struct {
	serves invariants.Invariant
	edits  []edit
}

// edit replaces each occurrence of a text in a file.
type edit struct {
	file, old, new string
	// methods must each have the text, because a hook that sees only some events of a kind would cause false alarms.
	methods []string
}

func replace(file, old, code string) edit   { return edit{file: file, old: old, new: code} }
func before(file, anchor, code string) edit { return replace(file, anchor, code+"; "+anchor) }
func after(file, anchor, code string) edit  { return replace(file, anchor, anchor+" "+code) }

// requires changes nothing. Its text has the variables that the code of another edit uses.
func requires(file, text string) edit { return replace(file, text, text) }

func (e edit) in(methods ...string) edit {
	e.methods = methods
	return e
}

// check returns an error unless the source of a file has the places for the edit.
func (e edit) check(source string) error {
	if !strings.Contains(source, e.old) {
		return fmt.Errorf("its file %s lacks the text %q, at which Capsize adds a hook", e.file, e.old)
	}
	for _, method := range e.methods {
		_, rest, _ := strings.Cut(source, ") "+method+"(")
		body, _, _ := strings.Cut(rest, "\n}")
		if !strings.Contains(body, e.old) {
			return fmt.Errorf("its method %s in %s lacks the text %q, at which Capsize adds a hook", method, e.file, e.old)
		}
	}
	return nil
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
	originals := make(map[string][]byte) // by path; nil for an added file
	for _, l := range copies {
		version, linked := versionOf(l.importPath)
		if !linked {
			continue
		}
		edited, misfits := l.editedFiles(dir, version)
		notes = append(notes, misfits...)
		for path, text := range edited {
			originals[path], _ = os.ReadFile(path) // only the added file is missing
			if err := os.WriteFile(path, text, 0o644); err != nil {
				return nil, nil, fmt.Errorf("add the hooks to %s: %w", l.importPath, err)
			}
		}
	}
	if len(originals) == 0 {
		return notes, nil, nil
	}
	return notes, func() error { return restore(originals) }, nil
}

// editedFiles returns the files of a library with its hooks, by their paths, and a note for the hooks that do not fit.
func (c foundCopy) editedFiles(dir, version string) (texts map[string][]byte, notes []string) {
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
	texts, err := withEdits(map[string][]byte{filepath.Join(dir, hookFile): []byte(l.source)}, dir, l.edits)
	if err != nil {
		return nil, []string{Unobserved(c.importPath, err)}
	}
	for _, x := range l.extras {
		more, err := withEdits(texts, dir, x.edits)
		if err != nil {
			notes = append(notes, fmt.Sprintf("The check of %s (%s) is lost in %s, at least in part, because %v",
				x.serves.Name(), x.serves, c.importPath, err))
			continue
		}
		texts = more
	}
	return texts, notes
}

// withEdits returns a copy of some texts with edits. It reads the files that the texts lack from a directory.
func withEdits(texts map[string][]byte, dir string, edits []edit) (map[string][]byte, error) {
	texts = maps.Clone(texts)
	for _, e := range edits {
		path := filepath.Join(dir, e.file)
		text, read := texts[path]
		if !read {
			text, _ = os.ReadFile(path) // a missing file lacks the text, too
		}
		if err := e.check(string(text)); err != nil {
			return nil, err
		}
		texts[path] = []byte(strings.ReplaceAll(string(text), e.old, e.new))
	}
	return texts, nil
}

func restore(originals map[string][]byte) error {
	var problems []error
	for path, text := range originals {
		if text == nil {
			problems = append(problems, os.Remove(path))
		} else {
			problems = append(problems, os.WriteFile(path, text, 0o644))
		}
	}
	return errors.Join(problems...)
}
