package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/lni/dragonboat/v4"
)

// The library changes the members of one shard at a time, but the operator adds and removes whole nodes. So the first
// shard decides each change, and its leader repeats the change in the others. Until all have it, no node lists the
// members, and so the operator cannot request the next change.

const (
	listLimit      = 400 * time.Millisecond // for a quorum to confirm the members
	spreadInterval = 100 * time.Millisecond
)

var _ store.Operated = (*node)(nil)

// Members returns the members of all shards.
func (n *node) Members() (store.Members, error) {
	ctx, cancel := context.WithTimeout(context.Background(), listLimit)
	defer cancel()
	members, err := n.shards[0].members(ctx)
	if behind := len(n.behind(members)); err == nil && behind > 0 {
		return store.Members{}, store.NotDone(fmt.Sprintf("%d shards may lack the last change of the members", behind))
	}
	return members, err
}

// behind returns the shards that are not known to have the members of the first.
func (n *node) behind(first store.Members) []*shard {
	return slices.DeleteFunc(slices.Clone(n.shards[1:]), func(s *shard) bool { return s.agreedAt.Load() == first.At })
}

// members asks a quorum, since the library does not list its learners otherwise.
func (s *shard) members(ctx context.Context) (store.Members, error) {
	found, err := s.host.SyncGetShardMembership(ctx, s.number)
	if err != nil {
		return store.Members{}, store.NotDone("read the members: " + err.Error())
	}
	members := store.Members{At: found.ConfigChangeID}
	for id := range found.Nodes {
		members.Members = append(members.Members, store.Member{ID: id, Voter: true})
	}
	for id := range found.NonVotings {
		members.Members = append(members.Members, store.Member{ID: id})
	}
	return members, nil
}

// Change makes one change in the first shard.
func (n *node) Change(ctx context.Context, c store.Changes) error {
	if len(c.Changes) != 1 {
		return store.NotDone("the library makes one change at a time")
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	return n.shards[0].change(ctx, c.Changes[0], c.At)
}

// change changes the members that the entry at has configured.
func (s *shard) change(ctx context.Context, c store.Change, at uint64) error {
	switch c.Op {
	case store.AddVoter, store.Promote:
		return refusalOf(s.host.SyncRequestAddReplica(ctx, s.number, c.ID, hostID(c.ID), at))
	case store.AddLearner:
		return refusalOf(s.host.SyncRequestAddNonVoting(ctx, s.number, c.ID, hostID(c.ID), at))
	case store.Remove:
		return refusalOf(s.host.SyncRequestDeleteReplica(ctx, s.number, c.ID, at))
	default:
		return store.NotDone(fmt.Sprintf("the library has no change %q", c.Op))
	}
}

// spreadMembers keeps the members of all shards equal to those of the first, until the process ends.
func (n *node) spreadMembers() {
	for range time.Tick(spreadInterval) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		if first, err := n.shards[0].members(ctx); err == nil {
			var followers sync.WaitGroup
			for _, s := range n.behind(first) {
				followers.Go(func() { s.follow(ctx) })
			}
			followers.Wait()
		}
		cancel()
	}
}

// follow compares the members of the shard with those of the first. The leader of the first also requests what is
// missing. The shard's own members are read earlier, because otherwise a node that was paused between the two reads
// would undo a later change. What fails is repeated in the next round.
func (s *shard) follow(ctx context.Context) {
	own, err := s.members(ctx)
	if err != nil {
		return
	}
	first, err := s.shards[0].members(ctx)
	if err != nil {
		return
	}
	if missing, differ := difference(own.Members, first.Members); !differ {
		s.agreedAt.Store(first.At)
	} else if s.shards[0].Status().Leads {
		_ = s.change(ctx, missing, own.At)
	}
}

// difference returns a change that brings members closer to the wanted ones, if they differ.
func difference(members, wanted []store.Member) (change store.Change, differ bool) {
	for _, m := range wanted {
		switch {
		case slices.Contains(members, m):
		case m.Voter:
			return store.Change{Op: store.AddVoter, ID: m.ID}, true
		default:
			return store.Change{Op: store.AddLearner, ID: m.ID}, true
		}
	}
	for _, m := range members {
		if !slices.Contains(wanted, m) {
			return store.Change{Op: store.Remove, ID: m.ID}, true
		}
	}
	return change, false
}

// refusalOf marks the errors that prove that an entry had no effect: it was dropped before it was in any log,
// or rejected when it was applied.
func refusalOf(err error) error {
	dropped := errors.Is(err, dragonboat.ErrShardNotReady) || errors.Is(err, dragonboat.ErrSystemBusy)
	if dropped || errors.Is(err, dragonboat.ErrRejected) {
		return store.NotDone(err.Error())
	}
	return err
}

// Transfer asks the leaders of all shards, which do not report the outcome.
func (n *node) Transfer(_ context.Context, to uint64) error {
	var errs []error
	for _, s := range n.shards {
		errs = append(errs, n.host.RequestLeaderTransfer(s.number, to))
	}
	return cmp.Or(errs...)
}

// Maintain takes a snapshot of each shard and compacts its log.
func (n *node) Maintain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	errs := make([]error, len(n.shards))
	var all sync.WaitGroup
	for i, s := range n.shards {
		all.Go(func() { errs[i] = s.compact(ctx) })
	}
	all.Wait()
	return cmp.Or(errs...)
}

// compact takes a snapshot and compacts the log. The library rejects both if there is nothing new.
func (s *shard) compact(ctx context.Context) error {
	_, err := s.host.SyncRequestSnapshot(ctx, s.number, dragonboat.DefaultSnapshotOption)
	if err != nil && !errors.Is(err, dragonboat.ErrRejected) {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	compaction, err := s.host.RequestCompaction(s.number, s.id)
	if errors.Is(err, dragonboat.ErrRejected) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("compact the log: %w", err)
	}
	select {
	case <-compaction.ResultC():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
