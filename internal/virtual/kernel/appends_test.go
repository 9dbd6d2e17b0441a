//go:build linux

package kernel

import (
	"os"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func (p testProcess) read(fd int) string {
	p.t.Helper()
	buffer := make([]byte, 100)
	return string(buffer[:p.call(unix.SYS_READ, fd, unsafe.Pointer(&buffer[0]), len(buffer))])
}

func (p testProcess) realContent(name string) string {
	content, _ := os.ReadFile(filepath.Join(p.host.Dir(), name)) // a missing file is compared like an empty one
	return string(content)
}

func TestNoReaderNoticesThatAnAppendIsDelayed(t *testing.T) {
	const line = "a line"
	// Each reader prepares before the append, and returns a function that gives the number of bytes after it.
	for name, reader := range map[string]func(p testProcess, writer int) func() int{
		"a descriptor that was open": func(p testProcess, _ int) func() int {
			fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "log", unix.O_RDONLY)
			return func() int { return len(p.read(fd)) }
		},
		"a new descriptor": func(p testProcess, _ int) func() int {
			return func() int { return len(p.read(p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "log", unix.O_RDONLY))) }
		},
		"fstat": func(p testProcess, writer int) func() int {
			return func() int {
				var stat unix.Stat_t
				p.call(unix.SYS_FSTAT, writer, unsafe.Pointer(&stat))
				return int(stat.Size)
			}
		},
		"stat": func(p testProcess, _ int) func() int {
			return func() int {
				stat, _ := p.statAt(unix.AT_FDCWD, "log", 0)
				return int(stat.Size)
			}
		},
		"a mapping": func(p testProcess, _ int) func() int {
			fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "log", unix.O_RDONLY)
			p.call(unix.SYS_MMAP, 0, pageSize, unix.PROT_READ, unix.MAP_SHARED, fd, 0)
			return func() int { return len(p.realContent("log")) }
		},
		"the next process": func(p testProcess, _ int) func() int {
			return func() int { return len(p.restart().realContent("log")) }
		},
		"the simulator": func(p testProcess, _ int) func() int {
			return func() int {
				content, _ := p.host.ReadFile("log")
				return len(content)
			}
		},
	} {
		onHost(t, "data", 1, func(p testProcess) {
			writer := p.create("log", "", unix.O_APPEND)
			size := reader(p, writer)
			p.call(unix.SYS_WRITE, writer, line, len(line))
			if got := size(); got != len(line) {
				t.Errorf("%s finds %d bytes", name, got)
			}
		})
	}
}

func TestDelayedAppendsKeepTheirOrderAmongOtherWrites(t *testing.T) {
	onHost(t, "data", 1, func(p testProcess) {
		first := p.create("log", "one ", unix.O_APPEND)
		if got := p.realContent("log"); got != "" {
			t.Errorf("%q was not delayed", got)
		}
		second := p.create("log", "two ", unix.O_APPEND)
		overwriting := p.create("log", "", 0)
		p.call(unix.SYS_WRITE, first, "three ", 6)
		p.call(unix.SYS_WRITE, overwriting, "ONE TWO T", 9)
		p.call(unix.SYS_WRITE, second, "four", 4)
		p.kill("")
		if got := p.realContent("log"); got != "ONE TWO Three four" {
			t.Errorf("the file has %q", got)
		}
	})
}

func TestAPowerFailureUndoesADelayedAppendThatWasMovedIntoTheData(t *testing.T) {
	onHost(t, "data", 1, func(p testProcess) {
		p.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "data", 0o755)
		fd := p.create("log", "synced", unix.O_APPEND)
		p.call(unix.SYS_FSYNC, fd)
		p.call(unix.SYS_WRITE, fd, " and not", 8)
		p.call(unix.SYS_RENAMEAT, unix.AT_FDCWD, "log", unix.AT_FDCWD, "data/log")
		p.call(unix.SYS_FSYNC, p.call(unix.SYS_OPENAT, unix.AT_FDCWD, "data", unix.O_RDONLY))
		p.kill(faultspec.PowerAll)
		if got := p.realContent("data/log"); got != "synced" {
			t.Errorf("the file has %q", got)
		}
	})
}
