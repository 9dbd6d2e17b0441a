//go:build !windows

package platform

import (
	"os"
	"os/exec"
)

// Inherit passes an open file to a command that has not started, and returns what the command gives to [os.NewFile].
func Inherit(command *exec.Cmd, file *os.File) uintptr {
	command.ExtraFiles = append(command.ExtraFiles, file)
	return uintptr(2 + len(command.ExtraFiles))
}
