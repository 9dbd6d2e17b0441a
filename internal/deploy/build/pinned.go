package build

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// PinnedPrefix begins the names of the temporary directories of [PinFiles].
const PinnedPrefix = "capsize-files-"

// pinnedFiles has a copy of each file that a host has received.
type pinnedFiles struct {
	mu     sync.Mutex
	dir    *scratch.Dir      // nil until the first copy
	copies map[string]string // by the path of the original
}

type pinnedKey struct{}

// PinFiles returns a context in which every host gets a file as the first host has received it. A search needs that,
// because the install command of another checker overwrites the programs. release removes the copies.
func PinFiles(ctx context.Context) (pinning context.Context, release func()) {
	pinned := &pinnedFiles{copies: make(map[string]string)}
	return context.WithValue(ctx, pinnedKey{}, pinned), func() {
		if pinned.dir != nil {
			_ = pinned.dir.Remove() // the next search removes what remains
		}
	}
}

// pinnedPath returns the file that hosts get for a path.
func pinnedPath(ctx context.Context, path string) (string, error) {
	pinned, pins := ctx.Value(pinnedKey{}).(*pinnedFiles)
	checker, _ := os.Executable() // it is large, and no command changes it
	if !pins || path == checker {
		return path, nil
	}
	pinned.mu.Lock()
	defer pinned.mu.Unlock()
	if pinned.copies[path] == "" {
		copied, err := pinned.copy(path)
		if err != nil {
			return "", fmt.Errorf("keep a copy of %s for the search: %w", path, err)
		}
		pinned.copies[path] = copied
	}
	return pinned.copies[path], nil
}

func (p *pinnedFiles) copy(path string) (copied string, err error) {
	if p.dir == nil {
		p.dir, err = scratch.New(os.TempDir(), PinnedPrefix)
		if err != nil {
			return "", err
		}
	}
	original, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = original.Close() }() // it was only read
	copied = filepath.Join(p.dir.Path, strconv.Itoa(len(p.copies)))
	return copied, files.Replace(copied, 0o600, func(w io.Writer) error {
		_, err := io.Copy(w, original)
		return err
	})
}
