// Package benchmark is the main program of the benchmarks that measure the checker's command line.
package benchmark

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
)

// Func runs a benchmark with the checker's program and a temporary directory, and reports whether it met all targets.
type Func func(ctx context.Context, checker, dir string, operations int) (met bool, err error)

// Main parses the flags, builds the checker and calls run. It exits with status 1 if a target is missed.
func Main(name string, minOperations int, run Func) {
	operations := flag.Int("operations", 1_000_000, "`number` of operations in a history; the targets are for a million")
	flag.Parse()
	if flag.NArg() > 0 || *operations < minOperations {
		fmt.Fprintf(os.Stderr, "%s: want no arguments, and -operations of at least %d\n", name, minOperations)
		os.Exit(64)
	}
	met, err := buildAndRun(*operations, run)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	}
	if err != nil || !met {
		os.Exit(1)
	}
}

func buildAndRun(operations int, run Func) (met bool, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "capsize-bench-")
	if err != nil {
		return false, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // temporary files
	checker := filepath.Join(dir, "checker")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", checker, "./cmd/checker").CombinedOutput(); err != nil {
		return false, fmt.Errorf("build the checker (run this in the repository): %w: %s", err, out)
	}
	return run(ctx, checker, dir, operations)
}
