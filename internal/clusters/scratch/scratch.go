// Package scratch creates temporary directories that are removed soon even if their process is
// killed: a killed process cannot remove its directory, so the next process that creates one in the
// same parent does.
//
// A directory is in use while a process holds its lock (flock(2)): the process that created it, or
// a program that was started with [Dir.Lend]. The kernel releases the lock when the last of them
// ends, and the lock works across all containers that share the directory.
package scratch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

const (
	// suffix marks the names of directories that have a lock.
	suffix = ".held"

	tries       = 10
	removeLimit = 2 * time.Second // for the children of a killed process to end
	removeEvery = 20 * time.Millisecond
)

// Dir is a temporary directory.
type Dir struct {
	Path string
	lock *os.File
}

// New creates a directory in parent whose name begins with prefix. It first removes those that
// killed processes left there.
func New(parent, prefix string) (*Dir, error) {
	_, _ = Clean(parent, prefix) // errors do not affect the new directory
	for range tries {
		path, err := os.MkdirTemp(parent, prefix+"*"+suffix)
		if err != nil {
			return nil, err
		}
		lock, locked, err := tryLock(path)
		if err == nil && locked {
			return &Dir{Path: path, lock: lock}, nil
		}
		// Another process removed the directory between its creation and its lock.
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), os.RemoveAll(path))
		}
	}
	return nil, fmt.Errorf("make a temporary directory in %s: other processes removed %d of them at once", parent, tries)
}

// tryLock locks a directory, and reports whether it succeeded and the directory still exists. On a
// file system without locks it succeeds: no other process can lock the directory there, so none
// removes it.
func tryLock(path string) (*os.File, bool, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, false, err
	}
	err = platform.TryLock(file)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, false, file.Close()
	}
	held, err := file.Stat()
	if err == nil {
		var there fs.FileInfo
		if there, err = os.Stat(path); err == nil && os.SameFile(held, there) {
			return file, true, nil
		}
	}
	return nil, false, errors.Join(err, file.Close())
}

// Lend makes a program, such as the go command, put its temporary files into the directory. The
// directory then stays in use until the program and its children have ended, even if this process
// is killed.
func (d *Dir) Lend(program *exec.Cmd) {
	if program.Env == nil {
		program.Env = os.Environ()
	}
	temporary := filepath.Join(d.Path, "tmp") // a subdirectory, because go ignores a go.mod in TMPDIR itself
	_ = os.Mkdir(temporary, 0o700)            // it may exist; if it is missing, the program reports that
	program.Env = append(program.Env, "TMPDIR="+temporary, "GOTMPDIR="+temporary)
	platform.Inherit(program, d.lock)
}

// Remove removes the directory and its content.
func (d *Dir) Remove() error { return errors.Join(remove(d.Path), d.lock.Close()) }

// remove retries for a short time, because the children of a killed program may still write.
func remove(path string) error {
	for end := time.Now().Add(removeLimit); ; time.Sleep(removeEvery) {
		err := os.RemoveAll(path)
		if err == nil || time.Now().After(end) {
			return err
		}
	}
}

// Clean removes the unused directories in parent whose names begin with prefix, and returns their paths.
func Clean(parent, prefix string) (removed []string, err error) {
	entries, err := os.ReadDir(parent)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var problems []error
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), prefix) || !strings.HasSuffix(entry.Name(), suffix) {
			continue
		}
		path := filepath.Join(parent, entry.Name())
		gone, err := discard(path)
		if err != nil {
			problems = append(problems, fmt.Errorf("remove %s: %w", path, err))
		} else if gone {
			removed = append(removed, path)
		}
	}
	return removed, errors.Join(append(problems, err)...)
}

func discard(path string) (bool, error) {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer func() { _ = file.Close() }() // only locked
	if platform.TryLock(file) != nil {
		return false, nil // in use, or the file system has no locks
	}
	return true, remove(path)
}
