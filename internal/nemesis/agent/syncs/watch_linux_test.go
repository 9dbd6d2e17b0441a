package syncs

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Go never ends the main thread, even if a goroutine exits while it is locked to it. This keeps the tests off it.
func init() { runtime.LockOSThread() }

// intercepted runs a function on a thread whose calls are intercepted, and that ends with it.
func intercepted(t *testing.T, calls func(listener int)) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		listener, err := interceptCalls()
		if err == nil {
			calls(listener)
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Skip("seccomp cannot report calls here")
	}
}

// Without a listener an intercepted call fails with ENOSYS, which shows the calls that a signal could interrupt.
func TestOnlySyncsAreIntercepted(t *testing.T) {
	dir := t.TempDir()
	intercepted(t, func(listener int) {
		_ = unix.Close(listener)
		if err := unix.Syncfs(-1); !errors.Is(err, unix.ENOSYS) {
			t.Errorf("syncfs is not intercepted: %v", err)
		}
		if err := os.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "b")); !errors.Is(err, unix.ENOENT) {
			t.Errorf("rename is intercepted: %v", err)
		}
	})
}

func TestCallsAreAnsweredUntilTheirThreadHasEnded(t *testing.T) {
	ended := make(chan struct{})
	intercepted(t, func(listener int) {
		go func() {
			defer close(ended)
			answerCalls(listener, t.TempDir())
		}()
		if err := unix.Syncfs(-1); errors.Is(err, unix.ENOSYS) {
			t.Errorf("syncfs got no answer: %v", err)
		}
	})
	testenv.Returns(t, "answerCalls", func() { <-ended })
}
