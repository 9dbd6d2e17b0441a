package simulation

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file is the life of a simulator, which is a process of its own because a node can end it.

// reply is what a simulator answers to a [job]. A job without a directory asks only for the abilities.
type reply struct {
	abilities
	// BrokenHooks says why the hooks do not work, if the simulator has them.
	BrokenHooks string
	// Error says why the run was not saved.
	Error string
	// HasFailed is true if the run is invalid.
	HasFailed bool
	// IsLast is true if the simulator keeps too much memory for another job.
	IsLast bool
}

const (
	stalledStatus   = 70 // of a process whose virtual time stands still
	stalledPrefix   = "\nfatal error: simulation: "
	abandonedStatus = 71 // of a simulator that was asked to stop, and did not finish its seed within stopDelay
	stopDelay       = time.Second

	// maxKept bounds the bytes that a simulator keeps of its seeds: a goroutine that never ends keeps those of its node.
	maxKept = 64 << 20
)

// watchdog watches the one bubble of this process.
var watchdog hooks.Watchdog

// watch ends the process if virtual time stands still.
func watch() (beat, stop func()) {
	return watchdog.Beat, watchdog.Watch(func(stall hooks.Stall) {
		fmt.Fprintln(os.Stderr, stalledPrefix+stall.Explanation)
		os.Exit(stalledStatus)
	})
}

// simulate performs jobs until the search closes its pipe.
func simulate(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	search, err := child.Parent()
	if err != nil {
		t.Fatal(err)
	}
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400) // a seed allocates much and keeps little
	jobs := make(chan job, 1)
	go receiveJobs(search, jobs)
	send := func(answer reply) {
		if err := search.Send(answer); err != nil {
			t.Fatalf("report a seed: %v", err) // the search has ended
		}
	}
	send(reply{}) // From here on, only a node can end this process.
	for j := range jobs {
		answer := answerJob(t, plan, start, j)
		if t.Failed() { // by a data race, or by a node that has the test
			t.FailNow()
		}
		answer.IsLast = kept() > maxKept
		send(answer)
	}
}

// receiveJobs passes on the jobs of a search. When no more can follow, it gives the last one some time to end.
func receiveJobs(search *child.Pipes, jobs chan<- job) {
	for {
		var j job
		if search.Receive(&j) != nil {
			break
		}
		jobs <- j
	}
	close(jobs)
	time.Sleep(stopDelay)
	for watchdog.Standing() > stopDelay/4 {
		time.Sleep(stopDelay / 4) // until the time moves again, or the watchdog ends the process
	}
	os.Exit(abandonedStatus)
}

// answerJob performs a job.
func answerJob(t *testing.T, plan *Plan, start func(*Node) (Server, error), j job) reply {
	if j.Dir == "" {
		return findAbilities(t, *plan, start)
	}
	status, err := j.perform(t, plan, start)
	if err != nil {
		return reply{Error: err.Error()}
	}
	return reply{HasFailed: status == rundir.StatusInvalid}
}

// findAbilities proves the hooks, if this program has them, and starts the nodes.
func findAbilities(t *testing.T, plan Plan, start func(*Node) (Server, error)) reply {
	if hooks.Installed() {
		if err := hooks.SelfTest(); err != nil {
			return reply{BrokenHooks: err.Error()}
		}
	}
	plan.TimeLimit = 0
	return reply{abilities: play(t, &plan, 1, start).abilities}
}

// kept returns the live bytes at the last collection.
func kept() uint64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() + samples[1].Value.Uint64()
}
