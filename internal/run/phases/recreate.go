package phases

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// scratchGroup is what is known of the Raft group that the fault recreate-group deletes. No workload uses it, because a
// history cannot express that all keys of a group vanish. It is for one step at a time.
type scratchGroup struct {
	keys    int64    // used so far; each write has its own
	kept    []stored // since the group was created last
	deleted []stored // with earlier incarnations, the newest first

	exists   bool
	isUnsure bool // a deletion without an answer may still take effect, so the group need not keep anything
}

const (
	scratchWrites    = 8 // after a creation, and again before a deletion
	maxDeletedValues = 8 * scratchWrites
)

// deleteScratch fills the group and deletes it.
func (r *Run) deleteScratch(ctx context.Context, step schedule.Planned) ([]string, error) {
	s := &r.scratch
	nodes := r.targetsFirst(step)
	r.checkScratchUnderFaults(ctx, nodes)
	// These values are not read before the deletion, because a read would take them out of a queue.
	doomed, err := r.fillScratch(ctx, nodes)
	if err != nil {
		return nil, err
	}
	s.exists = false
	s.kept = nil
	wasOpen, err := r.callScratch(ctx, r.Can.GroupChanges.Delete, nodes)
	s.isUnsure = s.isUnsure || wasOpen
	if err != nil {
		return nil, fmt.Errorf("delete the group %s: %w", r.Can.GroupChanges.Scratch, err)
	}
	if !wasOpen { // otherwise the answer may only say that a node no longer knows the group
		for _, value := range doomed {
			value.isDeleted = true
			s.deleted = slices.Insert(s.deleted, 0, value)
		}
		s.deleted = s.deleted[:min(len(s.deleted), maxDeletedValues)]
	}
	return []string{"the group " + r.Can.GroupChanges.Scratch + " has accepted writes, and then its deletion"}, nil
}

// recreateScratch creates the group again.
func (r *Run) recreateScratch(ctx context.Context, step schedule.Planned) ([]string, error) {
	nodes := r.targetsFirst(step)
	written, err := r.fillScratch(ctx, nodes)
	if err != nil {
		return nil, &stall.Error{Err: err}
	}
	r.scratch.kept = append(r.scratch.kept, written...)
	return []string{"the group " + r.Can.GroupChanges.Scratch + " was created, and accepts writes"}, nil
}

// callScratch asks one node after the other until one succeeds. It reports whether a request may still take effect.
func (r *Run) callScratch(ctx context.Context, call systems.GroupCall, nodes []string) (wasOpen bool, err error) {
	tries := 0
	err = r.repeatCall(ctx, func() error {
		request := systems.GroupRequest{Group: r.Can.GroupChanges.Scratch, Node: nodes[tries%len(nodes)]}
		tries++
		isOpen, err := r.callGroup(ctx, call, request)
		wasOpen = wasOpen || isOpen
		return err
	})
	return wasOpen, err
}

// fillScratch creates the group unless it is known to exist, and returns the values that it has then accepted. A write
// is never repeated, because its first request could arrive in the next incarnation.
func (r *Run) fillScratch(ctx context.Context, nodes []string) (written []stored, err error) {
	s := &r.scratch
	w := r.newWriter()
	defer w.open.Close()
	err = r.repeatCall(ctx, func() error {
		if !s.exists || s.isUnsure {
			if _, err := r.callScratch(ctx, r.Can.GroupChanges.Create, nodes); err != nil {
				return err
			}
			s.exists = true
		}
		for len(written) < scratchWrites {
			s.keys++
			value := stored{key: fmt.Sprint(systems.ScratchPrefix, s.keys), value: s.keys}
			if err := w.ask(ctx, nodes[0], r.storeOf(value)); err != nil {
				nodes = slices.Concat(nodes[1:], nodes[:1])
				return err
			}
			written = append(written, value)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("create the group %s and write to it: %w", r.Can.GroupChanges.Scratch, err)
	}
	return written, nil
}

// checkScratchUnderFaults looks for wrong values before the next deletion removes them. The group need not answer, and
// a stale read may return anything for as long as faults last.
func (r *Run) checkScratchUnderFaults(ctx context.Context, nodes []string) {
	if r.scratch.exists && r.ReadsAreLatest() {
		_ = r.checkScratch(ctx, nodes, r.AnswerTimeout)
	}
}

// demandScratch reads the group through every node of the healed cluster.
func (r *Run) demandScratch(ctx context.Context) {
	for i := 0; i < len(r.Nodes) && r.scratch.exists; i++ {
		demand := histories.Event{
			Key: histories.RecreatedServes, Group: r.Can.GroupChanges.Scratch, Since: r.History.Elapsed(),
		}
		err := r.checkScratch(ctx, r.nodesFrom(i), r.probeLimit())
		if err == nil {
			continue
		}
		if !isWrong(err) && !r.scratch.isUnsure {
			r.recordProbe(demand, err)
		}
		return
	}
}

// checkScratch reads the deleted values and those that must be there, and records what the answers show.
func (r *Run) checkScratch(ctx context.Context, nodes []string, limit time.Duration) error {
	check := func(key string, values []stored) error {
		demand := histories.Event{Key: key, Node: nodes[0], Group: r.Can.GroupChanges.Scratch, Since: r.History.Elapsed()}
		right, err := r.readBack(ctx, nodes, values, limit)
		if isWrong(err) || err == nil && right > 0 {
			r.recordProbe(demand, err)
		}
		return err
	}
	err := check(histories.GroupEmptied, r.scratch.deleted)
	if err != nil || r.scratch.isUnsure {
		return err
	}
	return check(histories.RecreatedKept, r.scratch.kept)
}

// isAmbiguous reports whether a node reports the group that is deleted without its incarnation. Its terms and states
// could then be of any incarnation, so they are not recorded.
func (r *Run) isAmbiguous(group string) bool {
	return group != "" && group == r.Can.GroupChanges.Scratch
}
