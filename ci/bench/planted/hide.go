package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// hidingCommits is the number of commits among which a bug is hidden, including its own.
const hidingCommits = 16

// hide creates a repository like [bug.plant], but with harmless commits around that of the bug. The name of the bug
// seeds their edits and its position. It returns the commit of the bug, and its position from 1.
func (b bug) hide(ctx context.Context, name, dir string) (guilty string, position int, err error) {
	if err := b.createRepository(ctx, dir); err != nil {
		return "", 0, err
	}
	editable, err := b.otherFiles(dir)
	if err != nil {
		return "", 0, err
	}
	seed := fnv.New64a()
	_, _ = seed.Write([]byte(name)) // A hash never fails.
	random := rand.New(rand.NewPCG(seed.Sum64(), 0))
	position = 1 + random.IntN(hidingCommits)
	for n := 1; n <= hidingCommits; n++ {
		subject := fmt.Sprint("Change ", n)
		if n == position {
			err = b.commit(ctx, dir, subject)
		} else {
			err = commitHarmless(ctx, dir, subject, editable, random)
		}
		if err != nil {
			return "", 0, err
		}
	}
	guilty, err = git(ctx, dir, "rev-parse", fmt.Sprint("HEAD~", hidingCommits-position))
	return guilty, position, err
}

// otherFiles returns the Go files of the system's Raft that the bug does not change, so that its edit always applies.
func (b bug) otherFiles(dir string) ([]string, error) {
	changed := b.File
	pattern := filepath.Join(dir, "*.go")
	if b.isReal() {
		patch, err := os.ReadFile(filepath.Join(dir, b.Patch))
		if err != nil {
			return nil, err
		}
		changed = string(patch)
		pattern = filepath.Join(dir, "raftnode", "raft", "*.go")
	}
	paths, err := filepath.Glob(pattern)
	return slices.DeleteFunc(paths, func(path string) bool {
		return strings.HasSuffix(path, "_test.go") || strings.Contains(changed, filepath.Base(path))
	}), err
}

// commitHarmless lets a random function yield the processor when it begins. That is correct in any Go program, but it
// can change the order of goroutines, as a real change does.
func commitHarmless(ctx context.Context, dir, subject string, paths []string, random *rand.Rand) error {
	type function struct {
		path string
		body int // the offset after its opening brace
	}
	var functions []function
	var packageName string
	files := token.NewFileSet()
	for _, path := range paths {
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		packageName = file.Name.Name
		for _, declaration := range file.Decls {
			if f, isFunction := declaration.(*ast.FuncDecl); isFunction && f.Body != nil {
				functions = append(functions, function{path, files.Position(f.Body.Lbrace).Offset + 1})
			}
		}
	}
	chosen := functions[random.IntN(len(functions))]
	text, err := os.ReadFile(chosen.path)
	if err != nil {
		return err
	}
	text = slices.Insert(text, chosen.body, []byte("\n\tyieldProcessor()\n")...)
	if err := os.WriteFile(chosen.path, text, 0o644); err != nil {
		return err
	}
	helper := "package " + packageName + "\n\nimport \"runtime\"\n\nfunc yieldProcessor() { runtime.Gosched() }\n"
	if err := os.WriteFile(filepath.Join(filepath.Dir(chosen.path), "yield.go"), []byte(helper), 0o644); err != nil {
		return err
	}
	if _, err := git(ctx, dir, "add", "--all"); err != nil {
		return err
	}
	_, err = git(ctx, dir, "commit", "--message", subject)
	return err
}
