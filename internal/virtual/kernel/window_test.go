//go:build linux

package kernel

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// withWindow returns the descriptor of a file that has a window, and the durable content "synced".
func (p testProcess) withWindow(name string) int {
	fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_RDWR|unix.O_CREAT, 0o644)
	p.call(unix.SYS_MMAP, 0, pageSize, unix.PROT_READ, unix.MAP_SHARED, fd, 0)
	for range overwritesForWindow + 1 {
		p.call(unix.SYS_PWRITE64, fd, "synced", 6, 0)
	}
	p.call(unix.SYS_SYNC)
	if p.descriptors[fd].object.(*file).window.memory == nil {
		p.t.Fatal("the file has no window")
	}
	return fd
}

func TestWritesThroughAWindowAreVisibleAndLostWithThePower(t *testing.T) {
	onHost(t, ".", 1, func(p testProcess) {
		fd := p.withWindow("db")
		p.call(unix.SYS_PWRITE64, fd, "YN", 2, 1)
		p.call(unix.SYS_PWRITE64, fd, "D!", 2, 5)
		if got := p.read(fd); got != "sYNceD!" {
			t.Errorf("the process reads %q", got)
		}
		if err := p.host.Kill(faultspec.PowerAll); err != nil {
			t.Fatal(err)
		}
		if got := p.realContent("db"); got != "synced" {
			t.Errorf("%q has survived", got)
		}
	})
}

func TestAWriteSucceedsIfThePageOfItsWindowIsMissing(t *testing.T) {
	onHost(t, ".", 1, func(p testProcess) {
		fd := p.withWindow("db")
		if err := os.Truncate(filepath.Join(p.host.Dir(), "db"), 0); err != nil {
			t.Fatal(err)
		}
		p.call(unix.SYS_PWRITE64, fd, "new", 3, 0)
		if got := p.realContent("db"); got != "new" {
			t.Errorf("the file has %q", got)
		}
	})
}
