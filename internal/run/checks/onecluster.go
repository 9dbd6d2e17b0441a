package checks

// This file demands that nodes which have started without data belong to one cluster with all the others.
//
// It catches a node that founds a cluster of its own when its peers do not answer, and a node that never joins. The
// final reads miss the second bug, because such a node refuses requests like any follower. The check must not accuse a
// follower that refuses requests, a stale read that soon catches up, or a node that joins slowly.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/findings/demands"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/probe"
	"github.com/capsize-raft/capsize/systems"
)

var (
	oneCluster = demands.Demand{
		Key: histories.OneCluster, Checker: demands.OneCluster, Class: demands.Safety,
		Met:   "the nodes had each other's writes",
		Unmet: "the nodes have formed more than one cluster",
	}
	nodeJoined = demands.Demand{
		Key: histories.NodeJoined, Checker: demands.OneCluster, Class: demands.Liveness,
		Met:     "NODE caught up",
		Unmet:   "the node NODE started empty and does not join the cluster",
		Excuses: demands.NeedsEveryNode,
	}
)

// OneCluster makes the demands on the healed cluster.
type OneCluster struct {
	*probe.Env
	Members *members.Check
	// StartWasDisturbed is true if the first start had faults, so that every node is in doubt.
	StartWasDisturbed bool
}

// Run makes the demands on the nodes that have started under faults or have lost their data. It reports false if a
// demand was not met.
func (c OneCluster) Run(ctx context.Context) bool {
	nodes := c.Observer.EmptyNodes()
	if len(nodes) > 0 && !newSharedWrites(c.Env, "capsize-empty-").DemandShared(ctx) {
		return false
	}
	if c.StartWasDisturbed {
		nodes = c.Nodes
	}
	mayLackVote := func(node string) bool { return !c.Members.Requested.Is(node, faultspec.Voter) }
	if len(nodes) == 0 || !c.HasAllCopies() || c.MembersMayDiffer || slices.ContainsFunc(c.Nodes, mayLackVote) {
		return true
	}
	// This comes before any node is paused, because an election may repair a node that has not joined.
	for _, node := range c.Traits.MayLead(nodes) {
		if !c.demandJoined(ctx, node) && c.Demands.AnyUnmet() {
			return false
		}
	}
	return !c.CanSpareNode() || lists.All(nodes, func(node string) bool { return c.demandVote(ctx, node) })
}

// demandJoined demands that a node applies what all other nodes have applied now. It keeps writing, because some
// followers learn of a commit only with the next entry. A node that is slow but makes progress is not accused.
func (c OneCluster) demandJoined(ctx context.Context, node string) bool {
	others := c.Traits.MayLead(probe.Except(c.Nodes, node))
	sources := []probe.IndexSource{c.Progress.AppliedByState, c.Progress.AppliedByStatus, c.Progress.CommitByStatus}
	for _, indexOf := range sources {
		indexes := indexOf.OfEach(ctx, others)
		// Nodes with several Raft groups cannot be compared, because they may have different groups.
		if len(others) == 0 || slices.Min(indexes) == 0 || c.Groups.Count > 1 {
			continue
		}
		hasReached := c.Progress.Toward(ctx, node, slices.Min(indexes), indexOf)
		return c.Demands.Eventually(ctx, nodeJoined, node, c.DemandLimit(), func() error {
			err := hasReached()
			if err != nil {
				// Other checks judge whether writes succeed.
				_ = c.Requests.DemandWrite(ctx, c.LeaderFirst(others), 0)
			}
			return err
		})
	}
	return true
}

// demandVote demands a write from the smallest quorum that includes a node. It pauses only followers, so that the
// leader stays.
func (c OneCluster) demandVote(ctx context.Context, node string) bool {
	others := c.LeaderFirst(probe.Except(c.Nodes, node))
	spare := (len(c.Nodes)-1)/2 - c.NeverLeading()
	return c.Demands.WriteWithout(ctx, probe.WriteNeeding, node, others[len(others)-spare:]...)
}

// SharedWrites gives each node a key of its own to write. If the nodes are one cluster, all of them can read all these
// keys.
type SharedWrites struct {
	*probe.Env
	prefix string
	// written holds the value that each node has acknowledged.
	written sync.Map
}

// newSharedWrites returns writes whose keys begin with a prefix.
func newSharedWrites(env *probe.Env, prefix string) *SharedWrites {
	return &SharedWrites{Env: env, prefix: prefix}
}

// offerPause is the time between two writes to a node that has accepted none.
const offerPause = 200 * time.Millisecond

// OfferWhile sends each node its write whenever a condition holds for the node, until the write succeeds or stop is
// called.
func (s *SharedWrites) OfferWhile(ctx context.Context, holds func(node string) bool) (stop func()) {
	writers := s.Requests.StartClients(ctx, len(s.Nodes), func(ctx context.Context, i int, sender *probe.Client) error {
		node := s.Nodes[i]
		for s.lacksWrite(node) && s.Sleep(ctx, offerPause) {
			if holds(node) {
				// No node has to accept the write yet.
				_ = sender.Ask(ctx, node, s.writeAt(node))
			}
		}
		return nil
	})
	return func() {
		writers.Stop()
		writers.AwaitWithin(ctx, probe.ReturnLimit)
	}
}

// lacksWrite reports whether a node still needs its write. No node does if the system's values cannot be read more than
// once.
func (s *SharedWrites) lacksWrite(node string) bool {
	_, has := s.written.Load(node)
	return !has && s.Marks.CanFind() && !s.Marks.Takes()
}

func (s *SharedWrites) writeAt(node string) probe.Request {
	return func(ctx context.Context, client systems.KV) error {
		if systems.ClientCapabilitiesOf(client).Probe != nil {
			return errors.ErrUnsupported
		}
		value := s.Marks.Unused(1)
		_, err := s.Marks.Write(ctx, client, s.prefix+node, value)
		if err == nil {
			s.written.Store(node, value)
		}
		return err
	}
}

// DemandShared writes at each node that accepts it, and demands that no node denies one of these writes. It reports
// false if one does.
func (s *SharedWrites) DemandShared(ctx context.Context) bool {
	of := probe.Subject{Since: s.History.Elapsed()}
	for _, node := range lists.Filter(s.Nodes, s.lacksWrite) {
		// A follower may refuse the write.
		_ = s.Requests.Demand(ctx, []string{node}, 0, s.writeAt(node))
	}
	result := probe.ErrUndecided
	for _, writer := range s.Nodes {
		value, has := s.written.Load(writer)
		if !has {
			continue
		}
		for _, reader := range s.Nodes {
			err := s.lookUp(ctx, reader, s.prefix+writer, value.(int64))
			if err == nil {
				result = nil
			}
			if errors.Is(err, errDenied) {
				of.Node = writer + " " + reader
				return s.Demands.Record(oneCluster, of, fmt.Errorf("%s has acknowledged a write of the key %s, but %s %w",
					writer, s.prefix+writer, reader, err))
			}
		}
	}
	if ctx.Err() == nil {
		s.Demands.Record(oneCluster, of, result)
	}
	return true
}

// errDenied means that a node has answered reads without a written value for too long to be merely lagging.
var errDenied = errors.New("answers a read without it")

// linearizableLag is how long a linearizable system may deny a write. It should never do so, but the wait tells a
// second cluster from a stale read.
const linearizableLag = 5 * time.Second

// lookUp returns nil if a node has a value, and errDenied if it does not. Without an answer the result is undecided.
func (s *SharedWrites) lookUp(ctx context.Context, node, key string, value int64) error {
	lag := s.RecoveryLimit
	if cmp.Or(s.Consistency, consistency.Linearizable) == consistency.Linearizable {
		lag = min(lag, linearizableLag)
	}
	isLate, isOver := s.Timeouts.Begin(lag), s.Timeouts.Begin(2*lag)
	result := probe.ErrUndecided
	hasDenied := false
	for more := true; more; more = result != nil && hasDenied && !isOver() && s.Sleep(ctx, offerPause) {
		var has atomic.Bool
		err := s.Requests.Demand(ctx, []string{node}, 0, func(ctx context.Context, client systems.KV) error {
			found, _, err := s.Marks.Find(ctx, client, key, value)
			has.Store(found)
			return err
		})
		switch {
		case err != nil:
		case has.Load():
			result = nil
		case isLate():
			return errDenied
		default:
			hasDenied = true
		}
	}
	if hasDenied {
		s.SetAsideStaleRead(node + " answered without the key " + key)
	}
	return result
}
