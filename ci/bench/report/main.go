// Report benchmarks the report of a long run, and exits with status 1 if a target is missed: the time to
// generate it, its size, the time until it can be used in a browser, and the frame rate of its time axis.
//
//	go run ./ci/bench/report                      # about a minute; half a GiB of disk
//	go run ./ci/bench/report -operations 100000
//
// The run is generated from a seed: clients of a register, five nodes, a fault every five seconds, and a
// stale read at the end. The time to generate the report is that of the whole command checker report, the
// shortest of three runs. The browser is a headless Chromium without a GPU; the times come from its own
// tracing.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/capsize-raft/capsize/ci/bench/internal/benchmark"
	"github.com/capsize-raft/capsize/histories"
)

// The targets for a run of 1,000,000 operations.
const (
	generatedIn = 10 * time.Second
	maxBytes    = 3_000_000 // bytes
	openIn      = 2 * time.Second
	minFrames   = 30 // a second, while the time axis is dragged
)

func main() { benchmark.Main("report", 1000, run) }

// run runs the benchmark and reports whether all targets were met.
func run(ctx context.Context, checker, dir string, operations int) (met bool, err error) {
	if err := makeRun(ctx, checker, dir, operations); err != nil {
		return false, err
	}
	made, err := report(ctx, checker, dir)
	if err != nil {
		return false, err
	}
	page, pathErr := filepath.Abs(filepath.Join(dir, "report.html"))
	info, statErr := os.Stat(page)
	if err := errors.Join(pathErr, statErr); err != nil {
		return false, err
	}
	s, err := measureInBrowser(ctx, page)
	if err != nil {
		return false, err
	}
	load, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		load = []byte("unknown")
	}
	fmt.Printf("a run of %d operations, %d cores, load %s\n\n", operations, runtime.NumCPU(),
		strings.Fields(string(load))[0])
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	met = true
	line := func(what, target, measured string, ok bool) {
		met = met && ok
		_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", what, target, measured, benchmark.Status(ok))
	}
	line("report generated", "< "+generatedIn.String(),
		fmt.Sprintf("%.2f s, %.2f s of CPU time", made.Elapsed.Seconds(), made.Processor.Seconds()),
		made.Elapsed < generatedIn)
	line("report.html", fmt.Sprintf("< %.1f MB", maxBytes/1e6), fmt.Sprintf("%.2f MB", float64(info.Size())/1e6),
		info.Size() < maxBytes)
	line("opened, time axis ready", "< "+openIn.String(), s.Opened.Round(time.Millisecond).String(), s.Opened < openIn)
	line("dragged", fmt.Sprintf("> %d frames/s", minFrames),
		fmt.Sprintf("%.0f frames/s, %s of CPU time per frame, at most %s between two", s.perSecond(),
			s.Each.Round(100*time.Microsecond), s.Longest.Round(time.Millisecond)), s.perSecond() > minFrames)
	return met, table.Flush()
}

// report returns the fastest of three runs of the whole command, which must exit with the status of an invalid run.
func report(ctx context.Context, checker, dir string) (fastest benchmark.Measurement, err error) {
	for i := range 3 {
		m, err := benchmark.Measure(exec.CommandContext(ctx, checker, "report", dir), 1)
		if err != nil {
			return m, err
		}
		if i == 0 || m.Elapsed < fastest.Elapsed {
			fastest = m
		}
	}
	return fastest, nil
}

// makeRun writes a run directory and checks it.
func makeRun(ctx context.Context, checker, dir string, operations int) error {
	started := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	plan, err := exec.CommandContext(ctx, checker, "config").Output()
	if err != nil {
		return fmt.Errorf("print the default plan: %w", err)
	}
	facts, err := json.Marshal(map[string]any{
		"id": "bench", "started": started, "ended": started.Add(time.Hour), "nodes": []string{"n1", "n2", "n3", "n4", "n5"},
		"version": "bench",
	})
	if err != nil {
		return err
	}
	for name, data := range map[string][]byte{
		"run.json": facts, "plan.yaml": []byte(strings.Replace(string(plan), `name: ""`, "name: bench", 1)),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return err
		}
	}
	events := func(sink func(*histories.Event)) { generate(operations, sink) }
	if err := benchmark.WriteFile(filepath.Join(dir, "history.jsonl"), started, events); err != nil {
		return err
	}
	_, err = benchmark.Measure(exec.CommandContext(ctx, checker, "check", dir), 1)
	return err
}
