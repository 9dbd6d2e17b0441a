//go:build linux

package kernel

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/simulation/network"
)

// testProcess is a process without a program, whose system calls a test makes.
type testProcess struct {
	*Process
	t *testing.T
}

func newTestProcess(t *testing.T, h *Host) testProcess {
	h.process = h.newProcess(Command{Args: []string{"node"}, Output: func(string) {}})
	return testProcess{h.process, t}
}

// onHost calls a function in a bubble. The host's directory is reached through a symbolic link, as TMPDIR can be.
func onHost(t *testing.T, data string, seed uint64, f func(p testProcess)) {
	t.Helper()
	root := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(t.TempDir(), root); err != nil {
		t.Fatal(err)
	}
	h, err := NewNetwork(network.New(seed), []string{"n1"}).NewHost("n1", root, data, seed)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		f(newTestProcess(t, h))
		if err := h.Close(); err != nil {
			t.Error(err)
		}
	})
}

func (p testProcess) kill(lost string) {
	p.t.Helper()
	if err := p.host.Kill(lost); err != nil {
		p.t.Fatal(err)
	}
}

func (p testProcess) restart() testProcess {
	p.kill("")
	return newTestProcess(p.t, p.host)
}

// try makes a system call. The arguments are numbers, texts and pointers.
func (p testProcess) try(trap uintptr, arguments ...any) (int, unix.Errno) {
	var args [6]uintptr
	var pointers [6]unsafe.Pointer
	for i, argument := range arguments {
		switch argument := argument.(type) {
		case string:
			pointers[i] = unsafe.Pointer(unsafe.StringData(argument + "\x00"))
		case unsafe.Pointer:
			pointers[i] = argument
		default:
			args[i] = uintptr(argument.(int))
		}
	}
	result, errno := p.Syscall(trap, args, pointers)
	runtime.KeepAlive(pointers)
	return int(result), unix.Errno(errno)
}

// call makes a system call that must succeed.
func (p testProcess) call(trap uintptr, arguments ...any) int {
	p.t.Helper()
	result, errno := p.try(trap, arguments...)
	if errno != 0 {
		p.t.Fatalf("the system call %d with %.40v: %v", trap, arguments, errno)
	}
	return result
}

func (p testProcess) create(name, content string, flags int) int {
	p.t.Helper()
	fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_CREAT|unix.O_WRONLY|flags, 0o644)
	p.call(unix.SYS_WRITE, fd, content, len(content))
	return fd
}

func TestAWriteThatCannotWaitDoesNotCopyAWholeBacklog(t *testing.T) {
	onHost(t, "", 1, func(p testProcess) {
		buffer := make([]byte, 64<<10)
		one := unix.Iovec{Base: &buffer[0]}
		one.SetLen(len(buffer))
		backlog := slices.Repeat([]unix.Iovec{one}, 256)
		var pipe [2]int32
		p.call(unix.SYS_PIPE2, unsafe.Pointer(&pipe), unix.O_NONBLOCK)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		written := p.call(unix.SYS_WRITEV, int(pipe[1]), unsafe.Pointer(&backlog[0]), len(backlog))
		runtime.ReadMemStats(&after)
		if copied := after.TotalAlloc - before.TotalAlloc; written != pipeSize || copied > 4*maxSend {
			t.Errorf("a pipe took %d bytes, for which %d were copied", written, copied)
		}
		file := p.create("backlog", "", unix.O_NONBLOCK)
		if written := p.call(unix.SYS_WRITEV, file, unsafe.Pointer(&backlog[0]), len(backlog)); written != 16<<20 {
			t.Errorf("a file took %d bytes, want all", written)
		}
	})
}

func TestOnlyARefusalThatNoProcessHasSurvivedIsSuspected(t *testing.T) {
	onHost(t, "", 1, func(p testProcess) {
		want := func(suspected bool, when string) {
			t.Helper()
			if got := p.suspectedRefusal(); strings.Contains(got, "inotify_init1") != suspected {
				t.Errorf("%s: %q", when, got)
			}
		}
		want(false, "without a refusal")
		p.try(unix.SYS_INOTIFY_INIT1)
		want(true, "at once")
		p = p.restart()
		time.Sleep(2 * survivalTime)
		p.try(unix.SYS_INOTIFY_INIT1)
		want(true, "after a process that was killed too early")
		time.Sleep(2 * survivalTime)
		want(false, "later")
		p = p.restart()
		p.try(unix.SYS_INOTIFY_INIT1)
		want(false, "at once, after a process that has survived it")
		p.print([]byte("watch: function not implemented\n"))
		want(true, "if the output ends with the error")
		p.print([]byte("the log is corrupt\n"))
		want(false, "if other output follows")
	})
	onHost(t, "", 1, func(p testProcess) {
		p.try(unix.SYS_INOTIFY_INIT1)
		p.host.NoteServing()
		if got := p.suspectedRefusal(); got != "" {
			t.Errorf("after the process has served: %q", got)
		}
	})
}

func TestAHostKnowsWhereItHasWritten(t *testing.T) {
	onHost(t, "data", 1, func(p testProcess) {
		p.call(unix.SYS_MKDIRAT, unix.AT_FDCWD, "data", 0o755)
		p.create("data/pid", "1000", 0)
		p.create("state", keyscan.ReadyKey, 0)
		p.create("config", "no key", 0)
		state := "/capsize-n1/node/state"
		if s := p.host.Storage(); s.Used || !slices.Contains(s.Elsewhere, state) || len(s.ReadBack) > 0 {
			t.Errorf("with a pid file: %+v", s)
		}
		p = p.restart()
		p.create("data/log", strings.Repeat("x", keyscan.MinStateBytes), 0)
		for _, name := range []string{"state", "config"} {
			fd := p.call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_RDONLY)
			p.call(unix.SYS_READ, fd, unsafe.Pointer(new([8]byte)), 8)
		}
		if s := p.host.Storage(); !s.Used || len(s.Elsewhere) > 0 || !slices.Equal(s.ReadBack, []string{state}) {
			t.Errorf("after a restart: %+v", s)
		}
	})
}

func TestTheClocksOfTheKernelFollowThoseOfTheHost(t *testing.T) {
	onHost(t, "", 1, func(p testProcess) {
		read := func(id int) time.Duration {
			var now unix.Timespec
			p.call(unix.SYS_CLOCK_GETTIME, id, unsafe.Pointer(&now))
			return time.Duration(now.Nano() - bootTime.UnixNano())
		}
		time.Sleep(time.Second)
		p.host.SetRate(2)
		p.host.SetWall(time.Hour, 1)
		time.Sleep(time.Second)
		if wall, mono := read(unix.CLOCK_REALTIME), read(unix.CLOCK_MONOTONIC_RAW); wall != time.Hour+2*time.Second ||
			mono != 3*time.Second {
			t.Errorf("the wall clock shows %s, and the monotonic one %s", wall, mono)
		}
	})
}

func TestAProcessIDExistsOnlyWhileItsProcessRuns(t *testing.T) {
	onHost(t, "", 1, func(p testProcess) {
		first := p.call(unix.SYS_GETPID)
		look := func(p testProcess) (signal, open unix.Errno) {
			_, signal = p.try(unix.SYS_KILL, first, 0)
			_, open = p.try(unix.SYS_OPENAT, unix.AT_FDCWD, fmt.Sprintf("/proc/%d/stat", first), unix.O_RDONLY)
			return signal, open
		}
		helper := testProcess{p.host.newProcess(Command{}), p.t}
		defer helper.end()
		if signal, open := look(helper); signal != 0 || open != 0 || helper.call(unix.SYS_GETPID) == first {
			t.Errorf("beside the process: %v, %v", signal, open)
		}
		if signal, open := look(p.restart()); signal != unix.ESRCH || open != unix.ENOENT || len(p.host.Limits()) > 0 {
			t.Errorf("after a restart: %v, %v, %q", signal, open, p.host.Limits())
		}
	})
}

func TestWhatOnlyTheSimulationLacksIsARefusal(t *testing.T) {
	onHost(t, "", 1, func(p testProcess) {
		const here = unix.AT_FDCWD
		fd := p.create("file", "content", 0)
		p.create("other", "", 0)
		socket := p.call(unix.SYS_SOCKET, unix.AF_UNIX, unix.SOCK_STREAM, 0)
		want := func(refusals int, trap uintptr, arguments ...any) {
			t.Helper()
			before := len(p.refusals)
			if _, errno := p.try(trap, arguments...); errno == 0 || len(p.refusals) != before+refusals {
				t.Errorf("%v, with the refusals %v, want %d", errno, p.refusals[before:], refusals)
			}
		}
		want(1, unix.SYS_FALLOCATE, fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, 1)
		want(1, unix.SYS_RENAMEAT2, here, "file", here, "other", unix.RENAME_EXCHANGE)
		want(1, unix.SYS_OPENAT, here, ".", unix.O_TMPFILE|unix.O_RDWR, 0o600)
		want(1, unix.SYS_LINKAT, fd, "", here, "link", unix.AT_EMPTY_PATH)
		want(1, unix.SYS_LISTXATTR, "file", 0, 0)
		want(1, unix.SYS_IOCTL, fd, unix.FS_IOC_GETFLAGS, 0)
		want(1, unix.SYS_SENDTO, socket, "x", 1, unix.MSG_OOB)
		want(1, unix.SYS_OPENAT, here, "/dev/full", unix.O_WRONLY)
		want(0, unix.SYS_IOCTL, fd, unix.TCGETS, 0)
		want(0, unix.SYS_FALLOCATE, fd, 0, 0, 0)
		want(0, unix.SYS_RENAMEAT2, here, "file", here, "other", unix.RENAME_NOREPLACE)
	})
}

func TestOnlyAPowerFailureLosesWhatAPartitionHolds(t *testing.T) {
	for lost, want := range map[string]string{"": "held", faultspec.PowerAll: ""} {
		onHost(t, "", 1, func(p testProcess) {
			links := p.host.network.links
			listener, _ := links.Process("n2").Listen("")
			sender, _ := p.sockets.DialTimeout("n2", 0)
			receiver, _ := listener.Accept()
			links.Cut([]faultspec.Pair{{From: "n1", To: "n2"}})
			_, _ = io.WriteString(sender, "held")
			p.kill(lost)
			links.Cut(nil)
			if got, err := io.ReadAll(receiver); string(got) != want || (err == nil) != (lost == "") {
				t.Errorf("lost %q: %q has arrived, and then %v", lost, got, err)
			}
		})
	}
}
