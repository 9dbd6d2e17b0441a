package membership

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/clusters"
)

// This file keeps the faults from taking a majority away for good, after which even a correct cluster cannot recover.
//
// The members from before the last removal need a majority too. A node of etcd-raft's design uses a change only once it
// is committed, and stores the commit index with its next write. After a crash it may thus count the removed voter
// again.

// checkRemoval rejects a removal that leaves too few voters, or no majority of the present ones.
func (m *Members) checkRemoval(member clusters.Member, list []clusters.Member, least int) error {
	if err := m.checkVoters("remove", member, list, least); err != nil || !member.Voter {
		return err
	}
	if votersIn(list) <= 2 {
		// One voter is never a majority of two, but the step has asked for that with its parameter voters.
		return nil
	}
	return m.checkData("remove", member, list, votersIn(list))
}

// awaitStoredRemoval waits for a write before a voter loses its data, if the others would be no majority of the members
// from before a removal. The nodes that store this write no longer forget the removal.
func (m *Members) awaitStoredRemoval(ctx context.Context, name string, list []clusters.Member) error {
	voters := votersIn(list)
	if voters == len(m.names) || 2*m.joinedVoters(list, name) > voters+1 {
		return nil
	}
	_, err := m.anyReady(ctx)
	return err
}

// checkVoters rejects a change that takes the vote of a member if too few voters would be left.
func (m *Members) checkVoters(change string, member clusters.Member, list []clusters.Member, least int) error {
	if !member.Voter {
		return nil
	}
	left := votersIn(list) - 1
	if left < least {
		return fmt.Errorf("%s %s: %d voters would be left, want at least %d (parameter voters)", change, member.Node, left,
			least)
	}
	return m.checkData(change, member, list, left)
}

// checkNewVoter rejects a further voter while so many others have not joined that they might never get a majority.
func (m *Members) checkNewVoter(change, name string, list []clusters.Member) error {
	if m.joinedVoters(list, name) == votersIn(list) { // even a single voter must be able to get a second one
		return nil
	}
	return m.checkData(change, clusters.Member{Node: name}, list, votersIn(list)+1)
}

// checkData rejects a change after which no majority of that number of voters has its data: the cluster could never
// serve again. The voter that changes does not count, because it loses its data or its vote, or may have no data yet.
func (m *Members) checkData(change string, voter clusters.Member, list []clusters.Member, voters int) error {
	if whole := m.joinedVoters(list, voter.Node); 2*whole <= voters {
		return fmt.Errorf("%s %s: only %d of %d voters would have their data, no majority", change, voter.Node, whole, voters)
	}
	return nil
}

// joinedVoters counts the voters that have joined, except for one node.
func (m *Members) joinedVoters(list []clusters.Member, except string) (voters int) {
	for _, member := range list {
		if !member.Voter || member.Node == except {
			continue
		}
		if state := m.stateOf(member.Node); state.hasJoined(member.ID) {
			voters++
		}
	}
	return voters
}
