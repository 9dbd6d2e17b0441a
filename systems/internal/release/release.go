// Package release finds or builds the programs of the systems under test.
package release

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/files"
)

// Source is a program whose source Go's module proxy serves.
type Source struct {
	Name    string // of the program
	Module  string // such as go.etcd.io/etcd/server/v3
	Version string // such as v3.5.2
	Package string // of the program; empty: the root package of the module
	C       bool   // the program has parts in C, so the build needs a C compiler
	// Failpoints builds the program with its failpoints, which are comments otherwise.
	Failpoints bool
	// Assertions builds it with its assertions for Antithesis, if the release can have them.
	Assertions bool
}

// Version returns the output of the program's flag --version.
func Version(ctx context.Context, program string) (string, error) {
	out, err := exec.CommandContext(ctx, program, "--version").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("get the version of %s: %w", program, err)
	}
	return string(out), nil
}

// Installed returns the path of a program that is installed on this machine.
func Installed(name, advice string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("find %s: %w; %s", name, err, advice)
	}
	return filepath.Abs(path)
}

// Keep writes a file that is to be copied to hosts into the cache, and returns its path.
func Keep(name string, text []byte) (string, error) {
	dir := filepath.Join(scratch.CacheDir(), "files")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	path := filepath.Join(dir, fmt.Sprintf("%x-%s", sha256.Sum256(text), name))
	return path, files.Replace(path, 0o600, func(w io.Writer) error { _, err := w.Write(text); return err })
}

// Build builds a release as a static binary with the installed Go, and returns the path of the program.
// Programs stay in the cache.
func Build(ctx context.Context, s Source) (string, error) {
	dir := filepath.Join(scratch.CacheDir(), "releases")
	path := filepath.Join(dir, fmt.Sprintf("%s-%s", s.Name, s.Version))
	if s.Assertions {
		path += "-assertions"
	}
	if s.Failpoints {
		path += "-failpoints"
	}
	path += targetSuffix(ctx)
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return path, nil
	}
	announce.Build(ctx, "%s %s from source, which is needed once and may take minutes", s.Name, s.Version)
	if err := s.build(ctx, dir, path); err != nil {
		return "", fmt.Errorf("build %s %s: %w", s.Name, s.Version, err)
	}
	return path, nil
}

// build builds in a new module, so that the release determines the versions of its dependencies.
func (s Source) build(ctx context.Context, dir, path string) (err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	work, err := scratch.New(dir, "build-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, work.Remove()) }()
	if err := s.require(ctx, work, work.Path); err != nil {
		return err
	}
	built := filepath.Join(work.Path, "program")
	tags := s.tagsIn(ctx, work.Path)
	linker := "-s -w"
	env := "CGO_ENABLED=0"
	if s.C {
		tags += ",netgo,osusergo" // the parts of the C library that cannot be linked statically
		linker += " -linkmode=external -extldflags=-static"
		env = "CGO_ENABLED=1"
	}
	build := []string{"build", "-trimpath", "-tags=" + tags, "-ldflags=" + linker, "-o", built, s.main()}
	if err := goSteps(ctx, work, work.Path, [][]string{build}, env); err != nil {
		return err
	}
	return os.Rename(built, path)
}

// main returns the import path of the program.
func (s Source) main() string { return cmp.Or(s.Package, s.Module) }

// require makes a directory a module that requires the release.
func (s Source) require(ctx context.Context, work *scratch.Dir, dir string) error {
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module scratch\n"), 0o644); err != nil {
		return err
	}
	var module struct{ GoMod, Dir string }
	if err := goJSON(ctx, dir, &module, "mod", "download", "-json", s.Module+"@"+s.Version); err != nil {
		return err
	}
	replace, err := replacements(ctx, module.GoMod)
	if err != nil {
		return err
	}
	steps := [][]string{{"get", s.Module + "@" + s.Version}}
	if len(replace) > 0 {
		steps = slices.Insert(steps, 0, append([]string{"mod", "edit"}, replace...))
	}
	if s.Failpoints {
		enable, err := s.enableFailpoints(ctx, work, module.Dir)
		if err != nil {
			return err
		}
		steps = slices.Insert(steps, 0, enable...)
	}
	return goSteps(ctx, work, dir, steps)
}

// replacements returns flags for "go mod edit" that repeat the replace directives of a go.mod, because Go
// applies only those of the main module. Directives with directories are omitted: they are for the module's
// developers.
func replacements(ctx context.Context, goMod string) ([]string, error) {
	var file struct {
		Replace []struct {
			Old, New struct{ Path, Version string }
		}
	}
	if err := goJSON(ctx, filepath.Dir(goMod), &file, "mod", "edit", "-json", goMod); err != nil {
		return nil, err
	}
	var flags []string
	for _, r := range file.Replace {
		if r.New.Version == "" {
			continue
		}
		old := r.Old.Path
		if r.Old.Version != "" {
			old += "@" + r.Old.Version
		}
		flags = append(flags, fmt.Sprintf("-replace=%s=%s@%s", old, r.New.Path, r.New.Version))
	}
	return flags, nil
}

// Node is one of Capsize's own nodes on a library under test, a program in a module of its own.
type Node struct {
	Name    string
	Dir     string // of the module
	Module  string // the library
	Version string // of the library; empty: the version in the module's go.mod
}

// BuildNode builds a node as a static binary with a version of its library, and returns the path of the
// program. If nothing has changed, Go's build cache makes that cheap. The first two numbers of the version
// are a build tag, such as v3.6, so that the node can have a file for a release with another API.
//
// With reuse, a program that this process has built is not built again.
func BuildNode(ctx context.Context, n Node, reuse bool) (string, error) {
	key := fmt.Sprint(n, targetSuffix(ctx))
	if path, known := builtNodes.Load(key); known && reuse {
		return path.(string), nil
	}
	announce.Build(ctx, "a node of %s with Go", n.title())
	path, err := n.build(ctx)
	if err == nil {
		builtNodes.Store(key, path)
	}
	return path, err
}

// builtNodes has the paths of the programs that this process has built, by node and platform.
var builtNodes sync.Map

func (n Node) build(ctx context.Context) (path string, err error) {
	dir := filepath.Join(scratch.CacheDir(), "nodes")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	work, err := scratch.New(dir, "build-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, work.Remove()) }()
	if err := n.require(ctx, work, work.Path); err != nil {
		return "", fmt.Errorf("build %s: %w", n.title(), err)
	}
	path = filepath.Join(dir, n.Name)
	modfile := "-modfile=" + filepath.Join(work.Path, "go.mod")
	build := []string{"build", modfile, "-trimpath", "-ldflags=-s -w", "-o", filepath.Join(work.Path, "program")}
	if n.Version != "" {
		path += "-" + n.Version
		build = append(build, "-tags="+minorOf(n.Version))
	}
	if err := goSteps(ctx, work, n.Dir, [][]string{append(build, ".")}); err != nil {
		return "", fmt.Errorf("build %s: %w", n.title(), err)
	}
	path += targetSuffix(ctx)
	return path, os.Rename(filepath.Join(work.Path, "program"), path)
}

func (n Node) title() string { return strings.TrimSpace(n.Name + " " + n.Version) }

// moduleFiles are the files that say which versions a module requires.
var moduleFiles = []string{"go.mod", "go.sum"}

// require writes copies of the node's module files to a directory, which require the version of the library.
func (n Node) require(ctx context.Context, work *scratch.Dir, dir string) error {
	for _, name := range moduleFiles {
		data, err := os.ReadFile(filepath.Join(n.Dir, name))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return err
		}
	}
	if n.Version == "" {
		return nil
	}
	modfile := "-modfile=" + filepath.Join(dir, "go.mod")
	return goSteps(ctx, work, n.Dir, [][]string{{"get", modfile, n.Module + "@" + n.Version}, {"mod", "tidy", modfile}})
}

// targetSuffix distinguishes the programs for hosts of another platform in the cache.
func targetSuffix(ctx context.Context) string {
	if p, foreign := clusters.Target(ctx); foreign {
		return "-" + p.OS + "-" + p.Arch
	}
	return ""
}

// minorOf returns v3.6 for v3.6.0.
func minorOf(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(len(parts), 2)], ".")
}

// goSteps runs go commands one after the other, with temporary files in work and additional environment
// variables.
func goSteps(ctx context.Context, work *scratch.Dir, dir string, steps [][]string, env ...string) error {
	for _, args := range steps {
		cmd := goCommand(ctx, dir, args, env...)
		work.Lend(cmd)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, last(string(out), 1000))
		}
	}
	return nil
}

// goJSON runs a go command and decodes its JSON output.
func goJSON(ctx context.Context, dir string, into any, args ...string) error {
	cmd := goCommand(ctx, dir, args)
	var problems strings.Builder
	cmd.Stderr = &problems
	out, err := cmd.Output()
	var failure struct{ Error string }
	if err != nil && json.Unmarshal(out, &failure) == nil && failure.Error != "" {
		return errors.New(failure.Error)
	}
	if err == nil {
		err = json.Unmarshal(out, into)
	}
	if err != nil {
		return fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, last(problems.String()+string(out), 1000))
	}
	return nil
}

func goCommand(ctx context.Context, dir string, args []string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	cmd.Env = append(append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-mod=mod", "GOWORK=off"), env...)
	if p, foreign := clusters.Target(ctx); foreign && args[0] == "build" { // tools such as gofail run on this machine
		cmd.Env = append(cmd.Env, "GOOS="+p.OS, "GOARCH="+p.Arch)
	}
	return cmd
}

func last(s string, most int) string {
	return strings.TrimSpace(s[max(0, len(s)-most):])
}
