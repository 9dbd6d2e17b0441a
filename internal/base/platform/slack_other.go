//go:build !linux

package platform

import "os/exec"

// StartWithSlack starts a command. Only Linux can let its timers fire later.
func StartWithSlack(command *exec.Cmd) error { return command.Start() }
