//go:build unix

package rundir

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Lock marks the directory as that of an active run until release is called or this process ends. After an error the
// run looks dead to other processes. release is never nil.
func Lock(d Directory) (release func(), err error) {
	file, err := os.Open(string(d))
	if err != nil {
		return func() {}, fmt.Errorf("lock the run directory: %w", err)
	}
	for err = syscall.EINTR; errors.Is(err, syscall.EINTR); {
		err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX) // InProgress locks the directory only briefly
	}
	if err != nil {
		err = fmt.Errorf("lock %s: %w", d, err)
	}
	return func() { _ = file.Close() }, err
}

// InProgress reports whether a checker holds the lock of the directory.
func (d Directory) InProgress() bool {
	file, err := os.Open(string(d))
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // releases the lock
	return errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
