package mutants

import (
	"bytes"
	"context"
	_ "embed" // for the system file
	"encoding/json"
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
func (m *Mutant) Build(ctx context.Context, root, dir string) (string, error) {
	files, err := m.patched(ctx, root)
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "raftnode")
	return program, buildWith(ctx, root, files, program)
}

// buildWith builds programs of Capsize, each named after its directory in cmd, with some files of the source replaced.
// The source itself is not changed, so unchanged packages come from Go's cache.
func buildWith(ctx context.Context, root string, files map[string][]byte, programs ...string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return fmt.Errorf("build the mutants: %w", err)
	}
	work, err := scratch.New(os.TempDir(), "capsize-mutant-")
	if err != nil {
		return fmt.Errorf("build the mutants: %w", err)
	}
	defer func() { _ = work.Remove() }() // checker clean removes what remains
	var overlay struct{ Replace map[string]string }
	overlay.Replace = make(map[string]string)
	for name, text := range files {
		replacement := filepath.Join(work.Path, fmt.Sprintf("%d.go", len(overlay.Replace)))
		if err := os.WriteFile(replacement, text, 0o644); err != nil {
			return fmt.Errorf("build the mutants: %w", err)
		}
		overlay.Replace[filepath.Join(root, name)] = replacement
	}
	data, err := json.Marshal(overlay)
	list := filepath.Join(work.Path, "overlay.json")
	if err := errors.Join(err, os.WriteFile(list, data, 0o644)); err != nil {
		return fmt.Errorf("build the mutants: %w", err)
	}
	for _, program := range programs {
		if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
			return fmt.Errorf("build the mutants: %w", err)
		}
		if _, err := build.Command(ctx, root, filepath.Base(program), program, "-overlay="+list); err != nil {
			return err
		}
	}
	return nil
}

// builds are programs that contain several mutants.
type builds struct {
	of       map[string]string // directory of the programs, by mutant
	rejected map[string]error  // mutants that do not build, with the reason
}

// checker returns the program of the checker whose simulated nodes have the mutant.
func (p *builds) checker(mutant string) string { return filepath.Join(p.of[mutant], "checker") }

// node returns the program of a node with the mutant.
func (p *builds) node(mutant string) string { return filepath.Join(p.of[mutant], "raftnode") }

// blackBox is the system file of a node whose program is in the same directory.
//
//go:embed raftnode.yaml
var blackBox []byte

// systemFile returns the system file of a node with the mutant.
func (p *builds) systemFile(mutant string) string {
	return filepath.Join(p.of[mutant], "raftnode.yaml")
}

// environment returns the variable that selects the mutant.
func environment(mutant string) string { return selector + "=" + mutant }

// tree is a source tree to build, with one mutant or several.
type tree struct {
	mutants []string
	files   map[string][]byte
}

// buildAll builds the checker, and for real runs the node, with as many mutants in one program as possible. Each needs
// [environment]. The programs are below dir.
func buildAll(ctx context.Context, corpus []Mutant, root, dir string, nodes bool) (*builds, error) {
	p := &builds{of: make(map[string]string), rejected: make(map[string]error)}
	patches := make(map[string]map[string][]byte)
	for i := range corpus {
		files, err := corpus[i].patched(ctx, root)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			p.rejected[corpus[i].Name] = err
			continue
		}
		patches[corpus[i].Name] = files
	}
	names := sortedKeys(patches)
	for waiting := distribute(root, patches, names, p); len(waiting) > 0; waiting = waiting[1:] {
		one := waiting[0]
		programs := []string{filepath.Join(dir, one.mutants[0], "checker")}
		if nodes {
			programs = append(programs, filepath.Join(dir, one.mutants[0], "raftnode"))
		}
		err := buildWith(ctx, root, one.files, programs...)
		if err == nil && nodes {
			err = os.WriteFile(filepath.Join(dir, one.mutants[0], "raftnode.yaml"), blackBox, 0o644)
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err == nil:
			for _, name := range one.mutants {
				p.of[name] = filepath.Dir(programs[0])
			}
		case len(one.mutants) == 1:
			p.rejected[one.mutants[0]] = err
		default: // the compiler names the mutants by the lines of their patches
			blamed := func(name string) bool { return strings.Contains(err.Error(), name+".patch:") }
			if !slices.ContainsFunc(one.mutants, blamed) {
				return nil, err
			}
			for _, name := range one.mutants {
				if blamed(name) {
					waiting = append(waiting, tree{[]string{name}, patches[name]})
				}
			}
			waiting = append(waiting, distribute(root, patches, slices.DeleteFunc(slices.Clone(one.mutants), blamed), p)...)
		}
	}
	return p, nil
}

// distribute distributes mutants to as few source trees as possible.
func distribute(root string, patches map[string]map[string][]byte, names []string, p *builds) []tree {
	originals := make(map[string]*source)
	var combinations []*combination
	var trees []tree
	for _, name := range names {
		patched, err := parseAll(root, patches[name], originals)
		if err != nil {
			p.rejected[name] = fmt.Errorf("mutant %s: %w", name, err)
			continue
		}
		fits := func(c *combination) bool { return c.add(name, originals, patched) }
		if slices.ContainsFunc(combinations, fits) {
			continue
		}
		if c := newCombination(); fits(c) {
			combinations = append(combinations, c)
		} else {
			trees = append(trees, tree{[]string{name}, patches[name]})
		}
	}
	for _, c := range combinations {
		if len(c.mutants) == 1 {
			trees = append(trees, tree{c.mutants, patches[c.mutants[0]]})
		} else {
			trees = append(trees, tree{c.mutants, c.sources()})
		}
	}
	return trees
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
