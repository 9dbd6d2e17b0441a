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
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

// benchmarks are generated histories with their targets.
var benchmarks = []struct {
	name     string
	generate generator
	format   format
	target   benchmark.Measurement
}{
	{"register operations in history.jsonl", registers, asOwn, target(2, 200)},
	{"register operations with revisions in history.jsonl", withRevisions, asOwn, target(2, 200)},
	{"register operations in EDN", registers, asEDN, target(5, 300)},
	{"register operations with five values in EDN", withRepeats, asEDN, target(5, 300)},
	{"register operations in JSON", registers, asJSON, target(5, 300)},
	{"register operations in history.txt", registers, asText, target(5, 300)},
	{"register operations in Porcupine's JSON", registers, asPorcupine, target(5, 300)},
	{"transactions on lists in EDN", narrow("append").generate, asEDN, target(8, 1024)},
	{"transactions on registers in EDN", narrow("w").generate, asEDN, target(10, 1024)},
}

func target(seconds time.Duration, mebibytes uint64) benchmark.Measurement {
	return benchmark.Measurement{Processor: seconds * time.Second, Peak: mebibytes << 20}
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
		return benchmark.Status(ok)
	}
	for _, b := range benchmarks {
		if !strings.Contains(b.name, *only) {
			continue
		}
		path := filepath.Join(dir, "history")
		if err := write(path, b.format, b.generate, operations); err != nil {
			return false, fmt.Errorf("write %s: %w", b.name, err)
		}
		ours, err := benchmark.Measure(exec.CommandContext(ctx, checker, "check", path), 0)
		if err != nil {
			return false, err
		}
		fmt.Printf("%d %s: %s; target %s: %s\n", operations, b.name, ours, b.target,
			status(ours.Processor <= b.target.Processor && ours.Peak <= b.target.Peak))
	}
	paths, err := benchmark.PorcupineHistories(ctx, "kv/*.txt")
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
		ours, err := benchmark.Measure(exec.CommandContext(ctx, checker, "check", path), verdict)
		theirs, peerErr := benchmark.Measure(peer(ctx, path), verdict)
		if err := errors.Join(err, peerErr); err != nil {
			return false, err
		}
		isFastEnough := ours.Processor <= max(theirs.Processor, unnoticed)
		fmt.Printf("%s: %s; Porcupine %s: %s\n", filepath.Base(path), ours, theirs, status(isFastEnough))
	}
	if measured == 0 {
		return false, fmt.Errorf("no benchmark has %q in its name", *only)
	}
	return met, nil
}
