//go:build linux

// Package simulator is the main program of a simulation that package virtual has built. It receives jobs from the
// checker, runs each as a cluster in a bubble of its own, and sends the results back.
package simulator

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/certs"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/systems"
)

// Goroutines of a killed node that wait for ever keep their memory, so a simulator ends when it has this much.
const (
	maxLiveHeap   = 256 << 20
	maxGoroutines = 5000
)

// maxHeap is the size, with garbage, below which the collector tries to keep the heap.
const maxHeap = 4 * maxLiveHeap

// process is the state of a simulator between its jobs.
type process struct {
	checker  *child.Pipes
	watchdog hooks.Watchdog
}

// linkedAdapter is nil in the simulator of a system file.
var linkedAdapter systems.Simulated

// UseAdapter is called by the generated code that links an adapter, before [Main].
func UseAdapter(adapter systems.Simulated) { linkedAdapter = adapter }

// Main performs jobs until the checker sends no more. run is the program, and variables the number of its package
// variables.
func Main(variables int, run func()) {
	checker, err := child.Parent()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	time.Local = time.UTC // the same on every machine
	certs.UseConstantSecret()
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(800) // a run allocates much and keeps little
	useHugePages()
	debug.SetMemoryLimit(maxHeap)

	p := &process{checker: checker}
	parent := os.Getppid()
	p.watchdog.AtEachCheck = func() {
		// If the checker is killed, nobody else ends a long or endless test.
		if os.Getppid() != parent {
			os.Exit(1)
		}
	}
	if slices.Contains(os.Args[1:], protocol.DebuggedArgument) {
		p.watchdog.Disable()
	}
	stop := p.watch(nil)
	broken := hooks.SelfTest()
	stop()
	for {
		var job protocol.Job
		if checker.Receive(&job) != nil {
			return
		}
		if broken != nil {
			p.report(protocol.Result{Problem: broken.Error(), Last: true})
		}
		t := &test{Job: job, variables: variables, main: run, watchdog: &p.watchdog}
		if err := p.perform(t); err != nil {
			t.result.Problem = secrets.Hide(err.Error())
		}
		t.result.Code = takeProfile()
		t.result.Last = keepsTooMuch()
		p.report(t.result)
	}
}

// perform runs a test, and saves its files even if it is incomplete.
func (p *process) perform(t *test) error {
	if err := t.prepare(); err != nil {
		return err
	}
	allowDelays(t.Faults.PossibleSteps())
	moments := t.watchCalls()
	var incomplete error
	hooks.Seed(t.Seed)
	stop := p.watch(t)
	hooks.Run(func() {
		if t.Start.After(time.Now()) {
			time.Sleep(time.Until(t.Start))
		}
		hooks.Heartbeat(p.watchdog.Beat)
		incomplete = t.run()
	})
	stop()
	t.result.Moments = moments()
	unsaved := t.save()
	return errors.Join(incomplete, unsaved)
}

// watch ends the process if virtual time stands still, until stop is called. It then keeps the logs of the test, which
// may be nil.
func (p *process) watch(t *test) (stop func()) {
	return p.watchdog.Watch(func(stall hooks.Stall) {
		result := protocol.Result{Problem: strings.ReplaceAll(stall.Explanation, protocol.CopyPrefix, ""), Last: true}
		if t != nil {
			result.HasHung = true
			if slices.Contains(t.Nodes, stall.Process) {
				result.Node = stall.Process
			}
			err := t.saveLogsOfHang()
			if err != nil {
				result.Problem += "\n\n" + secrets.Hide(err.Error())
			}
		}
		p.report(result)
	})
}

// report does not return after the last result.
func (p *process) report(result protocol.Result) {
	result.Go = runtime.Version()
	err := p.checker.Send(result)
	if err != nil || result.Last {
		os.Exit(0) // the checker has ended, or expects this
	}
}

func keepsTooMuch() bool {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return live[0].Value.Uint64() > maxLiveHeap || runtime.NumGoroutine() > maxGoroutines
}
