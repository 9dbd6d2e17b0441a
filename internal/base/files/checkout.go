package files

import (
	"os"
	"path/filepath"
)

// Checkout returns the root of the git working tree that has a directory, which must be absolute. It reports whether
// there is one.
func Checkout(dir string) (root string, found bool) {
	for !Exists(filepath.Join(dir, ".git")) {
		if dir == filepath.Dir(dir) {
			return "", false
		}
		dir = filepath.Dir(dir)
	}
	return dir, true
}

// Same reports whether two paths lead to the same existing file or directory.
func Same(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}
