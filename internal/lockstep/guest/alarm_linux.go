package guest

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timerFile is a timer of timerfd_create(2).
type timerFile struct {
	fd   int
	file *os.File
}

func newTimerFile(f func()) (*timerFile, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	t := &timerFile{fd: fd, file: os.NewFile(uintptr(fd), "alarm")}
	go func() {
		for count := make([]byte, 8); ; f() {
			if _, err := t.file.Read(count); err != nil { // it was closed
				return
			}
		}
	}()
	return t, nil
}

func (t *timerFile) set(after time.Duration) {
	const longest = 10 * 365 * 24 * time.Hour
	// The value 0 would stop the timer.
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(min(max(after, 1), longest)))}
	_ = unix.TimerfdSettime(t.fd, 0, &setting, nil) // it cannot fail with a valid time
}

func (t *timerFile) close() { _ = t.file.Close() } // nothing was written
