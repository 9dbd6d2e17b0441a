package main

import (
	"context"
	"fmt"
	"os"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
	gitclient "github.com/capsize-raft/capsize/internal/base/workcopy"
)

// releases has the release of each system for which the edits were written.
var releases = map[string]struct{ module, version string }{
	"hashicorp-raft": {"github.com/hashicorp/raft", "v1.7.3"},
	"etcd-raft":      {"go.etcd.io/raft/v3", "v3.7.0"},
}

type bug struct {
	libraryedit.Edit `yaml:",inline"`
	System           string
	// Patch is the path of a mutant of the reference node, which replaces the edit.
	Patch string
}

// isReal reports whether the bug is tested with real processes.
func (b bug) isReal() bool { return b.Patch != "" }

func readBugs(path string) (map[string]bug, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var bugs map[string]bug
	if err := yaml.Unmarshal(text, &bugs); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return bugs, nil
}

// plant creates a Git repository in dir. Its branch main has the tagged release, and the current branch adds the bug.
func (b bug) plant(ctx context.Context, dir string) error {
	if err := b.createRepository(ctx, dir); err != nil {
		return err
	}
	return b.commit(ctx, dir, "Change "+b.File)
}

// createRepository creates the repository of [bug.plant] without the commit of the bug.
func (b bug) createRepository(ctx context.Context, dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return fmt.Errorf("%s belongs to an earlier measurement, so choose another directory with -out", dir)
	}
	version, err := b.copySource(ctx, dir)
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"init", "--initial-branch", "main"},
		{"add", "--force", "."},
		{"commit", "--message", "Release " + version},
		{"tag", version},
		{"switch", "--create", "change"},
	} {
		if _, err := git(ctx, dir, args...); err != nil {
			return err
		}
	}
	return nil
}

// copySource writes the correct source of the system to dir, and returns its version.
func (b bug) copySource(ctx context.Context, dir string) (version string, err error) {
	if b.isReal() {
		return "v1.0.0", copyReferenceNode(ctx, dir)
	}
	release, ok := releases[b.System]
	if !ok {
		return "", fmt.Errorf("unknown system %q", b.System)
	}
	return release.version, libraryedit.CopyRelease(ctx, dir, release.module, release.version)
}

// commit commits the bug to the repository in dir.
func (b bug) commit(ctx context.Context, dir, subject string) error {
	if err := b.edit(ctx, dir); err != nil {
		return err
	}
	if *renames {
		if err := libraryedit.Rename(ctx, dir, "./..."); err != nil {
			return err
		}
	}
	_, err := git(ctx, dir, "commit", "--all", "--message", subject)
	return err
}

func (b bug) edit(ctx context.Context, dir string) error {
	if !b.isReal() {
		return b.Apply(dir)
	}
	// The repository has a copy of Capsize, and thus of the patch.
	_, err := git(ctx, dir, "apply", b.Patch)
	return err
}

// git runs Git without the user's configuration, which might ask for signatures or run hooks.
func git(ctx context.Context, dir string, args ...string) (string, error) {
	client := gitclient.Git{Dir: dir, Env: []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}}
	return client.Run(ctx, append([]string{"-c", "user.name=Capsize", "-c", "user.email=capsize@example.org"}, args...)...)
}
