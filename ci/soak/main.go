// Command soak runs correct systems under random mixtures of faults and counts the verdicts. It exits with 1
// if a run is invalid, with 2 if too many runs are undecided.
//
// With -busy, threads keep the processors busy during every second minute, because verdicts must also be true on an
// overloaded machine. -runs is rounded up, so that every test runs equally often.
//
//	go run ./ci/soak                 300 runs of 20 s
//	go run ./ci/soak -runs 15 -busy 2
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/results"
)

//go:embed soak.yaml
var matrix []byte

type options struct {
	runs      int
	only      string
	parallel  int
	busy      int
	seed      uint64
	store     string
	undecided float64
}

func main() {
	var o options
	flag.IntVar(&o.runs, "runs", 300, "`number` of runs, spread evenly over the tests of soak.yaml")
	flag.StringVar(&o.only, "only", "", "`pattern` of the names of the tests to run, such as 'etcd-*'")
	flag.IntVar(&o.parallel, "parallel", 0, "`number` of parallel runs; 0: as many as processors and memory allow")
	flag.IntVar(&o.busy, "busy", 0, "`number` of threads that keep processors busy every other minute")
	flag.Uint64Var(&o.seed, "seed", uint64(time.Now().Unix()), "seed of faults and clients")
	flag.StringVar(&o.store, "store", "runs/soak", "directory of the runs")
	flag.Float64Var(&o.undecided, "undecided", 3,
		"the soak fails if this `percentage` of the runs is unknown or ends with \"harness failed\"")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	status, err := soak(ctx, o)
	if err != nil {
		fmt.Fprintln(os.Stderr, "soak:", err)
		status = harness.StatusFailed
	}
	os.Exit(int(status))
}

func soak(ctx context.Context, o options) (harness.Status, error) {
	m, err := nightly.Parse("ci/soak/soak.yaml", matrix)
	if err != nil {
		return harness.StatusUsage, err
	}
	var only []string
	if o.only != "" {
		only = []string{o.only}
	}
	tests, _, err := nightly.Tests(m, only, o.seed)
	if err != nil {
		return harness.StatusUsage, err
	}
	for i := range m.Tests {
		m.Tests[i].Repetitions = max(1, (o.runs+len(tests)-1)/len(tests))
	}
	checker, err := buildChecker(ctx, o.store)
	if err != nil {
		return harness.StatusFailed, err
	}
	load(ctx, o.busy)
	night, _, err := nightly.Run(ctx, nightly.Options{
		Matrix: m, Runs: o.store, Only: only, Seed: o.seed, Parallel: o.parallel, Out: os.Stdout,
		Command: fmt.Sprintf("go run ./ci/soak -seed %d", o.seed), Run: nightly.Process(checker),
	})
	if err != nil {
		return harness.StatusFailed, err
	}
	c := count(night)
	fmt.Print(c.table(o.store))
	return c.status(o.undecided), nil
}

// buildChecker builds the checker, which contains the programs of the nodes and the agents.
func buildChecker(ctx context.Context, store string) (checker string, err error) {
	root, rootErr := build.SourceRoot()
	bin, binErr := filepath.Abs(filepath.Join(store, "bin"))
	if err := errors.Join(rootErr, binErr, os.MkdirAll(bin, 0o755)); err != nil {
		return "", err
	}
	return build.Command(ctx, root, "checker", filepath.Join(bin, "checker"))
}

// load keeps threads busy every other minute until ctx ends.
func load(ctx context.Context, threads int) {
	began := time.Now()
	for range threads {
		go func() {
			for sum := 0; ctx.Err() == nil; sum++ {
				if int(time.Since(began)/time.Minute)%2 == 0 {
					time.Sleep(100 * time.Millisecond)
				}
			}
		}()
	}
}

// counts are the verdicts of all runs, including those that were repeated because the harness had failed.
type counts struct {
	runs    int
	verdict map[string]int
	idle    int // valid runs in which no fault took effect
	doubts  []results.NightRun
}

func count(night *results.Night) counts {
	c := counts{verdict: make(map[string]int)}
	add := func(run results.NightRun) {
		c.runs++
		c.verdict[run.Verdict]++
		if run.Verdict != harness.StatusValid.String() {
			c.doubts = append(c.doubts, run)
		}
	}
	for _, test := range night.Tests {
		for _, run := range test.Failed {
			add(run)
		}
		if test.Run != nil {
			add(*test.Run)
		}
		if test.Outcome == results.Calm {
			c.idle++
		}
	}
	return c
}

// table returns the number of runs with each verdict, then every run that is not valid with its reason.
func (c counts) table(store string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%d runs", c.runs)
	for status := range harness.StatusFailed + 1 {
		fmt.Fprintf(&b, ", %d %s", c.verdict[status.String()], status)
	}
	fmt.Fprintf(&b, "; %d valid runs without an effective fault\n", c.idle)
	for _, run := range c.doubts {
		fmt.Fprintf(&b, "%s  seed %d  %s\n    %s\n", run.Verdict, run.Seed, filepath.Join(store, run.Path), run.Headline)
	}
	return b.String()
}

// status returns the result of the soak: no run may be invalid, and less than this percentage undecided.
func (c counts) status(percent float64) harness.Status {
	undecided := c.verdict[harness.StatusUnknown.String()] + c.verdict[harness.StatusFailed.String()]
	switch {
	case c.verdict[harness.StatusInvalid.String()] > 0:
		return harness.StatusInvalid
	case c.runs == 0 || c.idle == c.runs || undecided > 0 && float64(undecided)*100 >= percent*float64(c.runs):
		return harness.StatusUnknown
	default:
		return harness.StatusValid
	}
}
