package workcopy

// This file runs commands of Git in a chosen directory, whatever repository the environment selects.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// repositoryVariables select a repository or a part of one. Git sets them for its hooks and aliases, where they would
// turn a command for a temporary clone against the user's checkout.
var repositoryVariables = []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR"}

// Git runs commands in a directory.
type Git struct {
	Dir string
	// Env has further variables of the commands, and Input is their standard input.
	Env   []string
	Input string
}

// Command returns a command that has not started.
func (c Git) Command(ctx context.Context, args ...string) *exec.Cmd {
	// A lock on the index would disturb the user's own commands, and remain after a kill.
	command := exec.CommandContext(ctx, "git", append([]string{"--no-optional-locks", "-C", c.Dir}, args...)...)
	inherited := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(repositoryVariables, name)
	})
	command.Env = append(inherited, c.Env...)
	command.Stdin = strings.NewReader(c.Input)
	return command
}

// Run returns the output of a command without its last line feed. Its error has the messages of Git.
func (c Git) Run(ctx context.Context, args ...string) (string, error) {
	command := c.Command(ctx, args...)
	var problems strings.Builder
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git: %w: %s", err, words.OneLine(problems.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// Commit returns the hash of a revision.
func (c Git) Commit(ctx context.Context, revision string) (string, error) {
	return c.Run(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
}

// Head is what is checked out in a Git working tree.
type Head struct {
	// Commit is empty if Git does not know the directory.
	Commit string
	// Branch is empty if no branch is checked out, as in most CI jobs.
	Branch string
	// Modified is true if a tracked file differs from the commit.
	Modified bool
}

// HeadOf returns what is checked out in the working tree that has a directory.
func HeadOf(ctx context.Context, dir string) Head {
	r := repository{ctx, dir}
	return Head{
		Commit:   r.commit("HEAD"),
		Branch:   r.answer("symbolic-ref", "--quiet", "--short", "HEAD"),
		Modified: r.answer("status", "--porcelain", "--untracked-files=no") != "",
	}
}
