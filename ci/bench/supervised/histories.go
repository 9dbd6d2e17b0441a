package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
)

// compareHistories runs each seed several times. It keeps the runs of a seed whose histories differ, and then returns
// an error in the end.
func compareHistories(seeds, runs, load int) error {
	identical := 0
	for seed := 1; seed <= seeds; seed++ {
		dir, err := os.MkdirTemp("", "capsize-bench-")
		if err != nil {
			return err
		}
		isSame, err := repeat(seed, runs, load, dir)
		if err != nil {
			return err
		}
		if isSame {
			identical++
			_ = os.RemoveAll(dir) // what remains only takes space
		}
	}
	fmt.Printf("%d of %d seeds gave identical histories in %d runs\n", identical, seeds, runs)
	if identical < seeds {
		return fmt.Errorf("%d seeds did not", seeds-identical)
	}
	return nil
}

// repeat runs one seed below a directory, prints the result, and reports whether all histories are the same.
func repeat(seed, runs, load int, dir string) (isSame bool, err error) {
	var first outcome
	for run := 1; run <= runs; run++ {
		busy := 0
		if run == runs {
			busy = load * runtime.NumCPU()
		}
		stop := spin(busy)
		got, err := runOnce(seed, filepath.Join(dir, strconv.Itoa(run)))
		stop()
		switch {
		case err != nil:
			return false, err
		case run == 1:
			first = got
		case !bytes.Equal(got.history, first.history):
			fmt.Printf("seed %d: run %d has another history than run 1, see %s\n", seed, run, dir)
			return false, nil
		}
	}
	fmt.Printf("seed %d: %s, %d identical lines\n", seed, first.verdict, bytes.Count(first.history, []byte("\n")))
	return true, nil
}

type outcome struct {
	verdict string
	history []byte
}

// runOnce runs a test, which must reach a verdict, because the history of any other shows nothing.
func runOnce(seed int, runs string) (outcome, error) {
	test := testOf(seed, "virtual", runs)
	out, err := test.CombinedOutput()
	verdict := map[int]string{0: "valid", 1: "invalid", 2: "unknown"}[test.ProcessState.ExitCode()]
	paths, _ := filepath.Glob(filepath.Join(runs, "*", "[0-9]*", "history.jsonl")) // the pattern is well formed
	if verdict == "" || len(paths) != 1 {
		return outcome{}, fmt.Errorf("%s has left no verdict or no history (%v):\n%s", test, err, out)
	}
	history, err := os.ReadFile(paths[0])
	return outcome{verdict, history}, err
}

// spin keeps some threads busy until stop is called.
func spin(threads int) (stop func()) {
	runtime.GOMAXPROCS(threads + 1)
	var isStopped atomic.Bool
	var spinners sync.WaitGroup
	for range threads {
		spinners.Go(func() {
			for !isStopped.Load() {
			}
		})
	}
	return func() {
		isStopped.Store(true)
		spinners.Wait()
	}
}
