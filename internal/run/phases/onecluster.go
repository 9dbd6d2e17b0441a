package phases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// This file has the demands on nodes that have started without data, and so may have founded a cluster of their own or
// joined none. The final reads do not show the latter, because such a node refuses requests like any follower.

// nodeMarks are writes with a key for each node.
type nodeMarks struct {
	*Run
	prefix  string   // of the keys
	written sync.Map // has the value that a node has acknowledged
}

func (r *Run) newNodeMarks(prefix string) *nodeMarks { return &nodeMarks{Run: r, prefix: prefix} }

// offerPause is the time between two writes to a node that has accepted none.
const offerPause = 200 * time.Millisecond

// offerWhile offers its write to each node whenever a condition holds, until that succeeds or stop is called.
func (m *nodeMarks) offerWhile(ctx context.Context, holds func(node string) bool) (stop func()) {
	writers := clock.NewGroup(ctx, m.Clock)
	for _, node := range m.Nodes {
		writers.Go(func(ctx context.Context) error {
			w := m.newWriter()
			defer w.open.Close()
			for m.lacksWrite(node) && clock.Sleep(ctx, m.Clock, offerPause) {
				if holds(node) {
					_ = w.ask(ctx, node, m.writeAt(node)) // no node has to accept it
				}
			}
			return nil
		})
	}
	return func() {
		writers.Stop()
		ending, cancel := m.Clock.WithTimeout(ctx, ReturnLimit)
		defer cancel()
		_, _ = writers.Await(ending) // they return no error
	}
}

// lacksWrite reports whether a node has acknowledged no write, although every node could look one up.
func (m *nodeMarks) lacksWrite(node string) bool {
	_, has := m.written.Load(node)
	return !has && m.marks.CanFind() && !m.marks.Takes()
}

func (m *nodeMarks) writeAt(node string) attempt {
	return func(ctx context.Context, client systems.KV) error {
		if systems.ClientCapabilitiesOf(client).Probe != nil {
			return errors.ErrUnsupported
		}
		value := m.marks.Unused(1)
		_, err := m.marks.Write(ctx, client, m.prefix+node, value)
		if err == nil {
			m.written.Store(node, value)
		}
		return err
	}
}

// demandOneCluster writes at each node that accepts it, and demands that no node denies one of these writes. It reports
// false if one does.
func (m *nodeMarks) demandOneCluster(ctx context.Context) bool {
	demand := histories.Event{Key: histories.OneCluster, Since: m.History.Elapsed()}
	for _, node := range lists.Filter(m.Nodes, m.lacksWrite) {
		_ = m.demandAny(ctx, []string{node}, 0, m.writeAt(node)) // a follower may refuse it
	}
	result := errUndecided
	for _, writer := range m.Nodes {
		value, has := m.written.Load(writer)
		if !has {
			continue
		}
		for _, reader := range m.Nodes {
			err := m.lookUp(ctx, reader, m.prefix+writer, value.(int64))
			if err == nil {
				result = nil
			}
			if errors.Is(err, errDenied) {
				demand.Node = writer + " " + reader
				return m.recordProbe(demand, fmt.Errorf("%s has acknowledged a write of the key %s, but %s %w",
					writer, m.prefix+writer, reader, err))
			}
		}
	}
	if ctx.Err() == nil {
		m.recordProbe(demand, result)
	}
	return true
}

// errDenied says that a node has answered a read without a write, for so long that it does not merely lag.
var errDenied = errors.New("answers a read without it")

// linearizableLag is how long that is for a node that must not lag at all. It tells a second cluster from a stale read.
const linearizableLag = 5 * time.Second

// lookUp returns nil if a node has a value, errDenied, or errUndecided if the node does not answer.
func (m *nodeMarks) lookUp(ctx context.Context, node, key string, value int64) error {
	lag := m.RecoveryLimit
	if cmp.Or(m.Consistency, consistency.Linearizable) == consistency.Linearizable {
		lag = min(lag, linearizableLag)
	}
	isLate, isOver := m.beginLimit(lag), m.beginLimit(2*lag)
	hasDenied := false
	for more := true; more; more = hasDenied && !isOver() && clock.Sleep(ctx, m.Clock, offerPause) {
		var has atomic.Bool
		err := m.demandAny(ctx, []string{node}, 0, func(ctx context.Context, client systems.KV) error {
			found, _, err := m.marks.Find(ctx, client, key, value)
			has.Store(found)
			return err
		})
		switch {
		case err != nil:
		case has.Load():
			return nil
		case isLate():
			return errDenied
		default:
			hasDenied = true
		}
	}
	return errUndecided
}

// probeJoining demands that the nodes take part which have started under faults, or have lost their data although the
// system takes such a node back. It reports false if a demand is not met.
func (r *Run) probeJoining(ctx context.Context) bool {
	nodes := r.Observer.EmptyNodes()
	if len(nodes) > 0 && !r.newNodeMarks("capsize-empty-").demandOneCluster(ctx) {
		return false
	}
	if r.firstStart.length > 0 {
		nodes = r.Nodes
	}
	hasAllCopies := r.Copies == 0 || r.Copies >= len(r.Nodes)
	if len(nodes) == 0 || !hasAllCopies || !r.allAreVoters() {
		return true
	}
	for _, node := range r.Traits.MayLead(nodes) { // first, because an election may repair the node
		if !r.demandJoined(ctx, node) && r.hasUnmetDemand.Load() {
			return false
		}
	}
	return !r.canSpareNode() || !slices.ContainsFunc(nodes, func(node string) bool { return !r.demandVote(ctx, node) })
}

func (r *Run) allAreVoters() bool {
	isOther := func(node string) bool { return !r.requested.is(node, faultspec.Voter) }
	return !r.MembersMayDiffer && !slices.ContainsFunc(r.Nodes, isOther)
}

// demandJoined demands that a node applies what all other nodes have applied now. It keeps writing, because some
// followers learn of a commit only with the next entry. A node that is slow but makes progress is not accused.
func (r *Run) demandJoined(ctx context.Context, node string) bool {
	others := r.Traits.MayLead(schedule.Without(r.Nodes, []string{node}))
	for _, indexOf := range []indexSource{r.appliedByState, r.appliedByStatus, r.commitByStatus} {
		goal := uint64(math.MaxUint64)
		for _, other := range others {
			index, _ := indexOf(ctx, other) // 0 without an answer
			goal = min(goal, index)
		}
		if goal == 0 || len(others) == 0 || r.Groups.Count > 1 { // nodes may have different groups
			continue
		}
		hasReached := r.progressTo(ctx, node, goal, indexOf)
		return r.demandSoon(ctx, histories.NodeJoined, node, r.probeLimit(), func() error {
			err := hasReached()
			if err != nil {
				_ = r.demandAnyWrite(ctx, r.leaderFirst(others), 0) // other demands judge that
			}
			return err
		})
	}
	return true
}

func (r *Run) commitByStatus(ctx context.Context, node string) (uint64, error) {
	if r.status.ask == nil {
		return 0, errUndecided
	}
	status, err := r.poll(ctx, node)
	return status.Commit, err
}

// demandVote demands a write of a bare quorum with a node. It stops followers, so that the leader stays.
func (r *Run) demandVote(ctx context.Context, node string) bool {
	others := r.leaderFirst(schedule.Without(r.Nodes, []string{node}))
	spare := (len(r.Nodes)-1)/2 - r.neverLeading()
	return r.demandWriteWithout(ctx, histories.WriteNeeding, node, others[len(others)-spare:]...)
}
