package bisect

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

// A repo is a Git repository of a test.
type repo struct {
	*testing.T
	dir string
}

func newRepo(t *testing.T) repo {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	r := repo{t, filepath.Join(workcopy.Locate("", t.TempDir()), "my store")}
	r.write("version", "0")
	r.git("init", "--initial-branch=main")
	r.commit("0")
	return r
}

func (r repo) git(args ...string) string {
	r.Helper()
	options := []string{"-c", "user.name=Test", "-c", "user.email=test@example.org", "-c", "protocol.file.allow=always"}
	out, err := workcopy.Git{Dir: r.dir}.Run(r.Context(), append(options, args...)...)
	if err != nil {
		r.Fatal(err)
	}
	return out
}

func (r repo) write(name, text string) {
	path := filepath.Join(r.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		r.Fatal(err)
	}
}

// commit commits all files, with a new text in the file version.
func (r repo) commit(version string) string {
	r.write("version", version)
	r.git("add", "--all")
	r.git("commit", "--message", version)
	return r.git("rev-parse", "HEAD")
}

func (r repo) switched(w *workTree, commit string, want map[string]string) {
	r.Helper()
	if err := w.switchTo(r.Context(), commit); err != nil {
		r.Fatal(err)
	}
	for name, text := range want {
		if got, _ := os.ReadFile(filepath.Join(w.root, name)); string(got) != text {
			r.Errorf("%s has %q, want %q", name, got, text)
		}
	}
}

func TestAWorkTreeHasEachCommitAndLeavesTheCheckoutAlone(t *testing.T) {
	library := newRepo(t)
	r := newRepo(t)
	r.write("../beside/go.mod", "module beside")
	r.write("go.mod", "module store\nreplace beside => ../beside\n")
	r.write(".gitignore", "built")
	r.git("submodule", "add", library.dir, "library")
	first := r.commit("1")
	r.git("tag", "v1")
	repo{t, filepath.Join(r.dir, "library")}.commit("newer")
	r.write("added", "yes")
	second := r.commit("2")
	r.write("version", "uncommitted")
	r.write("untracked", "yes")
	state := func() string { return r.git("status", "--porcelain=v2", "--branch") + r.git("worktree", "list") }
	before := state()
	// A hook of Git would have these variables.
	t.Setenv("GIT_DIR", filepath.Join(r.dir, ".git"))
	t.Setenv("GIT_WORK_TREE", r.dir)

	w, err := newWorkTree(r.dir)
	if err != nil {
		t.Fatal(err)
	}
	r.switched(w, second, map[string]string{"version": "2", "library/version": "newer", "untracked": ""})
	inTree := repo{t, w.root}
	inTree.write("built", "from the second commit")
	inTree.write("go.mod", "edited by a build")
	r.switched(w, first, map[string]string{
		"version": "1", "library/version": "0", "added": "", "built": "", "../beside/go.mod": "module beside",
	})
	if described := inTree.git("describe", "--tags", "--dirty"); described != "v1" {
		t.Errorf("a build would get the version %s", described)
	}
	if err := w.remove(); err != nil || files.Exists(w.temporary.Path) {
		t.Errorf("the work tree is left: %v", err)
	}
	if after := state(); after != before || !files.Exists(filepath.Join(r.dir, "../beside/go.mod")) {
		t.Errorf("the checkout was\n%s\nand is\n%s", before, after)
	}
}

func TestTheHistoryBeginsAtTheMergeBaseOrSaysWhatIsWrong(t *testing.T) {
	r := newRepo(t)
	base := r.git("rev-parse", "HEAD")
	first := r.commit("1")
	second := r.commit("2")
	r.git("switch", "--create", "release", base)
	r.commit("backport")
	h, err := readHistory(t.Context(), r.dir, "release", "main")
	if err != nil || h.good != base || !slices.Equal(h.order, []string{second, first}) || h.commits[base].Subject != "0" {
		t.Errorf("got %+v and the error %v", h, err)
	}

	shallow := filepath.Join(t.TempDir(), "shallow")
	r.git("clone", "--depth=2", "--branch=main", "file://"+r.dir, shallow)
	if _, err := readHistory(t.Context(), shallow, first, second); err != nil {
		t.Errorf("a shallow clone with both commits is refused: %v", err)
	}
	for _, c := range []struct{ dir, good, bad, says string }{
		{shallow, base, second, "git fetch --unshallow"},
		{r.dir, "--all", second, `has no commit "--all"`},
		{r.dir, second, first, "already contains the bad commit"},
		{r.dir, second, second, "already contains the bad commit"},
	} {
		_, err := readHistory(t.Context(), c.dir, c.good, c.bad)
		if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%+v: got the error %v", c, err)
		}
	}
}
