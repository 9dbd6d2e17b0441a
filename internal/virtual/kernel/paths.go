//go:build linux

package kernel

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// A process sees its own directory under a fixed name, and the other files of this machine where they are. It changes
// only private copies of those, so that nodes do not share a fixed path, and the machine stays as it was. In this
// package a path is what the process sees, unless it is called real.

// The directories below the root of a host.
const (
	workingDir = "node"
	privateDir = "outside" // what the host has changed outside of its directory
	trashDir   = "trash"
)

// maxLinks is the number of symbolic links that Linux follows in one path.
const maxLinks = 40

func isBelow(dir, path string) bool {
	rest, begins := strings.CutPrefix(path, dir)
	return begins && (rest == "" || rest[0] == '/')
}

// Dir returns the real working directory of the host's processes.
func (h *Host) Dir() string { return filepath.Join(h.root, workingDir) }

// Shown returns a real path as the host's processes see it, which is the same in every run.
func (h *Host) Shown(path string) string {
	if !isBelow(h.root, path) {
		return path
	}
	below := path[len(h.root):]
	if isBelow("/"+privateDir, below) {
		return filepath.Join("/", below[len("/"+privateDir):])
	}
	return h.shownRoot() + below
}

func (h *Host) shownRoot() string { return "/capsize-" + h.name }

func (h *Host) isOwn(path string) bool { return isBelow(h.shownRoot(), path) }

// private returns the real path at which the host has a file if it has written it.
func (h *Host) private(path string) string {
	if h.isOwn(path) {
		return h.root + path[len(h.shownRoot()):]
	}
	return filepath.Join(h.root, privateDir, path)
}

// Claim returns the real path at which the simulation can create a file or a directory for the host's processes. Like a
// mount, it hides whatever this machine has at that path.
func (h *Host) Claim(path string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.isOwn(path) {
		h.removed[path] = true
	}
	return h.private(path)
}

// seesMachine reports whether the host sees this machine's file at a path, unless it has a private one.
func (h *Host) seesMachine(path string) bool {
	if h.isOwn(path) || isGenerated(path) {
		return false
	}
	for ; path != "/"; path = filepath.Dir(path) {
		if h.removed[path] {
			return false
		}
	}
	return true
}

// forReading returns the real path of a file that does not change.
func (h *Host) forReading(path string) string {
	private := h.private(path)
	if h.seesMachine(path) && isMissing(private) {
		return path
	}
	return private
}

func exists(realPath string) bool { return unix.Lstat(realPath, new(unix.Stat_t)) == nil }

// isMissing is false if a file stands where the path needs a directory, because that hides what the machine has there.
func isMissing(realPath string) bool {
	return errors.Is(unix.Lstat(realPath, new(unix.Stat_t)), syscall.ENOENT)
}

// forChanging returns the real path of a file that changes. If it is the machine's, it is copied first.
func (h *Host) forChanging(path string) (string, error) {
	private := h.private(path)
	if !h.seesMachine(path) || !isMissing(private) {
		return private, nil
	}
	if path != "/" {
		if _, err := h.forChanging(filepath.Dir(path)); err != nil {
			return "", err
		}
	}
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return private, nil
	}
	if err != nil {
		return "", err
	}
	return private, copyEntry(path, private, info.Mode())
}

// errSpecialFile is the result of copying a device, a pipe or a socket.
var errSpecialFile = errors.New("a special file")

// forChanging is that of the host, and refuses the files that cannot be copied.
func (p *Process) forChanging(path string) (string, error) {
	realPath, err := p.host.forChanging(path)
	if errors.Is(err, errSpecialFile) {
		return "", p.refuseWith(syscall.EPERM, "changing the special file "+path)
	}
	return realPath, err
}

// copyEntry copies a file or a link, or creates an empty directory for a directory.
func copyEntry(from, to string, mode fs.FileMode) error {
	switch mode.Type() {
	case fs.ModeDir:
		return os.Mkdir(to, mode.Perm()|0o700)
	case fs.ModeSymlink:
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	case 0:
		return copyFile(from, to, mode.Perm())
	}
	return errSpecialFile
}

func copyFile(from, to string, mode fs.FileMode) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }() // it is only read
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}

// realPathOf returns the present name of a real descriptor.
func realPathOf(fd int) string {
	path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd)) // the descriptor is open
	return path
}

// resolve returns the absolute path, without symbolic links, that a name means in the directory of a descriptor. The
// last component may remain a link, unless follow is set.
func (p *Process) resolve(dir int, name string, follow bool) (string, error) {
	base := p.cwd
	switch {
	case name == "":
		return "", syscall.ENOENT
	case name[0] == '/':
		base = "/"
		name = p.host.Shown(name)
	case dir != unix.AT_FDCWD:
		d := p.descriptors[dir]
		if d == nil {
			return "", syscall.EBADF
		}
		f, isFile := d.object.(*file)
		if !isFile {
			return "", syscall.ENOTDIR
		}
		base = f.path()
	}
	path, err := p.walk(base, name, follow)
	if err == nil && isGenerated(path) && !exists(p.host.private(path)) {
		return "", p.refuseGenerated(path)
	}
	if err == nil && (strings.HasSuffix(name, "/") || strings.HasSuffix(name, "/.")) {
		if err := p.host.checkDirectory(path); errors.Is(err, syscall.ENOTDIR) {
			return "", err
		}
	}
	return path, err
}

func (h *Host) checkDirectory(path string) error {
	return unix.Stat(h.forReading(path)+"/", new(unix.Stat_t))
}

// walk follows the links itself, because the real kernel would follow them out of the host's private files.
func (p *Process) walk(current, rest string, follow bool) (string, error) {
	for links := 0; rest != ""; {
		part, after, isInner := strings.Cut(rest, "/")
		rest = after
		if part == "" || part == "." {
			continue
		}
		if part == ".." {
			if err := p.host.checkDirectory(current); err != nil {
				return "", err
			}
			current = filepath.Dir(current)
			continue
		}
		next := strings.TrimSuffix(current, "/") + "/" + part
		target, err := p.readLink(next)
		switch {
		case err != nil:
			return "", err
		case target == "" || !isInner && !follow:
			current = next
			continue
		case links == maxLinks:
			return "", syscall.ELOOP
		case target[0] == '/':
			current = "/"
		}
		links++
		if isInner {
			target += "/" + rest
		}
		rest = target
	}
	return current, nil
}

// readLink returns the target of a symbolic link, or "" for any other path.
func (p *Process) readLink(path string) (string, error) {
	h := p.host
	if h.isOwn(path) && !h.hasLinks || p.device(path) != nil {
		return "", nil
	}
	if isGenerated(path) {
		if err := p.generate(path); err != nil {
			return "", err
		}
	}
	target, _ := os.Readlink(h.forReading(path)) // the call that uses the path reports other errors
	return target, nil
}
