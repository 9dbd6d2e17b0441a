//go:build !linux

package tree

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
)

func keeperCommand() (*exec.Cmd, error) {
	return nil, fmt.Errorf("the agent needs Linux, this is %s: %w", runtime.GOOS, errors.ErrUnsupported)
}

func watchStatus(int) (func() *syscall.WaitStatus, func()) {
	return func() *syscall.WaitStatus { return nil }, func() {}
}

func killedStatus() *syscall.WaitStatus { return nil }

// RunAs does nothing here, where no process starts.
func RunAs(*exec.Cmd, string) error { return nil }

// GiveTo does nothing either.
func GiveTo(string, string) error { return nil }
