package verdict

import (
	"context"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// This file has the checkers of what only a simulation inside a Go test observes.

// endedProcess reports that a node has ended the process which all nodes share, so that the run has no history.
type endedProcess struct{ *rundir.GoTest }

func (endedProcess) Name() string { return "process" }

func (e endedProcess) Check(context.Context, *checkers.Run) checkers.Result {
	crash := checkers.Finding{Title: "A node has ended the process: " + e.Exit, Kind: "process"}
	if e.Crash != "" {
		crash.Title = "A node has crashed: " + e.Crash
		crash.Kind = words.Slug(strings.Join(loglines.Words(e.Crash), " "))
	}
	summary := "a node ended the process: " + e.Exit
	return checkers.Result{Verdict: checkers.Invalid, Title: crash.Title, Summary: summary}.WithFindings(crash)
}

// deadlock is the checker of liveness for a run in which the simulation has seen a deadlock. That is a violation even
// if a kill has ended it before the clients noticed.
type deadlock struct {
	checkers.Checker
	node string
}

func (d deadlock) Check(context.Context, *checkers.Run) checkers.Result {
	return checkers.Result{
		Verdict: checkers.Invalid, Title: "Deadlock on " + d.node,
		Summary: d.node + " has a deadlock: its goroutines wait for locks that only they or ended goroutines hold",
	}
}

// stops checks that each node stops when it is asked to.
type stops struct{ *rundir.GoTest }

func (stops) Name() string { return "stops" }

func (s stops) Check(context.Context, *checkers.Run) checkers.Result {
	if len(s.Stuck) == 0 {
		return checkers.Result{Verdict: checkers.Valid, Summary: "every node stopped"}
	}
	return checkers.Result{
		Verdict: checkers.Invalid, Title: strings.Join(s.Stuck, ", ") + " did not stop",
		Summary: fmt.Sprintf("%s did not stop: Close did not return within %s of virtual time. These goroutines remain:\n%s",
			strings.Join(s.Stuck, ", "), s.StopTimeout, s.Goroutines),
	}
}

// injections checks that a fault took effect, if the schedule has any. It demands less than [coverage.Faults], because
// a Go test tries many seeds, and a step that waits for an event does not begin in all of them.
type injections struct{ planned int }

func (injections) Name() string { return "injections" }

func (i injections) Check(_ context.Context, run *checkers.Run) checkers.Result {
	counted := &checkers.FaultsEvidence{Planned: i.planned, ByName: make(map[string]int)}
	for _, e := range run.History {
		if e.Fault != nil && e.Fault.Phase == histories.TookEffect {
			counted.Landed++
			counted.ByName[e.Fault.Name]++
		}
	}
	summary := fmt.Sprintf("%d of %d faults took effect", counted.Landed, i.planned)
	result := checkers.Result{Verdict: checkers.Valid, Summary: summary, Evidence: counted}
	if counted.Landed == 0 && i.planned > 0 {
		result.Verdict = checkers.Unknown
	}
	return result
}
