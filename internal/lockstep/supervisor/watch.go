//go:build linux && amd64

package supervisor

import (
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// maxWatchedData is how much of a read or a write is searched for a key.
const maxWatchedData = 64 << 10

// watchCall records the call that a thread is about to make, if the job asks for it. The thread notices nothing.
func (s *supervisor) watchCall(t *thread) {
	w := s.job.Watch
	if w == nil || t.process.family == nil || t.isAtEnd {
		return
	}
	c := calls.Call{At: time.Unix(0, s.now+s.epoch).Sub(w.Started), Thread: t.innerID}
	switch t.Call() {
	case unix.SYS_READ, unix.SYS_READV, unix.SYS_RECVFROM, unix.SYS_RECVMSG:
		c.Action = calls.Received
	case unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_SENDTO, unix.SYS_SENDMSG, unix.SYS_PWRITE64, unix.SYS_PWRITEV:
		c.Action = calls.Sent
	case unix.SYS_RENAME:
		s.watchRename(plain(0).load(t), plain(1).load(t), c.At)
		return
	case unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2:
		s.watchRename(at(0).load(t), at(2).load(t), c.At)
		return
	default:
		return
	}
	c.Object = t.process.nameOf(t.Arg(0))
	isFile := filepath.IsAbs(c.Object)
	switch {
	case isFile && c.Action == calls.Sent:
		c.Action = calls.Wrote
	case !strings.HasPrefix(c.Object, "socket:"):
		return
	}
	if c.Node = s.hostOf(t.process); !w.Wants(c.Action, c.Node, c.At) {
		return
	}
	c.HasKey = w.HasKey(t.watchedData(c.Action))
	c.Name = callName(strconv.FormatUint(t.Call(), 10))
	c.ThreadName = strings.TrimSpace(string(t.File("comm")))
	s.calls = append(s.calls, c)
}

// watchRename lets the recorded writes follow their file, because a power failure reports it by its last name.
func (s *supervisor) watchRename(from, to string, at time.Duration) {
	for i := range s.calls {
		if c := &s.calls[i]; c.Object == from && s.job.Watch.Wants(calls.Wrote, c.Node, at) {
			c.Object = to
		}
	}
}

// watchedData returns the beginning of what a thread will receive, or of what it writes to a file from one buffer.
func (t *thread) watchedData(action calls.Action) []byte {
	if action == calls.Wrote && (t.Call() == unix.SYS_WRITE || t.Call() == unix.SYS_PWRITE64) {
		data := make([]byte, min(t.Arg(2), maxWatchedData))
		t.Read(t.Arg(1), data)
		return data
	}
	if action != calls.Received {
		return nil
	}
	own := t.process.copyDescriptor(int(int32(t.Arg(0))))
	if own < 0 {
		return nil
	}
	defer closeDescriptor(own)
	// A read from a socket without data would take the error that is meant for the thread.
	waiting, _ := unix.IoctlGetInt(own, unix.SIOCINQ)
	if waiting <= 0 {
		return nil
	}
	data := make([]byte, min(waiting, maxWatchedData))
	n, _, _ := unix.Recvfrom(own, data, unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return data[:max(n, 0)]
}
