// Package libraries observes the Raft libraries that a simulated program links, so that Raft's invariants are checked
// without a trace.
//
// [Hook] edits the copy of each known library, which then reports to package observed. [Traces] turns those records
// into the traces that the nodes would have written. A hook only reads, and adds no line to the library's files.
package libraries

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// library is a range of releases with the same hooks.
type library struct {
	importPath string
	versions   *regexp.Regexp
	edits      []edit
	source     string // of the file that is added
}

// edit replaces each occurrence of a text in a file.
type edit struct{ file, old, new string }

func before(file, anchor, code string) edit { return edit{file, anchor, code + "; " + anchor} }
func after(file, anchor, code string) edit  { return edit{file, anchor, anchor + " " + code} }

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
		edited, fits := editedFiles(dir, l.importPath, version)
		if !fits {
			notes = append(notes, fmt.Sprintf("Raft's invariants are not observed in %s, because Capsize knows only the "+
				"unchanged releases %s of %s", strings.TrimSpace(l.importPath+" "+version), l.of.releases, l.of.importPath))
		}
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

// editedFiles returns the files of a library with its hooks, by their paths, and whether it has hooks for this source.
func editedFiles(dir, importPath, version string) (map[string][]byte, bool) {
	for _, l := range known {
		if l.importPath == importPath && l.versions.MatchString(version) {
			return l.edited(filepath.Join(dir, importPath))
		}
	}
	return nil, false
}

func (l library) edited(dir string) (map[string][]byte, bool) {
	texts := map[string][]byte{filepath.Join(dir, hookFile): []byte(l.source)}
	for _, e := range l.edits {
		path := filepath.Join(dir, e.file)
		text, read := texts[path]
		if !read {
			text, _ = os.ReadFile(path) // a missing file lacks the text, too
		}
		if !strings.Contains(string(text), e.old) {
			return nil, false
		}
		texts[path] = []byte(strings.ReplaceAll(string(text), e.old, e.new))
	}
	return texts, true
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
