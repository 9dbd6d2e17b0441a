package workcopy

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// State is a working copy at the time at which it was built.
type State struct {
	Directory string `json:"directory" mask:"-"`
	// Checkout is the root of its Git working tree, and Commit what is checked out there. Both are empty if Git does not
	// track the source.
	Checkout string `json:"checkout,omitempty" mask:"-"`
	Commit   string `json:"commit,omitempty" mask:"-"`
	// Modified is true if a tracked file differs from the commit, or if there is untracked source.
	Modified bool `json:"modified"`
	// Digest is of the source files, so it tells two modifications of one commit apart.
	Digest string `json:"digest" mask:"-"`
}

// String describes the state for a person.
func (s State) String() string {
	switch {
	case s.Commit == "":
		return s.Directory + ", which has no Git commit"
	case s.Modified:
		return fmt.Sprintf("%s at %.12s with changes", s.Directory, s.Commit)
	}
	return fmt.Sprintf("%s at %.12s", s.Directory, s.Commit)
}

// known has what this process has read.
var known = struct {
	sync.Mutex
	states  map[string]State // by directory
	changes int
}{states: make(map[string]State)}

// Read returns the state of a working copy. With reuse it returns the state that it has read last, because a search
// tests one version of the source, even if the user edits it meanwhile.
func Read(ctx context.Context, dir string, reuse bool) (State, error) {
	known.Lock()
	defer known.Unlock()
	before, wasRead := known.states[dir]
	if wasRead && reuse {
		return before, nil
	}
	digest, err := digestOf(dir)
	if err != nil {
		return State{}, fmt.Errorf("read the working copy: %w", err)
	}
	state := State{Directory: dir, Digest: digest}
	state.askGit(ctx)
	if err := ctx.Err(); err != nil {
		return State{}, err
	}
	if wasRead && state != before {
		known.changes++
	}
	known.states[dir] = state
	return state, nil
}

// BuildKey returns a key under which this process may keep what it has built from a version. That of a working copy
// changes when [Read] finds a change.
func BuildKey(version string) string {
	if !Is(version) {
		return version
	}
	known.Lock()
	defer known.Unlock()
	return fmt.Sprint(version, " ", known.changes)
}

// sourceExtensions are those of the files from which Go builds. Other untracked files, such as the results of earlier
// runs, do not make a working copy modified.
var sourceExtensions = []string{".go", ".mod", ".sum", ".work", ".s", ".c", ".h"}

func isSource(path string) bool { return slices.Contains(sourceExtensions, filepath.Ext(path)) }

func digestOf(dir string) (string, error) {
	sum := sha256.New()
	tree := os.DirFS(dir)
	err := fs.WalkDir(tree, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case path == ".":
			return err
		case entry.IsDir() && (err != nil || strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir // Go cannot build from it either
		case !entry.IsDir() && isSource(path):
			text, _ := fs.ReadFile(tree, path) // the build reports a file that it needs
			fmt.Fprintf(sum, "%q %x\n", path, sha256.Sum256(text))
		}
		return nil
	})
	return fmt.Sprintf("%.8x", sum.Sum(nil)), err
}

// askGit sets the fields that Git knows. It sets none if Git fails, or if the directory is merely inside a repository
// that does not track it.
func (s *State) askGit(ctx context.Context) {
	failed := false
	git := func(args ...string) string {
		// A lock on the index would disturb the user's own commands, and remain after a kill.
		out, err := exec.CommandContext(ctx, "git", slices.Concat([]string{"--no-optional-locks", "-C", s.Directory},
			args)...).Output()
		failed = failed || err != nil
		return strings.TrimSuffix(string(out), "\n")
	}
	git("ls-files", "--error-unmatch", "go.mod")
	checkout := git("rev-parse", "--show-toplevel")
	commit := git("rev-parse", "--verify", "HEAD")
	changed := git("status", "--porcelain", "--untracked-files=no")
	untracked := git("ls-files", "-z", "--others", "--exclude-standard", ":/")
	if failed {
		return
	}
	s.Checkout = filepath.FromSlash(checkout)
	s.Commit = commit
	s.Modified = changed != "" || slices.ContainsFunc(strings.Split(untracked, "\x00"), isSource)
}
