package platform

import (
	"os"
	"os/exec"
	"syscall"
)

// Inherit passes an open file to a command that has not started, and returns what the command gives to [os.NewFile].
func Inherit(command *exec.Cmd, file *os.File) uintptr {
	handle := syscall.Handle(file.Fd())
	// It fails only for a closed file, and then the command does not start.
	_ = syscall.SetHandleInformation(handle, syscall.HANDLE_FLAG_INHERIT, syscall.HANDLE_FLAG_INHERIT)
	if command.SysProcAttr == nil {
		command.SysProcAttr = new(syscall.SysProcAttr)
	}
	command.SysProcAttr.AdditionalInheritedHandles = append(command.SysProcAttr.AdditionalInheritedHandles, handle)
	return uintptr(handle)
}
