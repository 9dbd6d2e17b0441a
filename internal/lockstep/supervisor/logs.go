//go:build linux && amd64

package supervisor

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/logfile"
)

// This file follows the logs of the hosts. A program writes to a pipe, which its keeper later copies to a file. Only
// the supervisor knows when each line was written, and only it can save the file when a run ends early.

// hostLog is the log of one host, through all starts of its program.
type hostLog struct {
	path string
	// keeper reads the pipe, which has that name, from the descriptor fd.
	keeper *process
	pipe   string
	fd     int
	// copied is the size of the file once the keeper has written what it has read.
	copied int64
	// arrivals covers the log before the latest write, which began at lastOffset and lastTime.
	arrivals   logfile.Arrivals
	lastOffset int64
	lastTime   time.Time
}

// followLog answers [guest.FollowLog].
func (s *supervisor) followLog(keeper *process, fd int, path string) {
	now := time.Unix(0, s.now+s.epoch)
	at := slices.IndexFunc(s.logs, func(l *hostLog) bool { return l.path == path })
	if at < 0 {
		at = len(s.logs)
		s.logs = append(s.logs, &hostLog{path: path, lastTime: now})
	}
	for _, former := range s.logs {
		if former.keeper == keeper { // a keeper runs one program after the other
			former.keeper = nil
		}
	}
	l := s.logs[at]
	var size int64
	if info, err := os.Stat(path); err == nil {
		size = info.Size()
	}
	l.beginPart(min(l.copied, size), now)
	l.keeper = keeper
	l.pipe = keeper.nameOf(uint64(fd))
	l.fd = fd
	l.copied = size
}

// beginPart notes that the log is written from an offset on.
func (l *hostLog) beginPart(offset int64, now time.Time) {
	l.arrivals.Add(offset, l.lastTime, l.lastTime)
	l.lastOffset = offset
	l.lastTime = now
}

// openPipe returns a copy of the keeper's descriptor, or -1 if the keeper has closed it.
func (l *hostLog) openPipe() int {
	if l.keeper == nil || l.keeper.isDying || l.keeper.nameOf(uint64(l.fd)) != l.pipe {
		return -1
	}
	return l.keeper.copyDescriptor(l.fd)
}

// unread returns the number of bytes in the pipe.
func (l *hostLog) unread() int64 {
	own := l.openPipe()
	if own < 0 {
		return 0
	}
	defer closeDescriptor(own)
	count, _ := unix.IoctlGetInt(own, unix.TIOCINQ) // it cannot fail for a pipe
	return int64(count)
}

// noticeLogWrite is called once for each write to a pipe, before that begins.
func (s *supervisor) noticeLogWrite(t *thread) {
	if len(s.logs) == 0 || t.process.file == s.root.file {
		return
	}
	name := t.process.nameOf(t.Arg(0))
	for _, l := range s.logs {
		if l.pipe == name {
			l.beginPart(l.copied+l.unread(), time.Unix(0, s.now+s.epoch))
		}
	}
}

// noticeLogRead is called before the kernel performs a call.
func (s *supervisor) noticeLogRead(t *thread) {
	for _, l := range s.logs {
		if l.keeper == t.process && t.Call() == unix.SYS_READ && int(t.Arg(0)) == l.fd {
			l.copied += min(l.unread(), int64(t.Arg(2)))
		}
	}
}

// hostOf returns the host whose keeper has started a process or one of its ancestors, or "".
func (s *supervisor) hostOf(p *process) string {
	for pid := p.pid; pid != 0; {
		for _, l := range s.logs {
			if l.keeper != nil && l.keeper.pid == pid {
				return l.host(s.job.Hosts)
			}
		}
		at := slices.IndexFunc(s.processes, func(other *process) bool { return other.pid == pid })
		if at < 0 || s.processes[at].isDying {
			break
		}
		pid = s.processes[at].parentID()
	}
	return ""
}

func (l *hostLog) host(hosts string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(l.path, hosts+"/"), "/")
	return name
}

// saveLogs saves the times of the lines. If the supervisor has given up, nobody else has saved the logs themselves.
func (s *supervisor) saveLogs() (err error) {
	if s.job.SavedLogs == "" {
		return nil
	}
	for _, l := range s.logs {
		saved := filepath.Join(s.job.SavedLogs, l.host(s.job.Hosts), filepath.Base(l.path))
		if s.result.Failure != "" {
			err = errors.Join(err, l.save(saved))
		}
		if files.Exists(saved) {
			l.beginPart(max(l.copied+l.unread(), l.lastOffset+1), l.lastTime)
			err = errors.Join(err, l.arrivals.Save(saved))
		}
	}
	return err
}

// save copies the log, and what is still in the pipe.
func (l *hostLog) save(to string) error {
	text, err := os.ReadFile(l.path)
	if err != nil { // the run has removed its hosts, and has saved their logs before
		return nil
	}
	if unread := l.unread(); unread > 0 {
		pipe := os.NewFile(uintptr(l.openPipe()), l.pipe)
		rest, _ := io.ReadAll(io.LimitReader(pipe, unread)) // these bytes are there
		_ = pipe.Close()                                    // it was only read
		text = append(text, rest...)
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o644)
}
