// Package changes finds the changed lines of a Go program that no test has run. [Read] compares the source from which
// the program was built with a commit, and [Set.Report] looks up the marks of those lines after the tests.
//
// A mark is a flag that the instrumented program sets when a piece of its code runs. A line counts as run only if the
// marks of all its code are set. A line without marks is listed as not measured.
package changes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/instrument/statements"
	"github.com/capsize-raft/capsize/internal/results"
)

// Set has the changed files of a program. A nil set stands for a program without source on this machine.
type Set struct {
	// root is the main checkout, to which the names of all files are relative.
	root string
	// start has the commit with which the main checkout is compared.
	start workcopy.Start
	// files has the changed files of all checkouts, beginning with those of the main one.
	files []*file
	// problems say why changes may be missing.
	problems []string

	// compiled has the files of the program by their paths, and modules has the directories of their modules.
	compiled map[string]statements.Source
	modules  map[string]bool
}

// Read compares the files of a program with the commit base, or with the merge base if base is empty. The order of
// sources matters: the checkout that holds the last one is the main checkout, and base applies only there.
//
// Only a base that cannot be used is an error, because other problems must not prevent a search. They become part of
// its result. Without sources and without a base, the set is nil.
func Read(ctx context.Context, sources []statements.Source, base string) (*Set, error) {
	if len(sources) == 0 {
		if base != "" {
			return nil, errors.New("a release has no changed lines: name a working copy with --system-version")
		}
		return nil, nil
	}
	s := &Set{compiled: make(map[string]statements.Source), modules: make(map[string]bool)}
	var module string
	for _, source := range sources {
		dir := workcopy.Locate("", filepath.Dir(source.Path))
		s.compiled[filepath.Join(dir, filepath.Base(source.Path))] = source
		module = moduleOf(dir)
		s.modules[module] = true
	}
	// module is now the module of the last file, which is in the main checkout.
	var err error
	s.root = workcopy.CheckoutOf(ctx, module)
	s.start, err = s.addCheckout(ctx, s.root, base)
	if err != nil {
		if base != "" {
			return nil, unknownIn(module, err)
		}
		return &Set{problems: []string{unknownIn(module, err).Error()}}, nil
	}
	s.addOtherCheckouts(ctx)
	return s, nil
}

// Report replaces the marks in the coverage of a search by what they say about the changed lines. A nil set leaves
// them, because a worker has no source, and passes them on to the checker that has started it.
func (s *Set) Report(coverage *results.Coverage) {
	if s == nil {
		return
	}
	coverage.Changed = &results.ChangedCode{Base: s.start.Commit, BaseChoice: s.start.Choice, Problems: s.problems}
	for _, f := range s.files {
		f.addTo(coverage.Changed, coverage.Marks)
	}
	coverage.Marks = nil
}

// addOtherCheckouts adds the changed files of the modules outside the main checkout, each compared with its own merge
// base. A checkout that cannot be read is recorded in s.problems.
func (s *Set) addOtherCheckouts(ctx context.Context) {
	isRead := map[string]bool{s.root: true}
	for _, module := range slices.Sorted(maps.Keys(s.modules)) {
		checkout := workcopy.CheckoutOf(ctx, module)
		if isRead[checkout] {
			continue
		}
		isRead[checkout] = true
		// The result names only the commit of the main checkout.
		if _, err := s.addCheckout(ctx, checkout, ""); err != nil {
			s.problems = append(s.problems, unknownIn(module, err).Error())
		}
	}
}

// addCheckout adds the changed files of a checkout, and returns the commit that they were compared with.
func (s *Set) addCheckout(ctx context.Context, checkout, base string) (start workcopy.Start, err error) {
	if checkout == "" {
		return start, errors.New("it is not in a Git repository")
	}
	start, err = workcopy.StartOf(ctx, checkout, base)
	if err != nil {
		return start, err
	}
	if start.Doubt != "" {
		s.problems = append(s.problems, "only uncommitted changes count, because "+start.Doubt+
			": fetch more history, or pass --base")
	}
	return start, s.addChangedFiles(ctx, checkout, start.Commit)
}

// addChangedFiles adds the files of a checkout whose code differs from that in a commit.
func (s *Set) addChangedFiles(ctx context.Context, checkout, commit string) error {
	oldTexts, err := workcopy.GoFilesBefore(ctx, checkout, commit)
	if err != nil {
		return err
	}
	var changed []*file
	var before, after []string
	for _, path := range slices.Sorted(maps.Keys(oldTexts)) {
		f := s.fileAt(path)
		if f == nil || f.Text == oldTexts[path] {
			continue
		}
		changed = append(changed, f)
		before = append(before, joinLines(codeLines(oldTexts[path])))
		after = append(after, joinLines(codeLines(f.Text)))
	}
	hunks, err := workcopy.Diff(ctx, before, after)
	if err != nil {
		return err
	}
	for i, f := range changed {
		f.hunks = hunks[i]
		// A file that is deleted, or has no code left, has no line under which a change could be listed.
		if len(f.hunks) > 0 && after[i] != "" {
			s.files = append(s.files, f)
		}
	}
	return nil
}

// fileAt returns a file as it was compiled, or else as it is now. It returns nil for a file that nobody expects to run,
// such as a test or a file of another module. A deleted file has an empty text.
func (s *Set) fileAt(path string) *file {
	// Rel cannot fail, because both paths are absolute.
	name, _ := filepath.Rel(s.root, path)
	f := &file{name: filepath.ToSlash(name)}
	f.Source, f.isCompiled = s.compiled[path]
	if f.isCompiled {
		return f
	}
	module := moduleOf(filepath.Dir(path))
	parts := strings.Split(strings.TrimPrefix(path, module), string(filepath.Separator))
	if slices.ContainsFunc(parts, isIgnoredByBuild) {
		return nil
	}
	info, err := os.Lstat(path)
	if err != nil {
		// The file was deleted, and may have another name now.
		return f
	}
	if !s.modules[module] || !info.Mode().IsRegular() {
		return nil
	}
	// An unreadable file counts as empty, because the program does not depend on it.
	text, _ := os.ReadFile(path)
	f.Text = string(text)
	return f
}

// isIgnoredByBuild reports whether the go command leaves a file or a directory out of a program.
func isIgnoredByBuild(name string) bool {
	isHidden := strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
	isForTests := name == "testdata" || strings.HasSuffix(name, "_test.go")
	return isHidden || isForTests || name == "vendor"
}

// unknownIn returns the error for a module whose changes cannot be read.
func unknownIn(dir string, cause error) error {
	return fmt.Errorf("the changed lines of %s are unknown: %w", dir, cause)
}

// moduleOf returns the nearest directory with a go.mod, or dir itself if there is none.
func moduleOf(dir string) string {
	for root := dir; root != filepath.Dir(root); root = filepath.Dir(root) {
		if files.Exists(filepath.Join(root, "go.mod")) {
			return root
		}
	}
	return dir
}
