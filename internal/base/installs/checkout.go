package installs

import (
	"context"
	"path"
	"path/filepath"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

// describe returns the record of the source in the checkout that has a directory, and whether there is one.
func describe(ctx context.Context, dir string) (r record, isCheckout bool) {
	r.Root, isCheckout = files.Checkout(dir)
	if !isCheckout {
		return r, false
	}
	if resolved, err := filepath.EvalSymlinks(r.Root); err == nil {
		r.Root = resolved
	}
	commit, err := workcopy.Git{Dir: r.Root}.Commit(ctx, "HEAD")
	if err != nil {
		return r, false
	}
	r.Commit = commit
	r.Modified = changedSince(ctx, r.Root, commit)
	source := []string{commit}
	for _, name := range r.Modified {
		// A file that was deleted has no digest.
		digest, _ := files.Checksum(filepath.Join(r.Root, name))
		source = append(source, name, digest)
	}
	r.Source = digestOf(strings.Join(source, "\x00"))
	return r, true
}

// changedSince returns the tracked files and submodules of a checkout that differ from a commit.
func changedSince(ctx context.Context, root, commit string) []string {
	return listFiles(ctx, root, "diff", "-z", "--name-only", "--no-renames", "--no-relative", "--end-of-options", commit)
}

// listFiles returns the names that a command of Git prints, or nothing if it fails.
func listFiles(ctx context.Context, root string, args ...string) []string {
	names, _ := workcopy.Git{Dir: root}.Run(ctx, args...)
	return strings.FieldsFunc(names, func(r rune) bool { return r == 0 })
}

// differingFiles returns the paths of the tracked files of a checkout that other builds had with another content. It
// ignores a build whose commit the repository lacks, because that is of another project whose system has the same name.
func differingFiles(ctx context.Context, own record, others []record) (paths []string) {
	differs := make(map[string]bool)
	isCompared := map[string]bool{own.Source: true}
	for _, other := range others {
		if isCompared[other.Source] {
			continue
		}
		isCompared[other.Source] = true
		if _, err := (workcopy.Git{Dir: own.Root}).Commit(ctx, other.Commit); err != nil {
			continue
		}
		for _, name := range append(changedSince(ctx, own.Root, other.Commit), other.Modified...) {
			differs[name] = true
		}
	}
	if len(differs) == 0 {
		return nil
	}
	for _, name := range listFiles(ctx, own.Root, "ls-files", "-z", "--recurse-submodules") {
		// Git names only the directory of a submodule that differs.
		for part := name; part != "."; part = path.Dir(part) {
			if differs[part] {
				paths = append(paths, filepath.Join(own.Root, name))
				break
			}
		}
	}
	return paths
}
