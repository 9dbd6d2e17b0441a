package bisect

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
// turn a command for the work tree against the user's checkout.
var repositoryVariables = []string{"GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR"}

// git runs commands of Git in a directory.
type git struct {
	dir   string
	env   []string // further variables
	input string
}

// run returns the output of a command without its last line feed.
func (g git) run(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "git", args...)
	command.Dir = g.dir
	inherited := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(repositoryVariables, name)
	})
	command.Env = append(inherited, g.env...)
	command.Stdin = strings.NewReader(g.input)
	var problems strings.Builder
	command.Stderr = &problems
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git: %w: %s", err, words.OneLine(problems.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// commit returns the hash of a revision.
func (g git) commit(ctx context.Context, revision string) (string, error) {
	return g.run(ctx, "rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
}
