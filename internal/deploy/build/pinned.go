package build

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// PinnedPrefix begins the names of the temporary directories of [Pinned].
const PinnedPrefix = "capsize-files-"

// Pinned has a copy of each file as the first host has received it, so that all later hosts get the same. A search
// needs that, because the install command of another checker overwrites the programs. The zero value is empty, and it
// is safe for concurrent use.
type Pinned struct {
	mu sync.Mutex
	// dir is nil until the first copy.
	dir *scratch.Dir
	// copies has the path of each copy, by that of its original.
	copies map[string]string
}

// Remove removes the copies.
func (p *Pinned) Remove() {
	if p.dir != nil {
		_ = p.dir.Remove() // The next search removes what remains.
	}
}

// pathOf returns the file that hosts get for a path. That is the path itself if p is nil.
func (p *Pinned) pathOf(path string) (string, error) {
	checker, _ := os.Executable() // It is large, and no command changes it.
	if p == nil || path == checker {
		return path, nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.copies[path] == "" {
		copied, err := p.copy(path)
		if err != nil {
			return "", fmt.Errorf("keep a copy of %s for the search: %w", path, err)
		}
		p.copies[path] = copied
	}
	return p.copies[path], nil
}

func (p *Pinned) copy(path string) (copied string, err error) {
	if p.dir == nil {
		p.dir, err = scratch.New(os.TempDir(), PinnedPrefix)
		if err != nil {
			return "", err
		}
		p.copies = make(map[string]string)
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
