package files

import (
	"path/filepath"
	"regexp"
	"strings"
)

// IsBelow reports whether path is dir, or lies in it. It looks only at the names.
func IsBelow(path, dir string) bool {
	_, isBelow := RestBelow(path, dir)
	return isBelow
}

// IsReallyBelow reports whether a file exists in a directory, and is not only a link to a file elsewhere.
func IsReallyBelow(path, dir string) bool {
	dir, dirErr := filepath.EvalSymlinks(dir)
	target, err := filepath.EvalSymlinks(path)
	return dirErr == nil && err == nil && IsBelow(target, dir)
}

// RestBelow is like [IsBelow], and also returns the rest of the path after the directory, with slashes.
func RestBelow(path, dir string) (rest string, isBelow bool) {
	rest, err := filepath.Rel(dir, path)
	return filepath.ToSlash(rest), err == nil && filepath.IsLocal(rest)
}

// MovePaths replaces the absolute path from by to, wherever a path in a text such as a command line begins with it.
func MovePaths(text, from, to string) string {
	if from == "" || !strings.Contains(text, from) {
		return text
	}
	path := regexp.MustCompile(`(^|[^\w./-])` + regexp.QuoteMeta(from) + `($|[^\w.-])`)
	return path.ReplaceAllString(text, "${1}"+strings.ReplaceAll(to, "$", "$$")+"${2}")
}

// Resolve returns the path of a file that is named relative to dir. It does not change an absolute or empty path.
func Resolve(dir, path string) string {
	if dir == "" || path == "" || filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}
