//go:build unix

package bridge

import (
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/base/self"
)

// execNode starts the bridge and executes the node's program. It only returns after an error.
func execNode(args, argv []string) error {
	program, err := exec.LookPath(argv[0])
	if err != nil {
		return fmt.Errorf("start the node: %w", err)
	}
	// The node needs blocking pipes, which os.Pipe does not guarantee.
	var input, output [2]int
	for _, pipe := range []*[2]int{&input, &output} {
		if err := unix.Pipe(pipe[:]); err != nil {
			return fmt.Errorf("make a pipe: %w", err)
		}
		unix.CloseOnExec(pipe[0])
		unix.CloseOnExec(pipe[1])
	}
	bridge, err := self.Argv(args...)
	if err != nil {
		return err
	}
	child := exec.Command(bridge[0], bridge[1:]...)
	child.Env = append(os.Environ(), bridgeVariable+"=1")
	child.Stderr = os.Stderr
	// toNode, fromNode
	child.ExtraFiles = []*os.File{os.NewFile(uintptr(input[1]), "input"), os.NewFile(uintptr(output[0]), "output")}
	if err := child.Start(); err != nil {
		return fmt.Errorf("start the bridge: %w", err)
	}
	for number, end := range []int{input[0], output[1]} {
		if err := unix.Dup2(end, number); err != nil {
			return fmt.Errorf("connect the node to the bridge: %w", err)
		}
	}
	return fmt.Errorf("execute %s: %w", program, unix.Exec(program, argv, os.Environ()))
}
