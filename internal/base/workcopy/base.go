package workcopy

import (
	"context"
	"path/filepath"
	"strings"

	"golang.org/x/mod/semver"
)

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
