// Linearizability benchmarks the checkers on one processor, compared with Porcupine where that supports the
// same, and exits with status 1 if a target is missed.
//
//	go run ./ci/bench/linearizability                       # under two minutes; 2.2 GiB of disk
//	go run ./ci/bench/linearizability -only live,any-model  # some of the benchmarks
//
// Histories are generated from a seed. Times are wall-clock times, the shortest of three where that is cheap,
// so run the program on a quiet machine. Memory is the peak of a separate process, including history and
// runtime. Ratios compare the time per operation. Porcupine has 10 seconds and 6 GiB for each history. If it
// does not finish, the table says so, and the ratio is a lower bound.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

func main() {
	only := flag.String("only", "", "comma-separated benchmarks to run: "+strings.Join(names(), ", ")+"; empty: all")
	dir := flag.String("dir", os.TempDir(), "directory for temporary files")
	child := flag.String("child", "", "internal: the task of a child process")
	flag.Parse()
	if *child != "" {
		work(*child)
		return
	}
	wanted := names()
	if *only != "" {
		wanted = strings.Split(*only, ",")
	}
	for _, name := range wanted {
		if !slices.Contains(names(), name) || flag.NArg() > 0 {
			fmt.Fprintf(os.Stderr, "linearizability: want no arguments, and benchmarks among %s\n", strings.Join(names(), ", "))
			os.Exit(64)
		}
	}
	benchmark.Run("linearizability", *dir, func(ctx context.Context, dir string) (bool, error) {
		return run(ctx, wanted, &bench{dir: dir})
	})
}

// run runs benchmarks and reports whether all targets were met.
func run(ctx context.Context, wanted []string, b *bench) (met bool, err error) {
	for _, one := range benchmarks {
		if !slices.Contains(wanted, one.name) {
			continue
		}
		fmt.Printf("== %s: %s\n", one.name, one.about)
		if err := one.measure(ctx, b); err != nil {
			return false, fmt.Errorf("measure %s: %w", one.name, err)
		}
		fmt.Println()
	}
	return b.report(), nil
}
