package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

var _ store.Operated = (*server)(nil)

// Members returns the members that the node has applied: those of the last entry with members, or of a later
// snapshot. The library does not tell the state machine about the members in a snapshot.
func (s *server) Members() (store.Members, error) {
	var members store.Members
	if applied := s.state.members.Load(); applied != nil {
		members = *applied
	}
	list, err := s.snapshots.List()
	if err == nil && len(list) > 0 && list[0].ConfigurationIndex > members.At {
		members = *membersOf(list[0].ConfigurationIndex, list[0].Configuration)
	}
	return members, err
}

// Change makes one change.
func (s *server) Change(_ context.Context, c store.Changes) error {
	if len(c.Changes) != 1 {
		return store.NotDone("the library makes one change at a time")
	}
	change := c.Changes[0]
	id := idOf(change.ID)
	address, err := s.listen.To(change.ID)
	if err != nil {
		return store.NotDone(err.Error())
	}
	previous, err := s.previousIndex(c.At)
	if err != nil {
		return err
	}
	var future raft.Future
	switch change.Op {
	case store.AddVoter, store.Promote:
		future = s.raft.AddVoter(id, raft.ServerAddress(address), previous, applyLimit)
	case store.AddLearner:
		future = s.raft.AddNonvoter(id, raft.ServerAddress(address), previous, applyLimit)
	case store.Demote:
		future = s.raft.DemoteVoter(id, previous, applyLimit)
	case store.Remove:
		future = s.raft.RemoveServer(id, previous, applyLimit)
	default:
		return store.NotDone(fmt.Sprintf("unknown change %q", change.Op))
	}
	return refusalOf(future.Error())
}

// previousIndex returns the index of the members to which the library is to restrict a change. Without one the library
// lets a change wait for an earlier one. The node itself then refuses a request that has arrived late.
func (s *server) previousIndex(at uint64) (uint64, error) {
	if !s.habits.unindexedChanges {
		return at, nil
	}
	members, err := s.Members()
	if err != nil || members.At != at {
		return 0, store.NotDone("the members have changed since the request")
	}
	return 0, nil
}

// refusalOf marks the errors that, as the library documents, leave no entry behind. After any other, such as
// ErrLeadershipLost, the entry may still be committed.
func refusalOf(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrEnqueueTimeout),
		errors.Is(err, raft.ErrLeadershipTransferInProgress),
		strings.HasPrefix(err.Error(), "configuration changed since "):
		return store.NotDone(err.Error())
	}
	return err
}

// Transfer returns when another member leads, or when the library gives up. If the library has chosen that member, the
// operator may have to ask again.
func (s *server) Transfer(_ context.Context, to uint64) error {
	if s.habits.untargetedTransfer && rand.IntN(2) == 0 {
		return refusalOf(s.raft.LeadershipTransfer().Error())
	}
	address, err := s.listen.To(to)
	if err != nil {
		return store.NotDone(err.Error())
	}
	return refusalOf(s.raft.LeadershipTransferToServer(idOf(to), raft.ServerAddress(address)).Error())
}

// Maintain takes a snapshot. The library then compacts its log.
func (s *server) Maintain(context.Context) error {
	if err := s.raft.Snapshot().Error(); !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	return nil
}
