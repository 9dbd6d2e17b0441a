package workcopy

import "context"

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
