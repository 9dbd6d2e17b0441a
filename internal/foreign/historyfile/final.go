package historyfile

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/workloads/eventual"
)

// Many histories do not mark their final reads, which waited until the system had recovered. This file finds them.

// converges reports whether the copies of a workload's object only have to agree in the end.
func converges(workload string) bool {
	return slices.Contains([]string{eventual.Broadcast, eventual.GSet, eventual.GCounter, eventual.PNCounter}, workload)
}

// ending is the part of a history behind its last change, which consists of reads.
type ending struct {
	reads []endingRead // in order of invoke
	// everyProcess: there are several processes that did not crash, and each has one of the reads. Tests end like that.
	everyProcess bool
	// paused: the history has times, and a read began so long after the last change that the copies could converge.
	paused bool
	timed  bool
}

// endingRead is a read behind the last change.
type endingRead struct {
	invoke, completion int // events; without a completion, both are the same
	namesNode          bool
	last               bool // of its process
	waited             bool // see ending.paused
}

func (h *History) ending() ending {
	change := -1
	running := make(map[int]bool)
	for i := range h.events {
		if e := &h.events[i]; e.Process >= 0 && !grounds.IsAssumed(e.Process) {
			running[e.Process] = e.Type != histories.Info
			if e.F != "read" {
				change = i
			}
		}
	}
	end := ending{timed: h.hasTimes()}
	latest := make(map[int]int) // by process: its position in reads
	for i := change + 1; i < len(h.events); i++ {
		e := &h.events[i]
		before, hasRead := latest[e.Process]
		switch {
		case grounds.IsAssumed(e.Process):
		case e.Process >= 0 && e.Type == histories.Invoke:
			if hasRead {
				end.reads[before].last = false
			}
			waited := end.timed && e.Time-h.events[max(0, change)].Time >= consistency.Convergence
			end.paused = end.paused || waited
			latest[e.Process] = len(end.reads)
			read := endingRead{invoke: i, completion: i, namesNode: e.Node != "", last: true, waited: waited}
			end.reads = append(end.reads, read)
		case hasRead:
			end.reads[before].completion = i
		}
	}
	end.everyProcess = len(latest) > 1
	for process, runs := range running {
		if _, hasRead := latest[process]; runs && !hasRead {
			end.everyProcess = false
		}
	}
	return end
}

// hasTimes reports whether the file has the times of its operations. A log does not.
func (h *History) hasTimes() bool {
	for _, meaning := range h.report.Input {
		if meaning == "time" {
			return !h.report.LacksTimes
		}
	}
	return !h.foreign
}

// afterConvergence returns the reads that waited until the copies had converged, and those for which the history does
// not show that. The checkers themselves take the last read of a node that is named.
func (end ending) afterConvergence() (certain, possible []endingRead) {
	for _, read := range end.reads {
		overlapsLast := read.completion >= end.reads[len(end.reads)-1].invoke
		switch {
		case read.namesNode:
			certain = append(certain, read)
		case !read.last || end.paused && !read.waited:
		case read.waited || end.everyProcess || overlapsLast:
			certain = append(certain, read)
		default:
			possible = append(possible, read)
		}
	}
	return certain, possible
}

// setFinal marks reads as final, or removes that mark.
func setFinal(events []histories.Event, reads []endingRead, final bool) {
	for _, read := range reads {
		events[read.invoke].Final = final
		events[read.completion].Final = final
	}
}

// markFinalReads marks the final reads of a history without marks.
func (h *History) markFinalReads() {
	end := h.ending()
	if !converges(h.report.Workload) {
		setFinal(h.events, end.reads, true)
		return
	}
	h.note("no read is marked as final, so the last read of each process counts as final if it follows all changes")
	certain, possible := end.afterConvergence()
	setFinal(h.events, certain, true)
	if len(possible) > 0 {
		h.checkers = append(h.checkers, &possiblyFinal{history: h, reads: possible, checkers: h.checkers})
	}
}

// possiblyFinal checks the reads that may be final or not.
type possiblyFinal struct {
	history  *History
	reads    []endingRead
	checkers []checkers.Checker
}

// Name is "final-reads".
func (*possiblyFinal) Name() string { return "final-reads" }

// Check runs the checkers with these reads as final.
func (p *possiblyFinal) Check(ctx context.Context, run *checkers.Run) checkers.Result {
	marked := *run
	marked.History = slices.Clone(run.History)
	setFinal(marked.History, p.reads, true)
	for _, result := range judging.JudgeAll(ctx, &marked, p.checkers) {
		if result.Verdict == checkers.Invalid {
			p.history.addDoubt(grounds.UncertainMeaning, p.Name(),
				"the final reads are not marked with :final?, so that read may have come too early")
			return result
		}
	}
	return checkers.Result{Verdict: checkers.Valid, Summary: "the reads that may be final are right as well"}
}
