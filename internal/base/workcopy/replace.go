package workcopy

import (
	"context"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// Replacement is a replace directive that has the same effect in any main module. If New has no version, it is an
// absolute directory.
type Replacement struct {
	Old, New module.Version
}

// Replacements returns what the user's own builds in a directory take instead of released dependencies, by its go.mod
// and its go.work. It is an error if one of them cannot be followed, because another program would then be tested.
func Replacements(ctx context.Context, dir string) ([]Replacement, error) {
	workspace, err := workspaceOf(ctx, dir)
	if err != nil {
		return nil, err
	}
	mains := []string{dir}
	if workspace != nil {
		mains = usedBy(workspace)
	}
	r := resolver{required: make(map[string]string), listsAll: true}
	var modules []*modfile.File
	for _, main := range mains {
		file, err := ReadModule(filepath.Join(main, "go.mod"))
		if err != nil {
			return nil, err
		}
		r.addMain(main, file)
		modules = append(modules, file)
	}
	if workspace != nil {
		if err := r.follow(workspace.Syntax.Name, workspace.Replace); err != nil {
			return nil, err
		}
	}
	for _, file := range modules {
		if err := r.follow(file.Syntax.Name, file.Replace); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(r.found, func(found Replacement) bool { return found.Old.Path == ModuleIn(dir) }), nil
}

// resolver collects replacements. The first one for a module counts.
type resolver struct {
	found    []Replacement
	required map[string]string // the versions that the main modules select, by module
	listsAll bool              // required has the indirect dependencies too, as since Go 1.17
}

func (r *resolver) addMain(dir string, file *modfile.File) {
	r.found = append(r.found, Replacement{Old: module.Version{Path: ModuleIn(dir)}, New: module.Version{Path: dir}})
	r.listsAll = r.listsAll && file.Go != nil && version.Compare("go"+file.Go.Version, "go1.17") >= 0
	for _, require := range file.Require {
		if semver.Compare(require.Mod.Version, r.required[require.Mod.Path]) > 0 {
			r.required[require.Mod.Path] = require.Mod.Version
		}
	}
}

// follow adds the directives of a file. As in Go, one with a version takes precedence over one without.
func (r *resolver) follow(path string, directives []*modfile.Replace) error {
	slices.SortStableFunc(directives, func(a, b *modfile.Replace) int {
		return strings.Compare(b.Old.Version, a.Old.Version)
	})
	for _, directive := range directives {
		err := r.add(filepath.Dir(path), Replacement{Old: directive.Old, New: directive.New})
		if err != nil {
			return fmt.Errorf("%s:%d: cannot replace %s: %w", path, directive.Syntax.Start.Line, directive.Old, err)
		}
	}
	return nil
}

func (r *resolver) add(base string, next Replacement) error {
	anyVersion := module.Version{Path: next.Old.Path}
	if slices.ContainsFunc(r.found, func(found Replacement) bool { return found.Old == anyVersion }) {
		return nil
	}
	selected, isRequired := r.required[next.Old.Path]
	if next.Old.Version == selected { // Capsize's node may require a later version, which must be replaced too
		next.Old = anyVersion
	}
	if next.Old != anyVersion && !isRequired && !r.listsAll {
		return errUnknownVersion
	}
	if next.New.Version == "" {
		next.New.Path = Locate(base, next.New.Path)
	}
	// A missing directory can be meant to forbid a module, as in etcd. Go then refuses a build that needs it.
	isMissing := next.New.Version == "" && !files.Exists(filepath.Join(next.New.Path, "go.mod"))
	if isMissing && isRequired && next.Old == anyVersion {
		return fmt.Errorf("%s does not exist or has no go.mod; check it out, or remove the directive", next.New.Path)
	}
	r.found = append(r.found, next)
	return nil
}

var errUnknownVersion = errors.New("go.mod does not say whether this version is used; require the module, or remove " +
	"the version from the directive")

// workspaceOf returns the go.work that uses a directory; nil if there is none.
func workspaceOf(ctx context.Context, dir string) (*modfile.WorkFile, error) {
	ask := exec.CommandContext(ctx, "go", "env", "GOWORK")
	ask.Dir = dir
	ask.Env = append(ask.Environ(), "GOTOOLCHAIN=local")
	out, err := ask.Output()
	if err != nil {
		return nil, fmt.Errorf("go env GOWORK in %s: %w", dir, err)
	}
	path := strings.TrimSpace(string(out))
	if path == "" || path == "off" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	workspace, err := modfile.ParseWork(path, text, keepVersion)
	if err != nil || !slices.ContainsFunc(usedBy(workspace), func(used string) bool { return files.Same(used, dir) }) {
		return nil, err
	}
	return workspace, nil
}

func usedBy(workspace *modfile.WorkFile) (dirs []string) {
	for _, use := range workspace.Use {
		dirs = append(dirs, Locate(filepath.Dir(workspace.Syntax.Name), use.Path))
	}
	return dirs
}

// ReadModule parses a go.mod.
func ReadModule(path string) (*modfile.File, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return modfile.Parse(path, text, keepVersion)
}

// keepVersion leaves a version such as the name of a branch to the go command.
func keepVersion(_, version string) (string, error) { return version, nil }
