// Package benchmark has what the main programs of the benchmarks have in common.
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

// Run calls run with a temporary directory below parent, and a context that Ctrl-C ends. It exits with status 1 if run
// fails or misses a target.
func Run(name, parent string, run func(ctx context.Context, dir string) (met bool, err error)) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	met := false
	dir, err := os.MkdirTemp(parent, "capsize-bench-")
	if err == nil {
		met, err = run(ctx, dir)
		_ = os.RemoveAll(dir) // temporary files
	}
	stop()
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
	}
	if err != nil || !met {
		os.Exit(1)
	}
}

// Main is the main program of a benchmark of the checker's command line. It parses the flags and builds the checker.
func Main(name string, minOps int, run func(ctx context.Context, checker, dir string, operations int) (bool, error)) {
	operations := flag.Int("operations", 1_000_000, "`number` of operations in a history; the targets are for a million")
	built := flag.String("checker", "", "`path` of the checker to measure; empty: it is built from this tree")
	flag.Parse()
	if flag.NArg() > 0 || *operations < minOps {
		fmt.Fprintf(os.Stderr, "%s: want no arguments, and -operations of at least %d\n", name, minOps)
		os.Exit(64)
	}
	Run(name, "", func(ctx context.Context, dir string) (bool, error) {
		if *built != "" {
			return run(ctx, *built, dir, *operations)
		}
		checker, err := buildChecker(ctx, dir)
		if err != nil {
			return false, err
		}
		return run(ctx, checker, dir, *operations)
	})
}

// buildChecker builds the checker in dir, and returns its path.
func buildChecker(ctx context.Context, dir string) (string, error) {
	build := exec.CommandContext(ctx, "go", "build", "-o", dir, "./cmd/checker")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the checker (run this in the repository): %w: %s", err, output)
	}
	return filepath.Join(dir, "checker"), nil
}
