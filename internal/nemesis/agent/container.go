package agent

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// isFixedData reports whether a data directory is outside of the run's directory, and the agent may change it
// nevertheless. That is only so in a container, because any other host has files that do not belong to the run.
func (h *Hello) isFixedData(dir string) bool {
	return h.Container && filepath.IsAbs(dir) && !isWithin(h.Dir, dir) && !isWithin(dir, h.Dir)
}

// isWithin reports whether a path is a directory or lies below it.
func isWithin(dir, path string) bool {
	name, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(name)
}

// emptyDirectory removes what a directory contains. It replaces moveAside for data at a fixed path, which is often the
// mount point of a volume and then cannot be renamed.
func emptyDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	return err
}

// placedMarker exists in a container that has got its files. They are placed only once, because a node may edit them.
const placedMarker = "/.capsize-files"

// placeFiles copies the files that belong at fixed paths of a container to those paths.
func (h *Hello) placeFiles() error {
	staged := filepath.Join(h.Dir, declared.FixedFiles)
	if !h.Container || !files.Exists(staged) || files.Exists(placedMarker) {
		return nil
	}
	err := filepath.WalkDir(staged, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		return placeFile(path, path[len(staged):])
	})
	if err != nil {
		return fmt.Errorf("copy files to their absolute paths: %w", err)
	}
	return os.WriteFile(placedMarker, nil, 0o644)
}

func placeFile(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // The file is only read.
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return files.Replace(to, info.Mode(), func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}
