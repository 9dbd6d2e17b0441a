package statistics

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// A system counts as read-only when this many updates in a row have failed. After some have succeeded, the failures
// must also last longer than the election of a leader.
const (
	minFailedUpdates = 10
	minReadOnlyTime  = 3 * time.Second
)

// updateCounts counts the updates of a history by their outcomes, up to the first one that has succeeded.
type updateCounts struct {
	ok, failed, unknown int
	lastError           string
}

func (u *updateCounts) add(op *histories.Operation) {
	if u.ok > 0 || !histories.IsUpdate(op.F, op.Input) || op.IsInitial() {
		return
	}
	switch op.Type {
	case histories.OK:
		u.ok++
	case histories.Fail:
		u.failed++
	default:
		u.unknown++
	}
	if !op.Refused {
		u.lastError = op.Error
	}
}

// noneSucceeded describes a history whose updates have all failed, and returns "" for others. Reads of a state that
// does not change are trivially consistent. A few updates with unknown results may have changed it.
func (u *updateCounts) noneSucceeded() string {
	tried := u.failed + u.unknown
	mayHaveChanged := u.unknown > 0 && tried < minFailedUpdates
	if u.ok > 0 || tried == 0 || mayHaveChanged {
		return ""
	}
	example := ""
	if u.lastError != "" {
		example = " (the last one: " + u.lastError + ")"
	}
	return fmt.Sprintf("none of %s succeeded%s, so the run tested only reads", words.Plural(tried, "update"), example)
}

// readOnly describes a system that answers nothing but reads since its last fault, and returns "" for other runs.
func readOnly(events []histories.Event, operations []histories.Operation) string {
	// quiet is the position from which no fault is active and no update succeeds.
	quiet := 0
	for i := range events {
		switch e := &events[i]; {
		case e.Fault != nil, e.Process == histories.Nemesis && strings.HasPrefix(e.F, "stop"):
			quiet = i
		// The event is from another tool, whose fault may last until its next :stop.
		case e.Process == histories.Nemesis:
			quiet = len(events)
		}
	}
	var failed []*histories.Operation
	for i := range operations {
		switch op := &operations[i]; {
		case !histories.IsUpdate(op.F, op.Input) || op.Refused:
		case op.Type == histories.OK:
			quiet = max(quiet, op.Returned)
		default:
			failed = append(failed, op)
		}
	}
	// A system that answers no read either is still recovering, which the liveness checker judges.
	read := slices.IndexFunc(operations, func(op histories.Operation) bool {
		reads := op.F == "read" || op.F == "txn"
		return reads && op.Invoked > quiet && op.Type == histories.OK && !op.Stale
	})
	failed = slices.DeleteFunc(failed, func(op *histories.Operation) bool {
		return read < 0 || op.Invoked < operations[read].Returned
	})
	if len(failed) < minFailedUpdates || failed[len(failed)-1].Call-failed[0].Call < minReadOnlyTime {
		return ""
	}
	return fmt.Sprintf("from %s on the system answered only reads, although no fault was active: all %d updates failed "+
		"(the last one: %s)", checkers.Seconds(failed[0].Call), len(failed), failed[len(failed)-1].Error)
}
