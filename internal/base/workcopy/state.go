package workcopy

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"golang.org/x/mod/semver"
)

// State is a working copy at the time at which it was built.
type State struct {
	Directory string `json:"directory" mask:"-"`
	// Checkout is the root of its Git working tree, and Commit what is checked out there. Both are empty if Git does not
	// track the source.
	Checkout string `json:"checkout,omitempty" mask:"-"`
	Commit   string `json:"commit,omitempty" mask:"-"`
	// GitError says why Git could not read the working tree that the directory is in.
	GitError string `json:"gitError,omitempty"`
	// Modified is true if a tracked file differs from the commit, or if there is untracked source. That includes the
	// directories that replace dependencies.
	Modified bool `json:"modified"`
	// Digest is of the source files here and in those directories, so it tells two modifications of one commit apart.
	Digest string `json:"digest" mask:"-"`
	// Replaced describes those of the directories that the commit does not cover.
	Replaced string `json:"replaced,omitempty" mask:"-"`
}

// String describes the state for a person.
func (s State) String() string {
	if s.Replaced != "" {
		return s.describeCommit() + " (" + s.Replaced + ")"
	}
	return s.describeCommit()
}

func (s State) describeCommit() string {
	switch {
	case s.GitError != "":
		return s.Directory + ", whose commit Git could not read (" + s.GitError + ")"
	case s.Commit == "":
		return s.Directory + ", which has no Git commit"
	case s.Modified:
		return fmt.Sprintf("%s at %.12s with changes", s.Directory, s.Commit)
	}
	return fmt.Sprintf("%s at %.12s", s.Directory, s.Commit)
}

// Read returns the present state of a working copy.
func Read(ctx context.Context, dir string) (State, error) {
	state, err := stateOf(ctx, dir)
	if err != nil {
		return State{}, err
	}
	if err := state.addReplaced(ctx); err != nil {
		return State{}, err
	}
	return state, ctx.Err()
}

// stateOf returns the state of one directory.
func stateOf(ctx context.Context, dir string) (State, error) {
	digest, err := digestOf(dir)
	if err != nil {
		return State{}, fmt.Errorf("read the working copy: %w", err)
	}
	state := State{Directory: dir, Digest: digest}
	state.askGit(ctx)
	return state, nil
}

// addReplaced adds the directories outside the working copy that replace its dependencies.
func (s *State) addReplaced(ctx context.Context) error {
	outside := replacedOutside(ctx, s.Directory)
	var described []string
	for _, module := range slices.Sorted(maps.Keys(outside)) {
		other, err := stateOf(ctx, outside[module])
		if err != nil {
			return err
		}
		s.Digest = fmt.Sprintf("%.8x", sha256.Sum256([]byte(s.Digest+other.Digest)))
		s.Modified = s.Modified || other.Modified || other.Commit == ""
		if other.Commit == "" || other.Checkout != s.Checkout {
			described = append(described, module+" from "+other.String())
		}
	}
	s.Replaced = strings.Join(described, "; ")
	return nil
}

// replacedOutside returns those directories by the modules that they replace. It also follows the modules inside the
// working copy, because the program may be in one of them, as that of etcd is.
func replacedOutside(ctx context.Context, root string) map[string]string {
	outside := make(map[string]string)
	inside := []string{root}
	for i := 0; i < len(inside); i++ {
		replacements, _ := Replacements(ctx, inside[i]) // the build reports the error of the module that it needs
		for _, r := range replacements {
			dir := r.New.Path
			switch {
			case r.Old.Version != "" || r.New.Version != "" || ModuleIn(dir) == "" || slices.Contains(inside, dir):
			case strings.HasPrefix(dir, root+string(filepath.Separator)):
				inside = append(inside, dir)
			default:
				outside[r.Old.Path] = dir
			}
		}
	}
	return outside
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

// askGit sets the fields that Git knows. It sets none if the directory is merely inside a repository that does not
// track it.
func (s *State) askGit(ctx context.Context) {
	var failure error
	git := func(args ...string) string {
		out, err := repository{ctx, s.Directory}.command(args...).Output()
		failure = cmp.Or(failure, err)
		return strings.TrimSuffix(string(out), "\n")
	}
	checkout := git("rev-parse", "--show-toplevel")
	if _, inCheckout := files.Checkout(s.Directory); inCheckout && failure != nil {
		s.GitError = messageOf(failure)
		return
	}
	git("ls-files", "--error-unmatch", "go.mod")
	commit := git("rev-parse", "--verify", "HEAD")
	changed := git("status", "--porcelain", "--untracked-files=no")
	untracked := git("ls-files", "-z", "--others", "--exclude-standard", ":/")
	if failure != nil {
		return
	}
	s.Checkout = filepath.FromSlash(checkout)
	s.Commit = commit
	s.Modified = changed != "" || slices.ContainsFunc(strings.Split(untracked, "\x00"), isSource)
}

// messageOf returns in one line what Git has printed. For a checkout of another owner that includes the remedy.
func messageOf(err error) string {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		return strings.Join(strings.Fields(string(exit.Stderr)), " ")
	}
	return err.Error()
}

// Base returns the last release in the history of a working copy, if it has the same major version as another one, and
// otherwise "". The tags of a repository that merely contains the working copy name other releases. If like is
// empty, any major version counts.
func (s State) Base(ctx context.Context, like string) string {
	root := ModuleIn(s.Checkout)
	isOwn := root != "" && strings.HasPrefix(ModuleIn(s.Directory), strings.TrimSuffix(root, "/"+semver.Major(like)))
	if !filepath.IsAbs(s.Checkout) || !isOwn {
		return ""
	}
	// A shallow clone may have no tag.
	tag := repository{ctx, s.Checkout}.answer("describe", "--tags", "--abbrev=0", "--match", "v[0-9]*")
	if like != "" && semver.Major(tag) != semver.Major(like) {
		return ""
	}
	return tag
}
