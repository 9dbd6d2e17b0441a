package historyfile

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/foreign/stores"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// reentrantCheckers returns the checkers of a reentrant lock. It removes the identifiers of the requests, because an
// operation with an argument would have to have a fencing token of its own.
func (h *History) reentrantCheckers() []checkers.Checker {
	arguments := make(map[int]histories.Value) // by process
	for i := range h.events {
		e := &h.events[i]
		if e.Type == histories.Invoke {
			arguments[e.Process] = e.Value
		}
		if e.Value.Equal(arguments[e.Process]) {
			e.Value = histories.Nil
		}
	}
	return stores.LocksOf(h.events).ReentrantCheckers(h.options.Limits)
}

// judgeIfReentrant is for a history with a violation. If an owner acquires its lock again, the file does not say
// whether it may. The result is then a violation that a reentrant lock would have too, or else a refusal.
func (h *History) judgeIfReentrant(ctx context.Context, strict *rundir.Judgement) (*rundir.Judgement, error) {
	if h.report.Workload != mutex || h.options.Workload != "" {
		return strict, nil
	}
	reentry := stores.LocksOf(h.events).Reentry()
	if reentry == "" {
		return strict, nil
	}
	h.report.Workload = reentrantMutex
	h.checkers = h.reentrantCheckers()
	j, err := h.judge(ctx)
	if err != nil || j.Status == rundir.StatusInvalid {
		return j, err
	}
	return nil, &Refusal{Reason: fmt.Sprintf("%s: %s; pass --workload %s if it may do that, or else --workload %s",
		h.source, reentry, reentrantMutex, mutex)}
}
