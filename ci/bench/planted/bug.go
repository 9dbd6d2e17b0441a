package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	"go.yaml.in/yaml/v3"

	"github.com/capsize-raft/capsize/ci/internal/libraryedit"
)

// releases has the release of each system for which the edits were written.
var releases = map[string]struct{ module, version string }{
	"hashicorp-raft": {"github.com/hashicorp/raft", "v1.7.3"},
	"etcd-raft":      {"go.etcd.io/raft/v3", "v3.7.0"},
}

type bug struct {
	libraryedit.Edit `yaml:",inline"`
	System           string
}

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
	release, ok := releases[b.System]
	if !ok {
		return fmt.Errorf("unknown system %q", b.System)
	}
	if _, err := os.Stat(dir); err == nil {
		return fmt.Errorf("%s belongs to an earlier measurement, so choose another directory with -out", dir)
	}
	if err := libraryedit.CopyRelease(ctx, dir, release.module, release.version); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"init", "--initial-branch", "main"},
		{"add", "--force", "."},
		{"commit", "--message", "Release " + release.version},
		{"tag", release.version},
		{"switch", "--create", "change"},
	} {
		if err := git(ctx, dir, args...); err != nil {
			return err
		}
	}
	if err := b.Apply(dir); err != nil {
		return err
	}
	if *renames {
		if err := libraryedit.Rename(ctx, dir, "./..."); err != nil {
			return err
		}
	}
	return git(ctx, dir, "commit", "--all", "--message", "Change "+b.File)
}

// git runs Git without the user's configuration, which might ask for signatures or run hooks.
func git(ctx context.Context, dir string, args ...string) error {
	options := []string{"-C", dir, "-c", "user.name=Capsize", "-c", "user.email=capsize@example.org"}
	command := exec.CommandContext(ctx, "git", append(options, args...)...)
	command.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	output, err := command.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", command, err, output)
	}
	return nil
}
