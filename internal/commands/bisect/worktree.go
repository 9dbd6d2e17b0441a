package bisect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

// A workTree has one commit of a repository after the other, always at the same path, so that the caches of compilers
// help. Unlike git worktree it registers nothing in that repository, where a killed process would leave it behind.
type workTree struct {
	// repository is the root of the user's checkout.
	repository string
	// temporary has the work tree, the system files and the runs.
	temporary *scratch.Dir
	// mirror stands for the root of the file system. The work tree has the same path below it as the repository has
	// below the real one, so that a relative path which leaves the repository still has a place.
	mirror string
	root   string
	// session has the builds of the present commit.
	session *harness.Session
	// notes say what does not come from the commits.
	notes []string
}

func newWorkTree(repository string) (*workTree, error) {
	parent := filepath.Join(scratch.CacheDir(), "bisect")
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return nil, fmt.Errorf("make a work tree: %w", err)
	}
	temporary, err := scratch.New(workcopy.Locate("", parent), build.DirPrefix)
	if err != nil {
		return nil, fmt.Errorf("make a work tree: %w", err)
	}
	w := &workTree{
		repository: repository, temporary: temporary, mirror: filepath.Join(temporary.Path, "tree"),
		session: new(harness.Session),
	}
	w.root = w.mirrored(repository)
	return w, nil
}

// mirrored returns the place of an absolute path below the mirror.
func (w *workTree) mirrored(path string) string {
	return filepath.Join(w.mirror, strings.TrimPrefix(path, filepath.VolumeName(path)))
}

func (w *workTree) remove() error {
	w.session.Close()
	return w.temporary.Remove()
}

// switchTo makes the work tree a fresh checkout of a commit.
func (w *workTree) switchTo(ctx context.Context, commit string) error {
	w.session.Close()
	w.session = harness.NewSearchSession()
	return w.checkOut(ctx, w.repository, commit)
}

// checkOut writes a commit of the user's repository or of one of its submodules to the corresponding directory.
func (w *workTree) checkOut(ctx context.Context, source, commit string) error {
	dir := w.mirrored(source)
	gitDir := filepath.Join(dir, ".git")
	if !files.Exists(gitDir) {
		if err := shareRepository(ctx, source, dir); err != nil {
			return err
		}
	}
	// The user's repository writes the files, because only it has the filters, and can fetch what a partial clone lacks.
	index := filepath.Join(gitDir, "index")
	writer := workcopy.Git{Dir: source, Env: []string{"GIT_WORK_TREE=" + dir, "GIT_INDEX_FILE=" + index}}
	_, err := writer.Run(ctx, "-c", "core.sparseCheckout=false", "-c", "core.splitIndex=false", "-c", "core.fsmonitor=",
		"read-tree", "--reset", "-u", "--no-recurse-submodules", commit)
	if err != nil {
		return err
	}
	own := workcopy.Git{Dir: dir, Env: []string{"GIT_DIR=" + gitDir, "GIT_WORK_TREE=" + dir}}
	if _, err := own.Run(ctx, "update-ref", "--no-deref", "HEAD", commit); err != nil {
		return err
	}
	// The results of the last build are removed, because a build that wrongly reused them would test another commit.
	if _, err := own.Run(ctx, "clean", "-ffdxq"); err != nil {
		return err
	}
	entries, err := own.Run(ctx, "ls-files", "-z", "--stage")
	if err != nil {
		return err
	}
	for entry := range strings.SplitSeq(entries, "\x00") {
		if err := w.complete(ctx, source, entry); err != nil {
			return err
		}
	}
	return nil
}

// complete adds what an entry of the index refers to, if it is a submodule or a go.mod.
func (w *workTree) complete(ctx context.Context, source, entry string) error {
	const submoduleMode = "160000 "
	about, name, _ := strings.Cut(entry, "\t")
	path := filepath.Join(source, name)
	if filepath.Base(name) == "go.mod" {
		return w.linkReplacements(path)
	}
	// A submodule that the user has not checked out stays empty here too.
	if !strings.HasPrefix(about, submoduleMode) || !files.Exists(filepath.Join(path, ".git")) {
		return nil
	}
	if err := w.checkOut(ctx, path, strings.Fields(about)[1]); err != nil {
		return fmt.Errorf("submodule %s, whose history you may have to fetch: %w", name, err)
	}
	return nil
}

// linkReplacements links the directories beside the repository by which a go.mod replaces modules, such as ../raft.
func (w *workTree) linkReplacements(goMod string) error {
	module, err := workcopy.ReadModule(w.mirrored(goMod))
	if err != nil {
		// The build reports the error if it needs this module.
		return nil
	}
	for _, directive := range module.Replace {
		target := filepath.Join(filepath.Dir(goMod), directive.New.Path)
		isRelative := directive.New.Version == "" && !filepath.IsAbs(directive.New.Path)
		isBeside := !files.IsBelow(target, w.repository) && !files.IsBelow(w.repository, target)
		if !isRelative || !isBeside || !files.Exists(target) {
			continue
		}
		link := w.mirrored(target)
		if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
			return err
		}
		if err := os.Symlink(target, link); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		w.note(target + " is outside the repository, so every commit was built with its present content")
	}
	return nil
}

// handOver gives the work tree to the owner of the repository if the install command runs as that user, although the
// checker is root.
func (w *workTree) handOver(ctx context.Context) error {
	if os.Getenv(self.InstallPrefixVariable) == "" {
		return nil
	}
	out, err := exec.CommandContext(ctx, "chown", "-hR", "--reference="+w.repository, w.temporary.Path).CombinedOutput()
	if err != nil {
		return fmt.Errorf("chown: %w: %s", err, out)
	}
	return nil
}

func (w *workTree) note(text string) {
	if !slices.Contains(w.notes, text) {
		w.notes = append(w.notes, text)
	}
}

// shareRepository creates a repository in dir with the objects and the tags of source, because builds often ask Git for
// a version. git clone --shared would refuse to share a shallow or partial clone.
func shareRepository(ctx context.Context, source, dir string) error {
	from := workcopy.Git{Dir: source}
	answer, err := from.Run(ctx, "rev-parse", "--show-object-format", "--git-common-dir")
	if err != nil {
		return err
	}
	format, common, _ := strings.Cut(answer, "\n")
	common = workcopy.Locate(source, common)
	if _, err := from.Run(ctx, "init", "--quiet", "--template=", "--object-format="+format, dir); err != nil {
		return err
	}
	gitDir := filepath.Join(dir, ".git")
	alternates := filepath.Join(gitDir, "objects", "info", "alternates")
	if err := os.WriteFile(alternates, []byte(filepath.Join(common, "objects")+"\n"), 0o644); err != nil {
		return err
	}
	// Only a shallow clone has this file.
	if ends, err := os.ReadFile(filepath.Join(common, "shallow")); err == nil {
		if err := os.WriteFile(filepath.Join(gitDir, "shallow"), ends, 0o644); err != nil {
			return err
		}
	}
	tags, err := from.Run(ctx, "for-each-ref", "--format=create %(refname) %(objectname)", "refs/tags")
	if err != nil || tags == "" {
		return err
	}
	_, err = workcopy.Git{Dir: dir, Input: tags + "\n"}.Run(ctx, "update-ref", "--stdin")
	return err
}
