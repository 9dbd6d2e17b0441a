// Supervised measures the supervisor of virtual time. By default it compares its speed with that of real processes:
//
//	go run ./ci/bench/supervised -seeds 10 CHECKER --system mine.yaml --nodes 3 --rate 50 --time-limit 6s
//
// It runs the same plan with each seed in both ways. A search runs enough tests side by side to fill the processors, so
// the number of tests in a minute follows from their processor time.
//
// With -runs 3 it instead runs each seed three times under the supervisor, the last time under load, and compares the
// histories byte for byte. Its exit status is 1 if any differ.
package main

import (
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
)

func main() {
	seeds := flag.Int("seeds", 5, "number of tests in each way")
	runs := flag.Int("runs", 0, "compare the histories of this many runs of each seed, instead of the speed")
	load := flag.Int("load", 8, "with -runs: busy threads for each processor during the last run of a seed")
	flag.Parse()
	if flag.NArg() < 2 || *seeds < 1 || *runs < 0 || *runs == 1 {
		log.Fatal("usage: supervised [-seeds N] [-runs N [-load N]] CHECKER FLAGS-OF-CHECKER-RUN")
	}
	if *runs > 0 {
		if err := compareHistories(*seeds, *runs, *load); err != nil {
			log.Fatal(err)
		}
		return
	}
	var real, supervised cost
	for seed := 1; seed <= *seeds; seed++ {
		for cluster, total := range map[string]*cost{"local": &real, "virtual": &supervised} {
			if err := total.add(seed, cluster); err != nil {
				log.Fatal(err)
			}
		}
	}
	real.print("real processes", *seeds)
	supervised.print("supervised", *seeds)
	fmt.Printf("the supervisor reaches %.2f of the real rate\n", real.processor.Seconds()/supervised.processor.Seconds())
}

// testOf returns the command for one test, which stores its run below the directory runs.
func testOf(seed int, cluster, runs string) *exec.Cmd {
	own := []string{"run", "--seed", strconv.Itoa(seed), "--cluster", cluster, "--runs", runs}
	return exec.Command(flag.Arg(0), slices.Concat(own, flag.Args()[1:])...)
}

// cost is the time of some tests.
type cost struct{ processor, elapsed time.Duration }

// add runs a test, which must be valid, because any other may end early.
func (c *cost) add(seed int, cluster string) error {
	runs, err := os.MkdirTemp("", "capsize-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(runs) }() // what remains only takes space
	test, err := benchmark.Measure(testOf(seed, cluster, runs), 0)
	c.elapsed += test.Elapsed
	c.processor += test.Processor
	return err
}

func (c *cost) print(name string, tests int) {
	each := c.processor.Seconds() / float64(tests)
	fmt.Printf("%-15s %.1f tests a minute on each processor; a test takes %.2f s of processor time, and lasts %.2f s\n",
		name, 60/each, each, c.elapsed.Seconds()/float64(tests))
}
