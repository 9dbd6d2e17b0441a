package rules

import "github.com/capsize-raft/capsize/internal/script/moves"

// This file has the rounds in which a learner must accept a snapshot. No quorum needs a learner, and the promotion at
// the end of a round would repair it, so each round first demands that it catches up.

// sendSnapshotToNewLearner lets a node join as a learner without data, when the others have compacted their logs.
func sendSnapshotToNewLearner(s *moves.Player) {
	node := beginUnderNewLeader(s)
	var catchUp moves.CatchUp
	s.Members.RejoinAsLearner(node, func() { catchUp = writeBacklogWithout(s, node) })
	demandSnapshotAtLearner(s, node, catchUp)
}

// sendSnapshotToReturningLearner crashes a node that knows that it is a learner, and lets it miss a backlog.
func sendSnapshotToReturningLearner(s *moves.Player) {
	node := beginUnderNewLeader(s)
	s.Members.MakeLearners(node)
	s.Leaders.Serve(s.Nodes.Others(node)...)
	s.Members.NeedCatchUp(node)
	down := s.Faults.Inject(moves.Kill, node)
	catchUp := writeBacklogWithout(s, node)
	s.Faults.End(down)
	demandSnapshotAtLearner(s, node, catchUp)
}

// sendDemotionInSnapshot demotes a voter while it is down, so that only a snapshot tells it that it is a learner.
func sendDemotionInSnapshot(s *moves.Player) {
	node := beginUnderNewLeader(s)
	down := s.Faults.Inject(moves.Kill, node)
	s.Faults.Inject(moves.Demote, node)
	catchUp := writeBacklogWithout(s, node)
	s.Faults.End(down)
	demandSnapshotAtLearner(s, node, catchUp)
}

// beginUnderNewLeader restarts the leader, and returns a follower. A leader may keep its log for a node to which it has
// sent a snapshot in an earlier round, and that node would then need no further one.
func beginUnderNewLeader(s *moves.Player) (follower string) {
	nodes := s.Begin()
	crash := s.Faults.Inject(moves.Kill, nodes[0])
	s.Faults.End(crash)
	s.Faults.AwaitHealed(crash)
	return s.Nodes.Others(s.Leaders.Serve(nodes...))[0]
}

// writeBacklogWithout commits more writes than the leader keeps, while a node is down.
func writeBacklogWithout(s *moves.Player, node string) moves.CatchUp {
	leader := s.Leaders.Serve(s.Nodes.Others(node)...)
	return s.Snapshots.BeginCatchUp(node, leader, s.Clients.Write(leader, backlog))
}

// demandSnapshotAtLearner demands that a learner which is starting catches up, and confirms that it needed a snapshot.
func demandSnapshotAtLearner(s *moves.Player, learner string, catchUp moves.CatchUp) {
	s.Confirm(missedWhileDown(learner, backlog))
	s.Members.AwaitJoining(learner)
	s.Leaders.Serve(s.Nodes.Others(learner)...)
	s.Members.NeedCatchUp(learner)
	s.Snapshots.ConfirmSnapshot(catchUp)
}
