// Histories measures `checker check` on histories of a million operations in each format, compares it with Porcupine on
// Porcupine's own key-value histories, and exits with status 1 if a target is missed.
//
//	go run ./ci/bench/histories                       # about two minutes; 300 MB of disk
//	go run ./ci/bench/histories -only transactions    # the histories with that text in their names
//	go run ./ci/bench/histories -baseline OLD         # the speed on transactions, as a multiple of another checker's
//
// The time is that of all processors, and the memory is the peak of the process.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

// benchmarks are generated histories with their targets.
var benchmarks = []struct {
	name     string
	generate generator
	format   format
	target   usage
}{
	{"register operations in history.jsonl", registers, asOwn, usage{2 * time.Second, 200 << 20}},
	{"register operations with revisions in history.jsonl", withRevisions, asOwn, usage{2 * time.Second, 200 << 20}},
	{"register operations in EDN", registers, asEDN, usage{5 * time.Second, 300 << 20}},
	{"register operations with five values in EDN", withRepeats, asEDN, usage{5 * time.Second, 300 << 20}},
	{"register operations in JSON", registers, asJSON, usage{5 * time.Second, 300 << 20}},
	{"register operations in history.txt", registers, asText, usage{5 * time.Second, 300 << 20}},
	{"register operations in Porcupine's JSON", registers, asPorcupine, usage{5 * time.Second, 300 << 20}},
	{"transactions on lists in EDN", narrow("append").generate, asEDN, usage{8 * time.Second, 1 << 30}},
	{"transactions on registers in EDN", narrow("w").generate, asEDN, usage{10 * time.Second, 1 << 30}},
}

// unnoticed is the time below which no user would notice that Porcupine is faster.
const unnoticed = 200 * time.Millisecond

var only = flag.String("only", "", "run only the benchmarks with this `text` in their names; empty: all")

func main() {
	if path := os.Getenv(peerVariable); path != "" {
		os.Exit(runPeer(path))
	}
	benchmark.Main("histories", 1, run)
}

// run runs the selected benchmarks and reports whether all their targets were met.
func run(ctx context.Context, checker, dir string, operations int) (met bool, err error) {
	if *baseline != "" {
		return compare(ctx, checker, dir, operations)
	}
	met = true
	measured := 0
	status := func(ok bool) string {
		measured++
		met = met && ok
		return map[bool]string{true: "met", false: "MISSED"}[ok]
	}
	for _, b := range benchmarks {
		if !strings.Contains(b.name, *only) {
			continue
		}
		path := filepath.Join(dir, "history")
		if err := write(path, b.format, b.generate, operations); err != nil {
			return false, fmt.Errorf("write %s: %w", b.name, err)
		}
		ours, err := measure(exec.CommandContext(ctx, checker, "check", path), 0)
		if err != nil {
			return false, err
		}
		fmt.Printf("%d %s: %s; target %s: %s\n", operations, b.name, ours, b.target,
			status(ours.took <= b.target.took && ours.peak <= b.target.peak))
	}
	paths, err := peerHistories(ctx)
	if err != nil {
		return false, err
	}
	for _, path := range paths {
		if !strings.Contains(filepath.Base(path), *only) {
			continue
		}
		verdict := 0
		if strings.HasSuffix(path, "-bad.txt") {
			verdict = 1
		}
		ours, err := measure(exec.CommandContext(ctx, checker, "check", path), verdict)
		theirs, peerErr := measure(peer(ctx, path), verdict)
		if err := errors.Join(err, peerErr); err != nil {
			return false, err
		}
		isFastEnough := ours.took <= max(theirs.took, unnoticed)
		fmt.Printf("%s: %s; Porcupine %s: %s\n", filepath.Base(path), ours, theirs, status(isFastEnough))
	}
	if measured == 0 {
		return false, fmt.Errorf("no benchmark has %q in its name", *only)
	}
	return met, nil
}

// usage is what a process needed.
type usage struct {
	took time.Duration // of all processors
	peak uint64        // bytes
}

func (u usage) String() string { return fmt.Sprintf("%.3f s, %d MiB", u.took.Seconds(), u.peak>>20) }

// measurement is one run of a command.
type measurement struct {
	usage
	elapsed time.Duration
	output  string
}

// measure runs a command that must exit with the status of a verdict.
func measure(command *exec.Cmd, verdict int) (m measurement, err error) {
	began := time.Now()
	output, err := command.CombinedOutput()
	if status := command.ProcessState.ExitCode(); status != verdict {
		return m, errors.Join(fmt.Errorf("%s: exit status %d, want %d: %.500s", command, status, verdict, output), err)
	}
	resources, ok := command.ProcessState.SysUsage().(*syscall.Rusage)
	if !ok {
		return m, errors.New("the system does not report the memory of processes")
	}
	u := usage{
		took: command.ProcessState.UserTime() + command.ProcessState.SystemTime(),
		peak: uint64(resources.Maxrss) << 10, // Linux counts KiB
	}
	return measurement{u, time.Since(began), string(output)}, nil
}
