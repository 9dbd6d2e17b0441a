package simulation

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/recurrence"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/replay"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// share is what a simulator tries, until a seed fails. A simulator is a process, since a node can end it.
type share struct {
	Call string // of Test
	Seed string // the first, as in CAPSIZE_SEED
	Step uint64 // to the next seed
	Runs int
	Each int // runs of a seed; more than one is of use only if they differ
	wanted

	Done      int  // runs that earlier simulators have made
	Alone     bool // the simulator makes only one run
	SelfTest  bool // it proves the hooks instead
	OnlyStart bool // it only starts the nodes
}

// wanted is the failure that a person or a search wants of a seed.
type wanted struct {
	Checker  string              // that must find the violation; empty: any
	Identity recurrence.Identity // of the failure; empty: any
	Twice    bool                // the seed must fail again: a failure that does not come back with its seed is of no use
	Report   bool                // the failure has a report
	History  bool                // the result has the history, even without a failure
}

// message is what a simulator reports of a seed: that it begins, then the faults, then the result.
type message struct {
	Seed       uint64
	Runs       int // so far, with this one
	Faults     []schedule.Step
	Done       bool
	Virtual    time.Duration
	Operations int
	Served     bool   // an operation has succeeded
	Unfit      string // what the servers lack for the workload
	decision
	Failure string // for people; empty: the seed did not fail
	// Dir, Output and Excerpt repeat parts of Failure: the run directory, the file with the output, and the stacks of a
	// seed that has crashed or hangs.
	Dir, Output, Excerpt string
	Hangs                bool
	History              replay.Record
	Reach                *rules.Reach // of a script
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
	return watchdog.Beat, watchdog.Watch(func(explanation string) {
		fmt.Fprintln(os.Stderr, stalledPrefix+explanation)
		os.Exit(stalledStatus)
	})
}

// simulate is the life of a simulator. The search asks it to stop by closing its pipe.
func simulate(t *testing.T, plan *Plan, s share, start func(*Node) (Server, error)) {
	t.Helper()
	search, err := child.Parent()
	if err != nil {
		t.Fatal(err)
	}
	var stopping atomic.Bool
	go func() {
		_ = search.Receive(new(any)) // nothing is sent
		stopping.Store(true)
		time.Sleep(stopDelay)
		for watchdog.Standing() > stopDelay/4 {
			time.Sleep(stopDelay / 4) // until the time moves again, or the watchdog ends the process
		}
		os.Exit(abandonedStatus)
	}()
	tell := func(m message) {
		if err := search.Send(m); err != nil {
			t.Fatalf("report a seed: %v", err) // the search has ended
		}
	}
	if s.SelfTest {
		m := message{Done: true}
		if err := hooks.SelfTest(); err != nil {
			m.Failure = err.Error()
		}
		tell(m)
		return
	}
	debug.SetGCPercent(400) // a seed allocates much and keeps little
	s.try(t, plan, start, tell, func() bool { return s.Alone || stopping.Load() || kept() > maxKept })
}

// kept returns the live bytes at the last collection.
func kept() uint64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() + samples[1].Value.Uint64()
}

// try tries the seeds of a share in this process, and tells of each, until one fails or it has done enough.
func (s share) try(
	t *testing.T, plan *Plan, start func(*Node) (Server, error), tell func(message), enough func() bool,
) {
	t.Helper()
	runtime.GOMAXPROCS(1)
	plan, first, err := plan.at(s.Seed)
	if err != nil {
		t.Fatal(err)
	}
	plan.onlyStart = s.OnlyStart
	for run := s.Done + 1; run <= s.Runs; run++ {
		seed := first + uint64((run-1)/s.Each)*s.Step
		plan.planned = func(faults []schedule.Step) { tell(message{Seed: seed, Runs: run, Faults: faults}) }
		tell(message{Seed: seed, Runs: run})
		if s.OnlyStart {
			tell(message{Seed: seed, Runs: run, Done: true, Unfit: play(t, plan, seed, start).Unfit})
			return
		}
		try := func() message { return s.message(t, plan, play(t, plan, seed, start)) }
		m := try()
		if s.Twice && !s.Alone && m.Failure != "" && !failsWithin(recurrence.Repetitions(run, confidence), try) {
			m.Failure = ""
		}
		if t.Failed() { // by a data race, or by a node that has the test
			t.FailNow()
		}
		m.Runs = run
		tell(m)
		if m.Failure != "" || enough() {
			return
		}
	}
}

func failsWithin(runs int, try func() message) bool {
	for range runs {
		if try().Failure != "" {
			return true
		}
	}
	return false
}

// message judges a seed that was tried.
func (w wanted) message(t *testing.T, plan *Plan, one *outcome) message {
	m := message{
		Seed: one.Seed, Runs: 1, Faults: one.Schedule.Steps, Done: true, Virtual: one.Virtual,
		Operations: one.operations(), decision: one.judge(t.Context(), plan), Served: one.served(),
	}
	m.Reach = plan.reachIn(one.History, m.Failed)
	if one.Swapless && m.Test != nil && !plan.Rules {
		m.Test.Caveats = append(m.Test.Caveats, "the server has no method CompareAndSwap, so clients only read and write")
	}
	isWantedKind := w.Identity.Kind == "" || w.Identity.Matches(m.Identity)
	if m.Failed && (w.Checker == "" || w.Checker == m.Checker) && isWantedKind {
		m.Failure = m.String() + one.stacks(m.decision)
		if w.Report && m.judgement != nil {
			m.Failure, m.Dir = one.report(t, plan, m.judgement)
		}
	}
	if m.Failure != "" || w.History {
		m.History = replay.RecordOf(one.History)
	}
	return m
}
