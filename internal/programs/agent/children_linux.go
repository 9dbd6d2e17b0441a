package agent

import (
	"os/signal"
	"syscall"
)

// ignoreChildren makes the kernel reap the orphans that the first process of a container inherits: see wait(2).
func ignoreChildren() { signal.Ignore(syscall.SIGCHLD) }
