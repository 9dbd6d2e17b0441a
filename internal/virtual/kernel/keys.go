//go:build linux

package kernel

import (
	"io"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// keyWatch finds the keys of a script in the files of a host.
type keyWatch struct {
	*keyscan.Watcher      // nil until [Host.Keys] is called
	isExpected       bool // so the real files must be open for reading too
	isMapped         bool // a process can write to a file without a system call
}

// ExpectKeys must be called before the first process starts, if [Host.Keys] will be called.
func (h *Host) ExpectKeys() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk.keys.isExpected = true
}

// Keys returns what has happened to the keys of a script since the first call, without a number of changes that the
// caller has already. The path of files is one that the processes see. Keys takes no time and changes nothing for them.
func (h *Host) Keys(files keyscan.Directory, skipped int) keyscan.Report {
	h.mu.Lock()
	defer h.mu.Unlock()
	keys := &h.disk.keys
	if keys.Watcher == nil {
		h.disk.flushAll()
		files.Path = h.private(files.Path)
		began := time.Now()
		keys.Watcher = keyscan.New(files, func() time.Duration { return time.Since(began) }, true)
	}
	keys.readMapped()
	report := keys.Report(skipped)
	report.Partial = report.Partial || keys.isMapped // such a write is found only later
	return report
}

func (k *keyWatch) readMapped() {
	if k.isMapped {
		k.AllChanged()
	}
}

// noteKeys is called after a change of the bytes between two offsets.
func (f *file) noteKeys(c change, from, to int64) {
	if c.resizes && from < to {
		to = keyscan.End
	}
	var content io.ReaderAt = f
	if c.resizes {
		// The whole file may be searched again, and only a descriptor can skip its holes.
		content = keyscan.Descriptor(f.fd)
	}
	f.process.host.disk.keys.Wrote(f.inode.real, content, from, to)
}
