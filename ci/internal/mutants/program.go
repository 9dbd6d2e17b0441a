package mutants

import (
	"bytes"
	"context"
	_ "embed" // for the system file
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

// nodeSource are the directories with the source of the node. A patch changes no other files.
var nodeSource = []string{"raftnode/", "internal/programs/raftnode/", "cmd/raftnode/"}

var patchedFile = regexp.MustCompile(`(?m)^--- (\S+).*\n\+\+\+ (\S+)`)

// patched applies the patch to copies of the files that it changes, and returns their content by path.
func (m *Mutant) patched(ctx context.Context, root string) (map[string][]byte, error) {
	work, err := scratch.New(os.TempDir(), "capsize-mutant-")
	if err != nil {
		return nil, fmt.Errorf("mutant %s: %w", m.Name, err)
	}
	defer func() { _ = work.Remove() }() // checker clean removes what remains
	files := make(map[string][]byte)
	for _, match := range patchedFile.FindAllSubmatch(m.Patch, -1) {
		_, name, _ := strings.Cut(string(match[2]), "/")
		in := func(dir string) bool { return strings.HasPrefix(name, dir) }
		if !filepath.IsLocal(name) || !slices.ContainsFunc(nodeSource, in) {
			return nil, fmt.Errorf("mutant %s: the patch changes %s: want only files of the node, in %s", m.Name, match[2],
				strings.Join(nodeSource, ", "))
		}
		files[name] = nil
		data, err := os.ReadFile(filepath.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // the patch adds it, or does not apply
		}
		copied := filepath.Join(work.Path, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(copied), 0o755))
		if err := errors.Join(err, os.WriteFile(copied, data, 0o644)); err != nil {
			return nil, fmt.Errorf("mutant %s: copy the source: %w", m.Name, err)
		}
	}
	apply := exec.CommandContext(ctx, "patch", "-p1", "--batch", "--fuzz=0", "--no-backup-if-mismatch")
	apply.Dir, apply.Stdin = work.Path, bytes.NewReader(m.Patch)
	if out, err := apply.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("mutant %s: the patch does not apply to the source: %w\n%s", m.Name, err, out)
	}
	for name := range files {
		if files[name], err = os.ReadFile(filepath.Join(work.Path, name)); err != nil {
			return nil, fmt.Errorf("mutant %s: read the patched file: %w", m.Name, err)
		}
	}
	return files, nil
}

// Build builds the node with the mutant's patch. It returns the path of the program, the only new file in dir.
func (m *Mutant) Build(ctx context.Context, dir string) (string, error) {
	work, err := scratch.New(os.TempDir(), "capsize-mutant-")
	if err != nil {
		return "", fmt.Errorf("mutant %s: %w", m.Name, err)
	}
	defer func() { _ = work.Remove() }() // checker clean removes what remains
	root := filepath.Join(work.Path, "source")
	if err := WriteSource(ctx, []Mutant{*m}, root); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	program := filepath.Join(dir, "raftnode")
	_, err = build.Command(ctx, root, "raftnode", program)
	return program, err
}

// BlackBox is the system file of a node whose program is in the same directory.
//
//go:embed raftnode.yaml
var BlackBox []byte

// WriteSource replaces a directory by a copy of Capsize's source whose node has the mutants. If there are several,
// [Selector] chooses one when the node starts. A checker in that directory builds its simulator from this source.
func WriteSource(ctx context.Context, corpus []Mutant, dir string) error {
	if err := errors.Join(os.RemoveAll(dir), build.WriteSource(dir)); err != nil {
		return fmt.Errorf("copy the source: %w", err)
	}
	files, err := combine(ctx, corpus, dir)
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			return fmt.Errorf("write the mutants: %w", err)
		}
	}
	return nil
}

// combine returns the files in which a node with the mutants differs from that in root, by their paths.
func combine(ctx context.Context, corpus []Mutant, root string) (map[string][]byte, error) {
	if len(corpus) == 1 {
		return corpus[0].patched(ctx, root)
	}
	all := newCombination()
	originals := make(map[string]*source)
	var problems []error
	for _, m := range corpus {
		files, err := m.patched(ctx, root)
		if err != nil {
			return nil, err
		}
		patched, err := parseAll(root, files, originals)
		if err != nil {
			return nil, fmt.Errorf("mutant %s: %w", m.Name, err)
		}
		if !all.add(m.Name, originals, patched) {
			problems = append(problems, fmt.Errorf("mutant %s cannot share a program with the others: it may only change "+
				"the bodies of functions, and add fields and declarations with names of its own", m.Name))
		}
	}
	return all.sources(), errors.Join(problems...)
}

// parseAll parses the patched files, and the original ones that originals lacks.
func parseAll(root string, files map[string][]byte, originals map[string]*source) (map[string]*source, error) {
	patched := make(map[string]*source)
	for name, text := range files {
		var err error
		if patched[name], err = parseSource(name, text); err != nil {
			return nil, err
		}
		if original, err := os.ReadFile(filepath.Join(root, name)); err == nil && originals[name] == nil {
			if originals[name], err = parseSource(name, original); err != nil {
				return nil, err
			}
		}
	}
	return patched, nil
}
