package stages

import (
	"github.com/capsize-raft/capsize/internal/script/moves"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Most systems test each procedure alone, so many bugs need two at once. One of the two is always a change of the
// members or a transfer, because these change what all others rest on. A restart and an orderly stop are no overlaps,
// since they are interruptions.

// overlap is a second procedure, which a test has if it has the option.
type overlap struct {
	Option
	// begin is called at the stage of the first procedure, just before the interruption. It may be nil.
	begin func(*scene)
}

// These are the overlaps. A removal or a demotion needs four nodes, because it must leave three voters.
var (
	withRemoval = overlap{
		Name: "overlapping-removal", Fault: moves.Remove, MinNodes: 4,
		begin: func(sc *scene) { overlapWithChange(sc, moves.Remove) },
	}
	withDemotion = overlap{
		Name: "overlapping-demotion", Fault: moves.Demote, MinNodes: 4,
		begin: func(sc *scene) { overlapWithChange(sc, moves.Demote) },
	}
	// With withMissedDemotion, the node learns of its demotion only when it catches up. See [scene.missDemotion].
	withMissedDemotion = overlap{Name: "missed-demotion", Fault: moves.Demote, MinNodes: 4}
	// With withSnapshot, the absent side misses so many writes that it learns of the change from a snapshot. See
	// [scene.missedChanges].
	withSnapshot = overlap{Name: "overlapping-snapshot", Fault: moves.Partition, Snapshots: true}
	withTransfer = overlap{
		Name: "overlapping-transfer", Fault: moves.Transfer,
		begin: (*scene).overlapWithTransfer,
	}
	// This overlap needs five nodes, because the two changes must leave three voters.
	withSecondChange = overlap{
		Name: "second-change", Fault: moves.RemoveRunning, MinNodes: 5,
		begin: (*scene).overlapWithProposal,
	}
)

// These list the possible overlaps for a change of the members, for a procedure in which the node catches up, and for
// any other procedure.
var (
	overlapsOfChange  = []overlap{withSnapshot, withTransfer, withSecondChange}
	overlapsOfCatchUp = []overlap{withRemoval, withDemotion, withMissedDemotion, withTransfer}
	overlapsOfOthers  = []overlap{withRemoval, withDemotion, withTransfer}
)

// chooseOverlap returns the first of the overlaps that the test has, or the zero overlap if it has none.
func chooseOverlap(s *moves.Player, overlaps []overlap) overlap {
	for _, o := range overlaps {
		if s.HasOption(o.Name) && len(s.Nodes.All()) >= o.MinNodes {
			return o
		}
	}
	return overlap{}
}

// beginOverlap begins the second procedure, unless an earlier interruption of the attempt has. Nobody knows afterwards
// who leads or votes, until the changes are settled.
func (sc *scene) beginOverlap() {
	begin := sc.overlap.begin
	if begin == nil {
		return
	}
	sc.overlap.begin = nil
	sc.mustServe = false
	sc.isQuorumUnknown = true
	begin(sc)
}

// overlapWithChange takes the vote from the node or from a bystander. In two of three attempts the acknowledgements
// are held back, so that the interruption meets a change that is replicated but not committed. In the others the change
// proceeds freely.
func overlapWithChange(sc *scene, kind moves.Kind) {
	sc.change = &memberChange{member: sc.pick(sc.node, sc.lastBystander()), kind: kind}
	isCommitHeld := !sc.oneIn(3)
	sc.requestChangeAfter(lastingRequest, func() {
		if isCommitHeld {
			sc.holdMessages(sc.Nodes.Others(sc.leader), only(sc.leader))
		}
	})
	sc.Wait(requestPause) // Wait for the followers to get the entry.
}

// overlapWithTransfer requests a transfer of the leadership to the node or to a bystander.
func (sc *scene) overlapWithTransfer() {
	sc.Leaders.Transfer(sc.pick(sc.node, sc.bystander()), transferRequestLife)
	sc.Wait(requestPause) // Wait for the request to arrive.
}

// overlapWithProposal requests the removal of a bystander as a second change. It asks the leader directly, because the
// nemesis makes only one change at a time. The bystander is paused meanwhile. It could otherwise learn of its removal
// and exit, and an exit counts as a crash unless the nemesis has caused it.
func (sc *scene) overlapWithProposal() {
	leaving := sc.lastBystander()
	sc.leavingPause = sc.Faults.Inject(moves.Pause, leaving)
	sc.nonvoters = append(sc.nonvoters, leaving)
	sc.Members.Propose(sc.proposals, leaving)
}

// completeProposal makes sure that the removal of [scene.overlapWithProposal] takes effect, because the interruption
// may have lost it. It does nothing if no such removal is pending.
func (sc *scene) completeProposal() {
	if pause := sc.leavingPause; pause != nil {
		sc.leavingPause = nil
		sc.Members.CompleteProposals(sc.proposals)
		sc.Faults.End(pause)
	}
}

// missDemotion demotes the absent node, if the test has that overlap. Some systems refuse that while a node is down.
func (sc *scene) missDemotion() {
	if sc.overlap.Name != withMissedDemotion.Name {
		return
	}
	sc.change = &memberChange{member: sc.node, kind: moves.Demote}
	sc.mustServe = false
	sc.isQuorumUnknown = true
	sc.requestChange(serveLimit)
	sc.Expect(sc.Members.Settle(sc.change.request), "%s could not be demoted while it was absent", sc.node)
}

// removeBystander removes a node that has no part in the procedure, if the test may remove nodes and the cluster has
// more than three. It does nothing if the test has an overlap, because that changes the members itself.
func (sc *scene) removeBystander() {
	// Fewer voters could not elect another leader when the interruption strikes one of them.
	const minVotersLeft = 3
	if len(sc.nodes) <= minVotersLeft || !sc.May(moves.Remove) || sc.overlap.Name != "" {
		return
	}
	bystanders := schedule.Without(sc.nodes, []string{sc.leader, sc.node})
	leaving := bystanders[len(bystanders)-1]
	if sc.Members.Settle(sc.Members.Request(moves.Remove, leaving, serveLimit)) {
		sc.nonvoters = append(sc.nonvoters, leaving)
	}
}

// missedChanges returns how many changes an absent node misses: one of the counts at random, or a backlog if the test
// has the overlap withSnapshot.
func (sc *scene) missedChanges(counts ...int) int {
	// The count is drawn even if it is not used. Saved tests depend on the order of the random draws.
	count := sc.pick(counts...)
	if sc.overlap.Name == withSnapshot.Name {
		return backlog
	}
	return count
}
