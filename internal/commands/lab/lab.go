// Package lab tests the Raft in a tree of MIT's course 6.5840 for checker lab. It adds one test to the package of that
// Raft, compiles it once with the hooks for virtual time, and shows what the searches of go test have found.
//
// The course's go.mod stays as it is, because a workspace joins its module with Capsize's. An older tree, which is no
// module, is compiled from a copy.
package lab

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/instrument/overlay"
)

const (
	// TestFile is the only file that a lab gets.
	TestFile = "capsize_test.go"
	tagsFlag = "-tags=capsize"
)

//go:embed test.tmpl
var testTemplate string

// Lab is the package with the Raft of a course, when it is ready to be tested.
type Lab struct {
	// dir is the student's package. buildDir is the same, or its copy in a module.
	dir, buildDir string
	// workspace is the value of GOWORK.
	workspace string
	// hooks is nil if the test must run without the hooks for virtual time.
	hooks *overlay.Overlay
}

// SourceError says that the student's code does not compile, or lacks something that the course has handed out.
type SourceError string

func (e SourceError) Error() string { return string(e) }

func (l *Lab) buildError(messages string) error {
	return SourceError(l.dir + " does not build:\n" + strings.TrimSpace(messages))
}

// Prepare writes the test of the package in dir, and compiles it, so that a wrong setup is not taken for a failed test.
// flags are those that go test will get.
func Prepare(ctx context.Context, dir string, flags []string, progress io.Writer) (*Lab, error) {
	l := &Lab{dir: dir, buildDir: dir, workspace: "off"}
	settings, err := l.goOutput(ctx, "env", "GOROOT", "GOMOD")
	if err != nil {
		return nil, err
	}
	goRoot, goMod, _ := strings.Cut(settings, "\n")
	source := treeOf(dir, goMod, goRoot)
	if err := l.createTest(source, progress); err != nil {
		return nil, fmt.Errorf("create the test of the lab: %w", err)
	}
	if err := l.joinModules(ctx, source, progress); err != nil {
		return nil, err
	}
	if os.Getenv("CAPSIZE_OVERLAY") != "0" {
		l.hooks, _ = overlay.Generate(ctx, l.buildDir) // The test meets the same error, and warns of it.
	}
	fmt.Fprintf(progress, "building the tests of %s with Capsize, which takes minutes the first time\n", dir)
	buildFlags := append(lists.Filter(flags, func(flag string) bool { return flag == "-race" }), tagsFlag)
	// The Raft alone comes first, so that its errors appear before the long part of the build.
	for _, args := range [][]string{buildFlags, append(buildFlags, "-test")} {
		if err := l.compile(ctx, args, progress); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (l *Lab) createTest(source tree, progress io.Writer) error {
	path := filepath.Join(l.dir, TestFile)
	if files.Exists(path) {
		return nil
	}
	values := struct{ Name, ImportPath string }{packageName(l.dir), source.importPath(l.dir)}
	if string(source.goMod) == missingGoMod {
		values.ImportPath = "../" + filepath.Base(l.dir)
	}
	err := files.Replace(path, 0o644, func(w io.Writer) error {
		return template.Must(template.New("").Parse(testTemplate)).Execute(w, values)
	})
	if err == nil {
		fmt.Fprintln(progress, "created "+path)
	}
	return err
}

// joinModules writes the workspace, and the copy of a tree that needs one.
func (l *Lab) joinModules(ctx context.Context, source tree, progress io.Writer) error {
	capsize, err := build.SourceRoot()
	if err != nil {
		return err
	}
	texts, needsCopy, err := source.asModule(l.dir)
	if err != nil {
		return fmt.Errorf("read the lab: %w", err)
	}
	name := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q %t", l.dir, capsize, needsCopy)))
	cache := filepath.Join(scratch.CacheDir(), "labs", name)
	if err := os.MkdirAll(cache, 0o755); err != nil {
		return fmt.Errorf("make a workspace for the lab: %w", err)
	}
	module := source.root
	if needsCopy {
		fmt.Fprintln(progress, "the tree lacks a go.mod or the imports of a module, so a copy of it gets them")
		module = filepath.Join(cache, "src")
		rest, _ := files.RestBelow(l.dir, source.root)
		l.buildDir = filepath.Join(module, rest)
		if err := writeModule(module, texts); err != nil {
			return fmt.Errorf("copy the lab: %w", err)
		}
	}
	l.workspace = filepath.Join(cache, "go.work")
	verb := "init"
	if files.Exists(l.workspace) {
		verb = "use" // It raises the version of Go if a module has done so.
	}
	_, err = l.goOutput(ctx, "work", verb, module, capsize)
	return err
}

// compile fills Go's build cache without linking, so that go test only has to link.
func (l *Lab) compile(ctx context.Context, flags []string, progress io.Writer) error {
	args := slices.Concat([]string{"list", "-export", `-f={{""}}`}, flags)
	if l.hooks == nil {
		_, err := l.goOutput(ctx, args...)
		return err
	}
	err := l.hooks.Go(ctx, overlay.Command{Dir: l.buildDir, Env: l.variables(), Args: args, Progress: progress})
	if errors.As(err, new(*exec.ExitError)) {
		_, messages, _ := strings.Cut(err.Error(), "\n") // The first line only says that go list has failed.
		return l.buildError(messages)
	}
	return err
}

// goOutput returns the output of a go command. If that fails, the lab does not build.
func (l *Lab) goOutput(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", args...)
	command.Dir = l.buildDir
	command.Env = append(os.Environ(), l.variables()...)
	out, err := command.Output()
	if failed, exited := errors.AsType[*exec.ExitError](err); exited && ctx.Err() == nil {
		return "", l.buildError(string(failed.Stderr))
	}
	if err != nil {
		return "", fmt.Errorf("a lab needs Go (https://go.dev/dl): %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

// variables returns what the go command needs in its environment. Students of older labs have turned modules off.
func (l *Lab) variables() []string {
	flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "-mod=mod", "-mod=readonly") // A workspace allows no other.
	return []string{"GO111MODULE=on", "GOWORK=" + l.workspace, "GOFLAGS=" + flags, "PWD=" + l.buildDir}
}
