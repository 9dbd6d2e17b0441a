//go:build linux

package kernel

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/faultspec"
	"github.com/capsize-raft/capsize/simulation/network"
)

// afterPowerFailure makes system calls, and returns the content of the files that a power failure leaves.
func afterPowerFailure(t *testing.T, lost string, seed uint64, calls func(call func(...any) int)) map[string]string {
	t.Helper()
	h, err := NewNetwork(network.New(seed), nil).NewHost("n1", t.TempDir(), ".", seed)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		p := &Process{host: h, cwd: h.Dir(), files: make(map[int]*file), sockets: h.network.links.Process("n1")}
		h.process = p
		calls(func(arguments ...any) int {
			var args [7]uintptr
			var pointers [7]unsafe.Pointer
			for i, argument := range arguments {
				if text, isText := argument.(string); isText {
					pointers[i] = unsafe.Pointer(unsafe.StringData(text + "\x00"))
				} else {
					args[i] = uintptr(argument.(int))
				}
			}
			result, errno := p.Syscall(args[0], [6]uintptr(args[1:]), [6]unsafe.Pointer(pointers[1:]))
			if runtime.KeepAlive(pointers); errno != 0 {
				t.Fatalf("%.40v: %v", arguments, unix.Errno(errno))
			}
			return int(result)
		})
		if err := h.Kill(lost); err != nil {
			t.Fatal(err)
		}
	})
	files := make(map[string]string)
	entries, _ := os.ReadDir(h.Dir())
	for _, entry := range entries {
		content, _ := os.ReadFile(filepath.Join(h.Dir(), entry.Name()))
		files[entry.Name()] = string(content)
	}
	return files
}

func create(call func(...any) int, name, content string, flags int) int {
	fd := call(unix.SYS_OPENAT, unix.AT_FDCWD, name, unix.O_CREAT|unix.O_WRONLY|flags, 0o644)
	call(unix.SYS_WRITE, fd, content, len(content))
	return fd
}

func TestAPowerFailureUndoesOnlyWhatWasNotSynced(t *testing.T) {
	calls := func(call func(...any) int) {
		create(call, "empty", "not synced, but its name is", 0)
		for _, name := range []string{"appended", "overwritten", "truncated", "removed", "replaced"} {
			create(call, name, "old", unix.O_SYNC)
		}
		call(unix.SYS_FDATASYNC, create(call, "next", "new", 0))
		create(call, "appended", "new", unix.O_APPEND)
		create(call, "overwritten", "n", 0)
		create(call, "truncated", "n", unix.O_TRUNC)
		create(call, "created", "new", 0)
		call(unix.SYS_UNLINKAT, unix.AT_FDCWD, "removed", 0)
		call(unix.SYS_RENAMEAT, unix.AT_FDCWD, "next", unix.AT_FDCWD, "replaced")
	}
	for lost, want := range map[string]map[string]string{
		"": {
			"empty": "not synced, but its name is", "appended": "oldnew", "overwritten": "nld", "truncated": "n",
			"created": "new", "replaced": "new",
		},
		faultspec.PowerAll: {
			"empty": "", "appended": "old", "overwritten": "old", "truncated": "old", "removed": "old", "replaced": "old",
			"next": "new",
		},
	} {
		if got := afterPowerFailure(t, lost, 1, calls); !maps.Equal(got, want) {
			t.Errorf("lost %q: %q", lost, got)
		}
	}
}

func TestAPartialLossKeepsWhatWasSynced(t *testing.T) {
	synced, later := strings.Repeat("s", 5000), strings.Repeat("l", 9000)
	for _, lost := range []string{faultspec.PowerPrefix, faultspec.PowerPages} {
		outcomes := make(map[string]bool)
		for seed := range uint64(40) {
			got := afterPowerFailure(t, lost, seed, func(call func(...any) int) {
				fd := create(call, "log", synced, 0)
				call(unix.SYS_FSYNC, fd)
				call(unix.SYS_WRITE, fd, later, len(later))
				call(unix.SYS_WRITE, fd, later, len(later))
			})["log"]
			rest, kept := strings.CutPrefix(got, synced)
			if allowed := map[string]string{faultspec.PowerPrefix: "l", faultspec.PowerPages: "l\x00"}[lost]; !kept ||
				len(bytes.Trim([]byte(rest), allowed)) > 0 || len(rest) > 2*len(later) {
				t.Errorf("%s, seed %d: %d bytes remain, which nobody wrote", lost, seed, len(got))
			}
			outcomes[got] = true
		}
		if len(outcomes) < 5 {
			t.Errorf("%s: only %d outcomes", lost, len(outcomes))
		}
	}
}
