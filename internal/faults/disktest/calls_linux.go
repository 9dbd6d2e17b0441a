package disktest

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Kernel makes a system call on a real or a simulated kernel, and fails the test if the call fails. Each argument is an
// int or a string.
type Kernel func(trap uintptr, arguments ...any) int

// RealKernel returns a Kernel that makes real system calls on this machine.
func RealKernel(t testing.TB) Kernel {
	return func(trap uintptr, arguments ...any) int {
		var args [6]uintptr
		var texts runtime.Pinner
		defer texts.Unpin()
		for i, argument := range arguments {
			switch argument := argument.(type) {
			case int:
				args[i] = uintptr(argument)
			case string:
				text := &[]byte(argument + "\x00")[0]
				texts.Pin(text)
				args[i] = uintptr(unsafe.Pointer(text))
			}
		}
		for {
			result, _, errno := unix.Syscall6(trap, args[0], args[1], args[2], args[3], args[4], args[5])
			if errno == 0 {
				return int(result)
			}
			if errno != unix.EINTR {
				t.Fatalf("the system call %d with %v: %v", trap, arguments, errno)
			}
		}
	}
}

// Perform makes the system calls of the step. The names of its files are relative to dir.
func (s Step) Perform(call Kernel, dir string) {
	const here = unix.AT_FDCWD
	path := filepath.Join(dir, s.File)
	size, _ := strconv.Atoi(s.Argument) // Only truncate and allocate take a size.
	withFile := func(flags int, trap uintptr, arguments ...any) {
		fd := call(unix.SYS_OPENAT, here, path, flags|unix.O_CLOEXEC, 0)
		call(trap, append([]any{fd}, arguments...)...)
		call(unix.SYS_CLOSE, fd)
	}
	switch s.Call {
	case "create":
		call(unix.SYS_CLOSE, call(unix.SYS_OPENAT, here, path, unix.O_CREAT|unix.O_CLOEXEC, 0o644))
	case "write":
		withFile(unix.O_WRONLY, unix.SYS_WRITE, s.Argument, len(s.Argument))
	case "write-dsync":
		withFile(unix.O_WRONLY|unix.O_DSYNC, unix.SYS_WRITE, s.Argument, len(s.Argument))
	case "write-sync":
		withFile(unix.O_WRONLY|unix.O_SYNC, unix.SYS_WRITE, s.Argument, len(s.Argument))
	case "truncate":
		withFile(unix.O_WRONLY, unix.SYS_FTRUNCATE, size)
	case "allocate":
		withFile(unix.O_WRONLY, unix.SYS_FALLOCATE, 0, 0, size)
	case "chmod":
		withFile(unix.O_RDONLY, unix.SYS_FCHMOD, 0o600)
	case "fsync", "syncdir":
		withFile(unix.O_RDONLY, unix.SYS_FSYNC)
	case "fdatasync":
		withFile(unix.O_RDONLY, unix.SYS_FDATASYNC)
	case "syncfs":
		withFile(unix.O_RDONLY, unix.SYS_SYNCFS)
	case "mkdir":
		call(unix.SYS_MKDIRAT, here, path, 0o755)
	case "rmdir":
		call(unix.SYS_UNLINKAT, here, path, unix.AT_REMOVEDIR)
	case "remove":
		call(unix.SYS_UNLINKAT, here, path, 0)
	case "rename":
		call(unix.SYS_RENAMEAT2, here, path, here, filepath.Join(dir, s.Argument), 0)
	case "link":
		call(unix.SYS_LINKAT, here, path, here, filepath.Join(dir, s.Argument), 0)
	default:
		panic("a script has the unknown call " + s.Call)
	}
}

// DescribeDir reads all files below dir, and lists them in the format of [Describe].
func DescribeDir(t testing.TB, dir string) string {
	t.Helper()
	files := make(map[string]string)
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, path))
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return Describe(files)
}
