package tree

import (
	"context"
	"debug/buildinfo"
	"slices"
	"syscall"
	"time"
)

// dumpTime is how long a runtime may take to print its stacks. Java does not signal the end of a dump.
const dumpTime = 2 * time.Second

// DumpStacks makes the Go and Java programs of the tree print their stacks, and returns how many there are. Go exits
// afterwards. Other programs get no SIGQUIT, because it would only make them write a core file.
func (p Process) DumpStacks(ctx context.Context) (int, error) {
	dumping := slices.DeleteFunc(p.Members(), func(member Process) bool {
		_, err := buildinfo.ReadFile(procPath(member.Pid, "exe"))
		return err != nil && member.name() != "java"
	})
	err := signalEach(dumping, syscall.SIGQUIT)
	ctx, cancel := context.WithTimeout(ctx, dumpTime)
	defer cancel()
	poll(ctx, func() bool { return !slices.ContainsFunc(dumping, Process.Runs) })
	return len(dumping), err
}
