package workcopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
)

// Start is the commit at which the changes in a checkout begin.
type Start struct {
	Commit string
	// Choice says why it is this commit, as in "the merge base with origin/main".
	Choice string
	// Doubt says why changes may be missing. It is empty if none are.
	Doubt string
}

// mainBranches are the branches into which a change is probably merged. A fork calls its original upstream.
var mainBranches = []string{
	"upstream/HEAD", "upstream/main", "upstream/master", "origin/main", "origin/master", "origin/HEAD", "main", "master",
}

// CheckoutOf returns the root of the Git working tree that has a module. It returns "" if there is none, or if Git
// ignores the module, whose changes it would then never list.
func CheckoutOf(ctx context.Context, module string) string {
	root, found := files.Checkout(module)
	if !found || (repository{ctx, module}).answer("check-ignore", "go.mod") != "" {
		return ""
	}
	return root
}

// StartOf returns the merge base of a checkout with a named commit. Without a name, it uses the target of the pull
// request in CI, or else the main branch. A submodule starts at the commit that it had at the start of its parent.
func StartOf(ctx context.Context, checkout, named string) (Start, error) {
	r := repository{ctx, checkout}
	parent, err := r.output("rev-parse", "--show-superproject-working-tree")
	if err != nil {
		return Start{}, err
	}
	if start, found := r.startInParent(strings.TrimSuffix(parent, "\n"), named); found {
		return start, nil
	}
	head := r.commit("HEAD")
	switch {
	case head == "":
		return Start{}, errors.New("its repository has no commit")
	case named == "":
		return r.defaultStart(head), nil
	}
	commit := r.commit(named)
	if commit == "" {
		return Start{}, fmt.Errorf("its repository has no commit %q, which you may have to fetch", named)
	}
	if common := r.answer("merge-base", head, commit); common != "" && common != commit {
		return Start{Commit: common, Choice: "the merge base with " + named}, nil
	}
	return Start{Commit: commit, Choice: named}, nil
}

// repository runs commands of Git in a directory.
type repository struct {
	ctx context.Context
	dir string
}

func (r repository) startInParent(parent, named string) (start Start, found bool) {
	if parent == "" || named != "" && r.commit(named) != "" {
		return start, false
	}
	start, err := StartOf(r.ctx, parent, named)
	if err != nil {
		return start, false
	}
	path, _ := filepath.Rel(parent, r.dir) // Both are absolute.
	recorded := repository{r.ctx, parent}.answer("rev-parse", "--verify", start.Commit+":"+filepath.ToSlash(path))
	start.Commit = r.commit(recorded)
	start.Choice = "the submodule at " + start.Choice
	return start, start.Commit != ""
}

func (r repository) defaultStart(head string) Start {
	targets := []string{os.Getenv("CI_MERGE_REQUEST_DIFF_BASE_SHA"), "origin/" + os.Getenv("GITHUB_BASE_REF")}
	if start := r.nearestMergeBase(targets); start.Commit != "" {
		return start
	}
	branch := r.answer("symbolic-ref", "--short", "HEAD")
	isMain := slices.Contains(mainBranches, branch)
	// The clone of another working copy has that copy's present branch as origin/HEAD.
	isOwnBranch := func(name string) bool {
		return name == branch || name == "origin/HEAD" && r.answer("rev-parse", "--abbrev-ref", name) == "origin/"+branch
	}
	if start := r.nearestMergeBase(slices.DeleteFunc(slices.Clone(mainBranches), isOwnBranch)); start.Commit != "" {
		return start
	}
	start := Start{Commit: head, Choice: "the last commit"}
	switch {
	case isMain:
	case r.answer("rev-parse", "--is-shallow-repository") == "true":
		start.Doubt = "the clone is shallow and lacks the merge base"
	default:
		start.Doubt = "the repository has no main branch to compare with"
	}
	return start
}

// nearestMergeBase returns the latest of the merge bases with those of some branches that exist.
func (r repository) nearestMergeBase(branches []string) (nearest Start) {
	for _, branch := range branches {
		common := r.answer("merge-base", "--end-of-options", "HEAD", branch)
		if common == "" {
			continue
		}
		if nearest.Commit == "" || r.answer("merge-base", nearest.Commit, common) != common {
			nearest = Start{Commit: common, Choice: "the merge base with " + branch}
		}
	}
	return nearest
}

// commit returns the hash of a revision, or "" if the repository lacks it.
func (r repository) commit(revision string) string {
	return r.answer("rev-parse", "--verify", "--end-of-options", revision+"^{commit}")
}

// answer returns the line that a command prints, or "" if the command fails.
func (r repository) answer(args ...string) string {
	out, err := r.output(args...)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(out)
}

func (r repository) output(args ...string) (string, error) {
	out, err := r.command(args...).Output()
	if err != nil {
		return "", errors.New(messageOf(err))
	}
	return string(out), nil
}

func (r repository) command(args ...string) *exec.Cmd {
	return Git{Dir: r.dir}.Command(r.ctx, args...)
}

// GoFilesBefore returns the Go files of a checkout that may differ from a commit, each with its text in that commit.
// They include deleted and untracked files. The text of a new file is empty, and the paths are absolute.
func GoFilesBefore(ctx context.Context, checkout, commit string) (map[string]string, error) {
	r := repository{ctx, checkout}
	untracked, err := r.output("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	// Unlike git diff, this command ignores the user's configuration and never writes the index.
	tracked, err := r.output("diff-index", "-z", "--raw", "--ignore-submodules", commit, "--")
	if err != nil {
		return nil, err
	}
	before := make(map[string]string)
	for path := range strings.SplitSeq(untracked, "\x00") {
		if filepath.Ext(path) == ".go" {
			before[filepath.Join(checkout, path)] = ""
		}
	}
	var paths, objects []string
	// Each path follows a record with two modes, two objects and a status.
	for records := strings.Split(tracked, "\x00"); len(records) >= 2; records = records[2:] {
		if filepath.Ext(records[1]) == ".go" {
			paths = append(paths, filepath.Join(checkout, records[1]))
			objects = append(objects, strings.Fields(records[0])[2])
		}
	}
	texts, err := r.readObjects(objects)
	for i, text := range texts {
		before[paths[i]] = text
	}
	return before, err
}

// readObjects returns the contents of objects. The hash of a file that did not exist consists of zeros.
func (r repository) readObjects(objects []string) (texts []string, err error) {
	command := r.command("cat-file", "--batch=%(objectsize)")
	command.Stdin = strings.NewReader(strings.Join(objects, "\n"))
	out, err := command.Output()
	if err != nil {
		return nil, errors.New(messageOf(err))
	}
	rest := bytes.NewBuffer(out)
	for _, object := range objects {
		header, _ := rest.ReadString('\n') // An incomplete header is no number.
		if strings.Trim(object, "0") == "" {
			texts = append(texts, "")
			continue
		}
		var size int
		if _, err := fmt.Sscanf(header, "%d\n", &size); err != nil {
			return nil, fmt.Errorf("its repository lacks the object %s", object)
		}
		texts = append(texts, string(rest.Next(size)))
		rest.Next(len("\n"))
	}
	return texts, nil
}
