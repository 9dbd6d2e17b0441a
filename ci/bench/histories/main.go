// Histories measures `checker check` on Jepsen histories of a million operations in EDN, and exits with status 1 if a
// target is missed.
//
//	go run ./ci/bench/histories    # about a minute; 300 MB of disk
//
// The time is that of all processors, and the memory is the peak of the process.
package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

// history is a generated history with its targets.
type history struct {
	name   string
	write  func(path string, operations int) error
	time   time.Duration
	memory uint64 // bytes
}

var benchmarks = []history{
	{"register operations", writeRegisters, 5 * time.Second, 300 << 20},
	{"list-append transactions", writeLists, 30 * time.Second, 2 << 30},
}

func main() { benchmark.Main("histories", 1, run) }

// run runs all benchmarks and reports whether all targets were met.
func run(ctx context.Context, checker, dir string, operations int) (met bool, err error) {
	met = true
	for _, b := range benchmarks {
		path := filepath.Join(dir, "history.edn")
		if err := b.write(path, operations); err != nil {
			return false, fmt.Errorf("write %s: %w", b.name, err)
		}
		ours, err := measure(exec.CommandContext(ctx, checker, "check", path))
		if err != nil {
			return false, err
		}
		status := "met"
		if ours.took > b.time || ours.peak > b.memory {
			met, status = false, "MISSED"
		}
		fmt.Printf("%d %s: %s; target %s, %d MiB: %s\n", operations, b.name, ours, b.time, b.memory>>20, status)
	}
	return met, nil
}

// usage is what a process needed.
type usage struct {
	took time.Duration // of all processors
	peak uint64        // bytes
}

func (u usage) String() string { return fmt.Sprintf("%.1f s, %d MiB", u.took.Seconds(), u.peak>>20) }

// measure runs a command that must find the history valid.
func measure(command *exec.Cmd) (u usage, err error) {
	output, err := command.CombinedOutput()
	if err != nil {
		return u, fmt.Errorf("%s: %w: %.500s", command.Path, err, output)
	}
	resources, ok := command.ProcessState.SysUsage().(*syscall.Rusage)
	if !ok {
		return u, errors.New("the system does not report the memory of processes")
	}
	return usage{
		took: command.ProcessState.UserTime() + command.ProcessState.SystemTime(),
		peak: uint64(resources.Maxrss) << 10, // Linux counts KiB
	}, nil
}
