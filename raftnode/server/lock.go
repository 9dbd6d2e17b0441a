package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// lockDir locks a data directory, so that only one process uses it. The kernel releases the lock
// when the process ends.
func lockDir(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	path := filepath.Join(dir, "lock")
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	if err := platform.TryLock(file); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w: is another node running with this data directory?", path, err),
			file.Close())
	}
	return file, nil
}
