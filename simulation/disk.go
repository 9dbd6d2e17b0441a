package simulation

import (
	"os"
	"path/filepath"
	"strconv"
	"sync"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/raftnode/files/crashfs"
)

// host is the machine of a node. It outlives the node's processes.
type host struct {
	name  string
	clock *clock
	root  func() (string, error) // makes a real directory for those of all nodes

	mu   sync.Mutex // guards the rest; never held while a goroutine waits for time
	disk *crashfs.FS
	boot int  // counts the times that a process was killed
	used bool // the present process has a directory
}

func (h *host) boots() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.boot
}

func (h *host) isUsed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.used
}

// directory returns the directory of a process. That of a killed one is not read again.
func (h *host) directory(boot int) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	dir, err := h.path(boot)
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		panic(err) // the test cannot continue
	}
	h.used = h.used || boot == h.boot
	return dir
}

func (h *host) path(boot int) (string, error) {
	root, err := h.root()
	return filepath.Join(root, h.name+"-"+strconv.Itoa(boot)), err
}

// keep gives the next process the files as they are now, or as a power failure leaves them: lost is as for
// [cluster.kill]. What the killed process still does with its own has no effect.
func (h *host) keep(lost string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk = h.disk.Clone()
	switch lost {
	case "":
	case faultspec.PowerAll:
		h.disk.RestartSynced()
	default:
		h.disk.Restart()
	}
	h.boot++
	if !h.used {
		return nil
	}
	from, err := h.path(h.boot - 1)
	if err != nil {
		return err
	}
	to, err := h.path(h.boot)
	if err != nil {
		return err
	}
	return os.CopyFS(to, os.DirFS(from))
}

// disk is a file system whose changes wait while the node is paused.
type disk struct {
	files.FS
	node *Node
}

func (d disk) Create(path string) (files.File, error) {
	d.node.Pass()
	return d.opened(d.FS.Create(path))
}

func (d disk) OpenFile(path string) (files.File, error) { return d.opened(d.FS.OpenFile(path)) }

func (d disk) opened(f files.File, err error) (files.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f, d.node}, nil
}

func (d disk) Rename(from, to string) error {
	d.node.Pass()
	return d.FS.Rename(from, to)
}

func (d disk) Remove(path string) error {
	d.node.Pass()
	return d.FS.Remove(path)
}

type file struct {
	files.File
	node *Node
}

func (f file) WriteAt(p []byte, offset int64) (int, error) {
	f.node.Pass()
	return f.File.WriteAt(p, offset)
}

func (f file) Sync() error {
	f.node.Pass()
	return f.File.Sync()
}
