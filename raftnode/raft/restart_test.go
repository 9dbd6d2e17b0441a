package raft

import (
	"slices"
	"testing"
)

// tear stores the snapshot and the entries of a node's next write without its HardState, and restarts the node.
func (l *lab) tear(id uint64) {
	n := l.nodes[id]
	rd := n.Ready()
	if rd.Snapshot != nil {
		must(l.t, n.storage.ApplySnapshot(rd.Snapshot))
		n.applied = rd.Snapshot.Metadata.Index
	}
	must(l.t, n.storage.Append(rd.Entries))
	l.start(id)
}

func addVoters(ids ...uint64) (change ConfChangeV2) {
	for _, id := range ids {
		change.Changes = append(change.Changes, ConfChangeSingle{Type: ConfChangeAddNode, NodeID: id})
	}
	return change
}

func TestANodeThatLostItsCommitIndexDoesNotWinInAnOldConfiguration(t *testing.T) {
	for name, changes := range map[string][]ConfChangeV2{
		"two single changes":          {addVoters(4), addVoters(5)},
		"a joint change that is left": {addVoters(4, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, 3)
			for _, id := range []uint64{4, 5} {
				l.add(labConfig(id, []uint64{1, 2, 3}), nil, HardState{})
			}
			l.elect(1)
			for _, change := range changes {
				must(t, l.nodes[1].ProposeConfChange(change))
				l.stabilize(1, 3, 4, 5)
			}
			l.deliver(func(m Message) bool { return m.To == 2 })
			l.tear(2)
			must(t, l.nodes[1].Propose([]byte("acknowledged")))
			l.stabilize(1, 4, 5)
			if !slices.Equal(l.nodes[1].data, []string{"acknowledged"}) {
				t.Fatalf("the new majority has applied %q", l.nodes[1].data)
			}
			l.drop(everything)
			for range 2 {
				must(t, l.nodes[2].Campaign())
				l.stabilize(2, 3)
			}
			if role := l.nodes[2].Status().RaftState; role != Candidate {
				t.Errorf("node 2 is %v with two votes of five", role)
			}
		})
	}
}

func TestARestartCommitsOnlyWhatTheLogProves(t *testing.T) {
	const change, normal = EntryConfChangeV2, EntryNormal
	for name, test := range map[string]struct {
		log         []EntryType
		term        uint64
		voters      []uint64
		unvalidated bool
		want        uint64
	}{
		"one change":            {log: []EntryType{normal, change, normal}, term: 2, voters: []uint64{1}},
		"two changes":           {log: []EntryType{normal, change, normal, change}, term: 1, voters: []uint64{1}, want: 2},
		"three changes":         {log: []EntryType{normal, change, change, change}, term: 2, voters: []uint64{1}, want: 3},
		"a node that joins":     {log: []EntryType{change, change, change, normal}, term: 2, want: 2},
		"a part of a bootstrap": {log: []EntryType{change, change}, term: 1},
		"without validation":    {log: []EntryType{normal, change, change}, term: 2, voters: []uint64{1}, unvalidated: true},
	} {
		c := labConfig(1, test.voters)
		c.DisableConfChangeValidation = test.unvalidated
		storage := NewMemoryStorage()
		for i, kind := range test.log {
			must(t, storage.Append([]Entry{{Index: uint64(i) + 1, Term: test.term, Type: kind}}))
		}
		c.Storage = storage
		node, err := newPipelined(c)
		must(t, err)
		if got := node.Status().Commit; got != test.want {
			t.Errorf("%s: the commit index is %d, want %d", name, got, test.want)
		}
	}
}

func TestANodeThatLostItsTermAcknowledgesNothingToADeposedLeader(t *testing.T) {
	l := newLab(t, 3)
	l.elect(1)
	must(t, l.nodes[1].Propose([]byte("never committed")))
	l.processReadys(1)
	newer := &Snapshot{Metadata: SnapshotMetadata{Index: 2, Term: 2, ConfState: ConfState{Voters: []uint64{1, 2, 3}}}}
	l.step(Message{Type: MsgSnap, From: 3, To: 2, Term: 2, Snapshot: newer})
	l.tear(2)
	l.stabilize(1, 2)
	if data := l.nodes[1].data; len(data) > 0 {
		t.Errorf("node 1 has applied %q at the index of an entry of term 2", data)
	}
	if status := l.nodes[2].Status(); status.Term != 2 || status.Vote != None {
		t.Errorf("node 2 is in term %d with the vote %d, want term 2 without a vote", status.Term, status.Vote)
	}
}
