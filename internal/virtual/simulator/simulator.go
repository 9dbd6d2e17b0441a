//go:build linux

// Package simulator is the main program of a simulation that package virtual has built. It reads jobs from its standard
// input, runs each as a cluster in a bubble of its own, and writes the results to its standard output.
package simulator

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/virtual"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
)

// Goroutines of a killed node that wait for ever keep their memory, so a worker ends when it has this much.
const (
	maxLiveHeap   = 256 << 20
	maxGoroutines = 5000
)

// Main performs jobs until the input ends. run is the program, and variables the number of its package variables.
func Main(variables int, run func()) {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400) // a run allocates much and keeps little
	debug.SetMemoryLimit(4 * maxLiveHeap)
	results := json.NewEncoder(os.Stdout)
	report := func(result virtual.Result) {
		if results.Encode(result) != nil || result.Last {
			os.Exit(0) // the checker has ended, or expects this
		}
	}
	var watchdog hooks.Watchdog
	stalled := func(explanation string) {
		report(virtual.Result{Problem: strings.ReplaceAll(explanation, rewrite.Prefix, ""), Last: true})
	}
	stop := watchdog.Watch(stalled)
	broken := hooks.SelfTest()
	stop()
	for jobs := json.NewDecoder(os.Stdin); ; {
		var job virtual.Job
		if jobs.Decode(&job) != nil {
			return
		}
		if broken != nil {
			report(virtual.Result{Problem: broken.Error(), Last: true})
		}
		t := &test{Job: job, variables: variables, main: run}
		err := t.prepare()
		if err == nil {
			hooks.Seed(job.Pace.Seed)
			stop := watchdog.Watch(stalled)
			hooks.Run(func() {
				hooks.Heartbeat(watchdog.Beat)
				err = t.run()
			})
			stop()
			err = errors.Join(err, t.save())
		}
		if err != nil {
			t.result.Problem = err.Error()
		}
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		t.result.Last = live[0].Value.Uint64() > maxLiveHeap || runtime.NumGoroutine() > maxGoroutines
		report(t.result)
	}
}

// save writes the history, and completes the files of the nodes.
func (t *test) save() (err error) {
	for _, n := range t.nodes {
		err = errors.Join(err, n.save(t.spec.Trace))
	}
	return errors.Join(err, files.Replace(t.History, 0o644, func(file io.Writer) error {
		out, err := histories.NewWriter(file, histories.Header{Run: t.ID, Started: t.began})
		for i := 0; i < len(t.history) && err == nil; i++ {
			err = out.Write(&t.history[i])
		}
		if err != nil {
			return err
		}
		return out.Flush()
	}))
}
