package child

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// leashVariable has the descriptor of a pipe to which nobody writes. The kernel closes its other end with the parent.
const leashVariable = "_CAPSIZE_LEASH"

// leash gives a command that has not started its end of the pipe. release closes both ends.
func leash(command *exec.Cmd) (release func(), err error) {
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("make a pipe to a child process: %w", err)
	}
	command.Env = append(command.Environ(), fmt.Sprintf("%s=%d", leashVariable, platform.Inherit(command, theirs)))
	return pipesOf(theirs, ours).close, nil
}

// ParentGone returns a channel that is closed when the parent of a leashed process has ended. In any other process it
// returns nil. It must first be called before the process starts others, which would otherwise inherit the leash.
var ParentGone = sync.OnceValue(func() <-chan struct{} {
	var descriptor uintptr
	if _, err := fmt.Sscan(os.Getenv(leashVariable), &descriptor); err != nil {
		return nil
	}
	_ = os.Unsetenv(leashVariable) // it fails only for an invalid name
	platform.CloseOnExec(int(descriptor))
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		_, _ = io.Copy(io.Discard, os.NewFile(descriptor, "leash")) // an error also means that nobody holds it
	}()
	return gone
})
