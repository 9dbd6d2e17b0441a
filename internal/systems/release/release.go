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
	"strings"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/lockstep/guest"
)

// Source is a program whose source Go's module proxy serves, or that is in a working copy.
type Source struct {
	Name    string // of the program
	Module  string // such as go.etcd.io/etcd/server/v3
	Version string // such as v3.5.2, or the directory of the module in a working copy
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
	path, err := guest.LookPath(name)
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
// Programs stay in the cache, except for those of a working copy.
func (b Builder) Build(ctx context.Context, s Source) (string, error) {
	if workcopy.Is(s.Version) {
		return b.once(fmt.Sprint(s), s.Name, "", func(path string) error {
			announce.Build(ctx, "%s from %s", s.Name, s.Version)
			return s.build(ctx, path, b.environment())
		})
	}
	dir := filepath.Join(scratch.CacheDir(), "releases")
	path := filepath.Join(dir, fmt.Sprintf("%s-%s", s.Name, s.Version))
	if s.Assertions {
		path += "-assertions"
	}
	if s.Failpoints {
		path += "-failpoints"
	}
	path += b.targetSuffix()
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		return path, nil
	}
	announce.Build(ctx, "%s %s from source, which is needed once and may take minutes", s.Name, s.Version)
	if err := s.build(ctx, path, b.environment()); err != nil {
		return "", err
	}
	return path, nil
}

// build builds in a new module, so that the release determines the versions of its dependencies.
func (s Source) build(ctx context.Context, path string, env []string) error {
	err := inScratch(filepath.Dir(path), func(work *scratch.Dir) error { return s.buildIn(ctx, work, path, env) })
	if err != nil {
		return fmt.Errorf("build %s %s: %w", s.Name, s.Version, err)
	}
	return nil
}

// inScratch calls use with a new temporary directory in parent, and removes that afterwards.
func inScratch(parent string, use func(work *scratch.Dir) error) error {
	work, err := newScratch(parent)
	if err != nil {
		return err
	}
	err = use(work)
	return errors.Join(err, work.Remove())
}

func (s Source) buildIn(ctx context.Context, work *scratch.Dir, path string, env []string) error {
	if err := s.require(ctx, work, work.Path); err != nil {
		return err
	}
	built := filepath.Join(work.Path, "program")
	tags := s.tagsIn(ctx, work.Path)
	linker := gobuild.Strip
	if s.C {
		tags += ",netgo,osusergo" // the parts of the C library that cannot be linked statically
		linker += " -linkmode=external -extldflags=-static"
		env = append(env, "CGO_ENABLED=1")
	}
	build := gobuild.Args("-tags="+tags, linker, "-o", built, s.main())
	if err := goBuild(ctx, work, work.Path, build, env...); err != nil {
		return err
	}
	return os.Rename(built, path)
}

// main returns the import path of the program.
func (s Source) main() string { return cmp.Or(s.Package, s.Module) }

// require makes a directory a module that requires the release.
func (s Source) require(ctx context.Context, work *scratch.Dir, dir string) error {
	done := announce.Resolving(ctx)
	defer done()
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module scratch\n"), 0o644); err != nil {
		return err
	}
	source, replace, err := s.locate(ctx, dir)
	if err != nil {
		return err
	}
	var steps [][]string
	if len(replace) > 0 {
		steps = append(steps, append([]string{"mod", "edit"}, replace...))
	}
	if s.Failpoints {
		enable, err := s.enableFailpoints(ctx, work, source)
		if err != nil {
			return err
		}
		steps = append(steps, enable...)
	}
	if workcopy.Is(s.Version) { // the listing adds the dependencies to go.mod
		return goSteps(ctx, work, dir, append(steps, []string{"list", "-deps", s.main()}))
	}
	return goSteps(ctx, work, dir, append(steps, []string{"get", s.Module + "@" + s.Version}))
}

// locate returns the directory with the source of the module, which it may download, and the flags of "go mod edit"
// that the module in dir needs for it.
func (s Source) locate(ctx context.Context, dir string) (source string, flags []string, err error) {
	if workcopy.Is(s.Version) {
		flags, err = useWorkingCopy(ctx, dir, s.Module, s.Version)
		return s.Version, append(flags, "-require="+s.Module+"@"+firstVersion(s.Module)), err
	}
	var module struct{ GoMod, Dir string }
	if err := goJSON(ctx, dir, &module, "mod", "download", "-json", s.Module+"@"+s.Version); err != nil {
		return "", nil, err
	}
	flags, err = replacementsOfRelease(module.GoMod)
	return module.Dir, flags, err
}

var majorSuffix = lazy.Compile(`/(v\d+)$`)

// firstVersion returns a version that a module path can have. It is only a name, because a directory replaces it.
func firstVersion(module string) string {
	if match := majorSuffix.FindStringSubmatch(module); match != nil {
		return match[1] + ".0.0"
	}
	return "v0.0.0"
}

// replacementsOfRelease returns flags for "go mod edit" that repeat the replace directives of a go.mod, because Go
// applies only those of the main module. It leaves out those with directories, which a release does not have.
func replacementsOfRelease(path string) (flags []string, err error) {
	file, err := workcopy.ReadModule(path)
	if err != nil {
		return nil, err
	}
	for _, r := range file.Replace {
		if r.New.Version != "" {
			flags = append(flags, replaceFlag(workcopy.Replacement{Old: r.Old, New: r.New}))
		}
	}
	return flags, nil
}

func replaceFlag(r workcopy.Replacement) string { return fmt.Sprintf("-replace=%s=%s", r.Old, r.New) }

// Node is one of Capsize's own nodes on a library under test, a program in a module of its own.
type Node struct {
	Name    string
	Dir     string // of the module
	Module  string // the library
	Version string // of the library; empty: the version in the module's go.mod
	// Companions are the other modules that need another version with Version, each as PATH@VERSION.
	Companions []string
	// WorkingCopy is a directory that replaces the source of that version. Empty: none does.
	WorkingCopy string
	// HookOpenBugs adds the hooks of package openbugs to the library, if they compile there.
	HookOpenBugs bool
}

// BuildNode builds a node as a static binary with a version of its library, and returns the path of the
// program. If nothing has changed, Go's build cache makes that cheap. The first two numbers of the version
// are a build tag, such as v3.6, so that the node can have a file for a release with another API.
func (b Builder) BuildNode(ctx context.Context, n Node) (string, error) {
	var path string
	if n.WorkingCopy == "" {
		path = filepath.Join(scratch.CacheDir(), "nodes", strings.TrimSuffix(n.Name+"-"+n.Version, "-")+b.targetSuffix())
		if n.HookOpenBugs {
			path += "-hooked"
		}
	}
	return b.once(fmt.Sprint(n), n.Name, path, func(path string) error { return n.build(ctx, path, b.environment()) })
}

func (n Node) build(ctx context.Context, path string, env []string) error {
	announce.Build(ctx, "a node of %s with Go", n.title())
	err := inScratch(filepath.Dir(path), func(work *scratch.Dir) error {
		if err := n.require(ctx, work, work.Path); err != nil {
			return err
		}
		built := filepath.Join(work.Path, "program")
		modfile := "-modfile=" + filepath.Join(work.Path, "go.mod")
		build := gobuild.Args(modfile, "-tags="+minorOf(n.Version), "-o", built)
		if err := n.compile(ctx, work, build, modfile, env); err != nil {
			return err
		}
		return os.Rename(built, path)
	})
	if err != nil {
		return fmt.Errorf("build %s: %w", n.title(), err)
	}
	return nil
}

func (n Node) title() string {
	return strings.TrimSpace(n.Name + " " + cmp.Or(n.WorkingCopy, n.Version))
}

// moduleFiles are the files that say which versions a module requires.
var moduleFiles = []string{"go.mod", "go.sum"}

// require writes copies of the node's module files to a directory, which require the version of the library.
func (n Node) require(ctx context.Context, work *scratch.Dir, dir string) error {
	done := announce.Resolving(ctx)
	defer done()
	for _, name := range moduleFiles {
		data, err := os.ReadFile(filepath.Join(n.Dir, name))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return err
		}
	}
	if n.Version == "" && n.WorkingCopy == "" {
		return nil
	}
	flags, err := n.flagsForVersion()
	if err != nil {
		return err
	}
	modfile := "-modfile=" + filepath.Join(dir, "go.mod")
	edit := append([]string{"mod", "edit", modfile}, flags...)
	if n.WorkingCopy == "" {
		tidy := []string{"mod", "tidy", modfile}
		err := goSteps(ctx, work, n.Dir, [][]string{edit, tidy})
		if err != nil || workcopy.Required(dir, n.Module) == n.Version {
			return err
		}
		// Another module requires a later version, so "go get" must lower that module. It is not used otherwise, because it
		// also fetches the go.mod of the latest release, to look for retractions.
		return goSteps(ctx, work, n.Dir, [][]string{{"get", modfile, n.Module + "@" + n.Version}, tidy})
	}
	replacements, err := useWorkingCopy(ctx, dir, n.Module, n.WorkingCopy)
	if err != nil {
		return err
	}
	complete := []string{"list", modfile, "-deps", "-tags=" + minorOf(n.Version), "."}
	return goSteps(ctx, work, n.Dir, [][]string{append(edit, replacements...), complete})
}

// flagsForVersion returns the flags of "go mod edit" that require the version of the library, if the node names one.
// They drop the indirect requirements, because Go never lowers these, and an earlier release may not compile with the
// dependencies of the default one.
func (n Node) flagsForVersion() (flags []string, err error) {
	if n.Version == "" {
		return nil, nil
	}
	file, err := workcopy.ReadModule(filepath.Join(n.Dir, "go.mod"))
	if err != nil {
		return nil, err
	}
	for _, r := range file.Require {
		if r.Indirect {
			flags = append(flags, "-droprequire="+r.Mod.Path)
		}
	}
	for _, companion := range n.Companions {
		flags = append(flags, "-require="+companion)
	}
	return append(flags, "-require="+n.Module+"@"+n.Version), nil
}

// minorOf returns v3.6 for v3.6.0.
func minorOf(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(len(parts), 2)], ".")
}

// goBuild runs a go command that compiles, with temporary files in work and additional environment variables.
func goBuild(ctx context.Context, work *scratch.Dir, dir string, args []string, env ...string) error {
	newCommand := func() *exec.Cmd {
		cmd := goCommand(ctx, dir, args, env...)
		work.Lend(cmd)
		return cmd
	}
	return gobuild.Run(ctx, newCommand, announce.Progress(ctx))
}

// goSteps runs go commands one after the other, with temporary files in work.
func goSteps(ctx context.Context, work *scratch.Dir, dir string, steps [][]string) error {
	for _, args := range steps {
		cmd := goCommand(ctx, dir, args)
		work.Lend(cmd)
		var problems strings.Builder
		cmd.Stderr = announce.Downloads(ctx, &problems)
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("go %s: %w\n%s", args[0], err, last(problems.String(), 1000))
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
	cmd.Env = append(append(os.Environ(), gobuild.Static, "GOFLAGS=-mod=mod", "GOWORK=off"), env...)
	return cmd
}

func last(s string, most int) string {
	return strings.TrimSpace(s[max(0, len(s)-most):])
}
