package agent

import (
	"encoding/binary"
	"maps"
	"slices"

	"golang.org/x/sys/unix"
)

// readWatch finds out which of some files are read, with inotify(7). It notices nothing if the user has no watches
// left. The zero value watches no file.
type readWatch struct {
	fd      int
	paths   map[int]string // by watch; nil until fd is open
	wasRead map[string]bool
}

// add watches a file from now on.
func (w *readWatch) add(path string) {
	if w.paths == nil {
		fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
		if err != nil {
			return
		}
		*w = readWatch{fd: fd, paths: make(map[int]string), wasRead: make(map[string]bool)}
	}
	if watch, err := unix.InotifyAddWatch(w.fd, path, unix.IN_ACCESS|unix.IN_ONESHOT); err == nil {
		w.paths[watch] = path
	}
}

// forget ends all watches, so that the agent can read the files itself.
func (w *readWatch) forget() {
	w.drain()
	for watch := range w.paths {
		_, _ = unix.InotifyRmWatch(w.fd, uint32(watch)) // it has ended already if its file was read or removed
	}
	clear(w.paths)
}

// read returns the files that were read while they were watched.
func (w *readWatch) read() []string {
	w.drain()
	return slices.Collect(maps.Keys(w.wasRead))
}

func (w *readWatch) drain() {
	var event [unix.SizeofInotifyEvent]byte // the events of a file have no name
	for w.paths != nil {
		if n, _ := unix.Read(w.fd, event[:]); n != len(event) {
			return
		}
		watch := int(int32(binary.NativeEndian.Uint32(event[0:])))
		mask := binary.NativeEndian.Uint32(event[4:])
		if path, watched := w.paths[watch]; watched && mask&unix.IN_ACCESS != 0 {
			w.wasRead[path] = true
		}
	}
}

func (w *readWatch) close() {
	if w.paths != nil {
		_ = unix.Close(w.fd) // it was only read
		w.paths = nil
	}
}
