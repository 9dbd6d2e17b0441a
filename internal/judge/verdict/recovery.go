package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/record/aside"
)

// unrecovered implements the part of [rundir.NeedRecovery] that compares the nodes. The checker of liveness demands
// only that the final reads of each node get an answer, which may be that of the leader.
func (t *trial) unrecovered() string { return cmp.Or(t.unequalFollowers(), t.readOnlyNode()) }

// finalErrors returns the last error of each node that has answered all of its final reads with errors, so that another
// node has served them.
func (t *trial) finalErrors() map[string]histories.Attempt {
	failing := make(map[string]histories.Attempt)
	healthy := make(map[string]bool)
	for i := range t.events {
		e := &t.events[i]
		if !e.Final || e.Type != histories.OK {
			continue
		}
		healthy[e.Node] = true
		for _, attempt := range e.EarlierAttempts() {
			switch attempt.Kind {
			case histories.AttemptError:
				failing[attempt.Node] = attempt
			case histories.AttemptNotLeader:
				healthy[attempt.Node] = true
			}
		}
	}
	maps.DeleteFunc(failing, func(node string, _ histories.Attempt) bool { return healthy[node] })
	return failing
}

// unequalFollowers describes two followers with different errors, of which at most one is that of a healthy follower.
func (t *trial) unequalFollowers() string {
	failing := t.finalErrors()
	nodes := slices.Sorted(maps.Keys(failing))
	for _, node := range nodes {
		if one, other := failing[nodes[0]], failing[node]; one.Unmatched != other.Unmatched {
			return fmt.Sprintf("%s and %s served no final read, and their errors differ, so one of them may not have "+
				"recovered: %.120q and %.120q; describe the answer of a healthy follower as not-leader", one.Node, other.Node,
				one.Error, other.Error)
		}
	}
	return ""
}

// failingFollowers returns the observation that some nodes have served no final read, if there are any. Their reads go
// to another node only if the followers have also answered with errors before the first fault, and still all do.
func (t *trial) failingFollowers() []aside.Observation {
	nodes := slices.Sorted(maps.Keys(t.finalErrors()))
	if len(nodes) == 0 {
		return nil
	}
	detail := lists.And(nodes) + " served no final read; such a node is taken for a follower, so one that has not " +
		"recovered may go unnoticed: describe the answer of a healthy follower as not-leader"
	excuse := grounds.ByControl("failing-followers")
	return []aside.Observation{aside.Observe(excuse, "followers answer reads with an error", detail)}
}

// minFailedUpdates is the number of updates in a row from which their failure is no accident.
const minFailedUpdates = 10

// readOnlyNode describes a node whose clients can read since the last fault, but have had no update accepted, although
// they had before. A node that says that it does not lead is a healthy follower, although a script, whose client does
// not follow redirects, may send it many updates.
func (t *trial) readOnlyNode() string {
	type record struct {
		wrote  bool // at any time
		reads  bool // since the last fault and the last update that succeeded
		failed int  // updates since that read
		since  time.Duration
		last   *histories.Event
	}
	records := make(map[string]record)
	var pairs histories.Pairing
	for i := range t.events {
		e := &t.events[i]
		if e.Fault != nil {
			for node, r := range records {
				records[node] = record{wrote: r.wrote}
			}
		}
		invoke := pairs.Add(e)
		if invoke == nil || invoke.Stale {
			continue
		}
		r := records[invoke.Node]
		switch update := histories.IsUpdate(invoke.F, invoke.Value); {
		case update && (e.Type == histories.OK || e.Refused):
			r = record{wrote: true}
		case update && histories.SaysNotLeader(e.Error):
		case update && r.reads:
			r.failed++
			r.since = cmp.Or(r.since, e.Time)
			r.last = e
		case e.Type == histories.OK && e.F == "read" && !failedAt(e, invoke.Node):
			r.reads = true
		}
		records[invoke.Node] = r
	}
	for _, node := range t.Facts.Nodes {
		if r := records[node]; r.wrote && r.failed >= minFailedUpdates && r.last.Time-r.since >= electionTime {
			return fmt.Sprintf("%s answered only reads in the end, although no fault was active: all %d updates that were "+
				"sent to it failed (the last one: %s)", node, r.failed, r.last.Error)
		}
	}
	return ""
}

// failedAt reports whether a node has answered an operation with an error, before the client sent it to another node.
func failedAt(completion *histories.Event, node string) bool {
	return slices.ContainsFunc(completion.EarlierAttempts(), func(a histories.Attempt) bool {
		return a.Node == node && a.Kind == histories.AttemptError
	})
}
