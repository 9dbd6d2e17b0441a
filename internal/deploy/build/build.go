// Package build finds or compiles the programs that run on nodes, and copies them to hosts, each in the version for the
// host's platform.
package build

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/gobuild"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// DirPrefix is the prefix of build directories.
const DirPrefix = "build-"

// Command builds cmd/<name> of the Capsize source tree at root as a static binary, and returns
// its path. It may replace a program that is running. An interrupted build removes its files; after
// a kill the next build does. The flags are passed to go build.
func Command(ctx context.Context, root, name, path string, flags ...string) (string, error) {
	return compile(ctx, root, "./cmd/"+name, path, flags, "GOWORK=off")
}

// compile builds a package, with additional flags and environment variables.
func compile(ctx context.Context, root, pkg, path string, flags []string, env ...string) (string, error) {
	name := filepath.Base(path)
	announce.Build(ctx, "%s with Go", name)
	work, err := scratch.New(filepath.Dir(path), DirPrefix)
	if err != nil {
		return "", fmt.Errorf("build %s: %w", name, err)
	}
	defer func() { _ = work.Remove() }() // the next build removes what remains
	fresh := filepath.Join(work.Path, name)
	newCommand := func() *exec.Cmd {
		build := exec.CommandContext(ctx, "go", slices.Concat(gobuild.Args("-o", fresh), flags, []string{pkg})...)
		build.Dir = root
		build.Env = slices.Concat(os.Environ(), []string{gobuild.Static}, env)
		work.Lend(build)
		return build
	}
	if err := gobuild.Run(ctx, newCommand, announce.Progress(ctx)); err != nil {
		if errors.Is(err, exec.ErrNotFound) {
			err = errNoGo
		}
		return "", fmt.Errorf("build %s from %s: %w", name, root, err)
	}
	if err := os.Rename(fresh, path); err != nil {
		return "", fmt.Errorf("build %s: %w", name, err)
	}
	return path, nil
}

var errNoGo = errors.New("the command go is missing: install Go (https://go.dev/dl)")

// ExplainMissingGo adds what to do if the go command, which builds some systems, is missing.
func ExplainMissingGo(err error) error {
	missing := new(exec.Error)
	if !errors.As(err, &missing) || missing.Name != "go" {
		return err
	}
	return fmt.Errorf("install Go (https://go.dev/dl), or name a program with --node-binary: %w", err)
}

// repository returns a checkout of Capsize with its history: that of the working directory, or else the one from which
// this program was built.
func repository() (string, error) {
	working, _ := os.Getwd() // without one, the other place remains
	_, file, _, _ := runtime.Caller(0)
	for _, dir := range []string{working, filepath.Dir(file)} {
		if root, found := checkoutOf(dir); found {
			return root, nil
		}
	}
	return "", errors.New("a git revision needs a checkout of Capsize: run checker in one, or name a program")
}

// Revision builds cmd/<name> of a git revision of Capsize. Programs stay in the cache.
func Revision(ctx context.Context, name, revision string) (string, error) {
	root, err := repository()
	if err != nil {
		return "", err
	}
	checkout := workcopy.Git{Dir: root}
	commit, err := checkout.Commit(ctx, revision)
	if err != nil {
		return "", fmt.Errorf("find the git revision %s: %w", revision, err)
	}
	dir := filepath.Join(scratch.CacheDir(), "releases")
	program := filepath.Join(dir, name+"-"+commit)
	if isExecutable(program) {
		return program, nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	work, err := scratch.New(dir, DirPrefix)
	if err != nil {
		return "", err
	}
	defer func() { _ = work.Remove() }() // the next build removes what remains
	source := filepath.Join(work.Path, "source")
	if _, err := checkout.Run(ctx, "clone", "--quiet", "--shared", "--no-checkout", root, source); err != nil {
		return "", err
	}
	clone := workcopy.Git{Dir: source}
	if _, err := clone.Run(ctx, "checkout", "--quiet", "--detach", commit); err != nil {
		return "", err
	}
	return Command(ctx, source, name, program)
}

// InstalledVariable is set in a process whose parent has run the install commands of the system files, such as a worker
// of a Job. Unlike the releases that Capsize builds, these commands have no cache and may need the network each time.
const InstalledVariable = "_CAPSIZE_INSTALLED"

// IsInstalled reports whether [InstalledVariable] is set.
func IsInstalled() bool { return os.Getenv(InstalledVariable) != "" }
