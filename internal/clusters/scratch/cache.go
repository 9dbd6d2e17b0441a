package scratch

import (
	"os"
	"path/filepath"
)

// CacheDir returns the directory for everything that is built or downloaded for runs: below the user's cache, or
// below the temporary directory if the user has none.
func CacheDir() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "capsize")
}
