package local

import (
	"context"
	"debug/elf"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// copies has the latest copy of each compiled program, so that further hosts get a hard link to it. Copying the
// programs for every node would be the checker's largest cost in a search. The original is never linked, because
// a run must not change it. A node cannot change a copy either, as long as another one runs it.
type copies struct {
	mu     sync.Mutex // is held during a copy, for which the other hosts of a cluster wait
	latest map[string]programCopy
}

// programCopies are those of all clusters of this process.
var programCopies = copies{latest: make(map[string]programCopy)}

type programCopy struct {
	path           string
	original, copy os.FileInfo // when it was made
}

// put copies a file, unless it is a program of which an unchanged copy still exists.
func (c *copies) put(ctx context.Context, from, to string, mode os.FileMode) error {
	original, err := os.Stat(from)
	if err != nil || mode&0o111 == 0 || !isCompiled(from) {
		return copyFile(ctx, from, to, mode)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.latest[from].linkTo(to, original, mode) {
		if err := copyFile(ctx, from, to, mode); err != nil {
			return err
		}
	}
	made, err := os.Stat(to)
	if err != nil {
		return err
	}
	c.latest[from] = programCopy{path: to, original: original, copy: made}
	return nil
}

// linkTo reports whether it has made a link to a copy that equals the original.
func (p programCopy) linkTo(path string, original os.FileInfo, mode os.FileMode) bool {
	now, err := os.Stat(p.path)
	if err != nil || !isUnchanged(p.original, original) || !isUnchanged(p.copy, now) || now.Mode().Perm() != mode.Perm() {
		return false
	}
	return os.MkdirAll(filepath.Dir(path), 0o755) == nil && os.Link(p.path, path) == nil
}

func isUnchanged(before, now os.FileInfo) bool {
	return os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime())
}

// isCompiled reports whether a file is a program for Linux. A script is small, and can be written while it runs.
func isCompiled(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // only read
	magic := make([]byte, len(elf.ELFMAG))
	_, err = io.ReadFull(file, magic)
	return err == nil && string(magic) == elf.ELFMAG
}
