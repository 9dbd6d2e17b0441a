package moves

import (
	"math/rand/v2"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Examiner tests a node as a procedure has left it. The next entry, snapshot or restart often repairs what is wrong in
// the memory of a node, so the examiner neither writes to the cluster nor restarts the node until that node leads.
type Examiner struct {
	core      *core
	nodes     *Nodes
	faults    *Faults
	links     *Links
	clients   *Clients
	leaders   *Leaders
	logs      *Logs
	snapshots *Snapshots

	// skipsReads is true if a read at a follower may append an entry, so that the node gets none before it leads.
	skipsReads bool
	// barrenTerms counts the attempts in a row in which the node has led without a commit, but its control has not.
	barrenTerms int
	// hasBarrenControl is true if a node has also led without a commit when it had got further entries.
	hasBarrenControl bool
}

// maxBarrenTerms is the number of attempts after which terms without a commit are a violation. A correct leader is
// seldom deposed before its first commit, and then no more often than its control. The value is below [maxMisses].
const maxBarrenTerms = 4

// These are the times of an examination, in elections.
const (
	// heartbeatTime lets the followers hear of the last commit, and apply it.
	heartbeatTime = 0.25
	// blindCatchUpTime is how long a node gets to catch up if nothing shows that it has.
	blindCatchUpTime = 2
	// transferTime is how long a transfer of the leadership may take before cuts replace it.
	transferTime = 2
	// firstAnswerTime is how long a new leader gets for its first read, and again for its first write. Together they
	// end before a leader steps down for lack of a quorum.
	firstAnswerTime = 0.2
)

// Prepare finds out whether reads append entries, and must precede the procedure. If the statuses do not show that,
// random decides whether the node is read before it leads.
func (s *Examiner) Prepare(random *rand.Rand) {
	if s.core.cluster.OnlyLeaderWrites {
		return
	}
	leader := s.leaders.Serve(s.core.cluster.Nodes...)
	s.core.Wait(heartbeatTime) // Wait for the other writes of Serve to end.
	grows := s.logs.Grows(leader)
	s.clients.Read(leader)
	hasGrown := grows()
	s.skipsReads = hasGrown.IsSeen() || hasGrown.sight == hidden && random.IntN(2) == 0
}

// Restart ends the crash of a node that is to be examined. The write that tests whether the node serves again is held
// back until the examination has made it the leader.
func (s *Examiner) Restart(crash *Fault) {
	s.holdProbes(true)
	s.faults.End(crash)
}

// holdProbes begins or ends to hold back the writes that follow a restart.
func (s *Examiner) holdProbes(isHeld bool) {
	if hold := s.core.cluster.HoldProbes; hold != nil {
		hold(isHeld)
	}
}

// NeedCatchUp demands that a node of a connected cluster catches up while nobody writes, and waits until it has.
func (s *Examiner) NeedCatchUp(node string) {
	if !s.core.isActive() {
		return
	}
	caughtUp := s.snapshots.NeedIdleCatchUp(node)
	switch {
	case !s.core.isActive():
		// The checker of liveness counts from the last healing, but no node was asked during this long wait. The end of
		// a cut lets it count from here, so that it does not accuse the healthy nodes.
		s.core.evenIfMissed(func() { s.links.Connect(s.nodes.Others(node)...) })
	case !caughtUp.IsSeen():
		s.nodes.awaitUp(node, winLimit)
		s.core.Wait(blindCatchUpTime)
	}
}

// NeedRejoin demands that a node of a healed cluster answers, and reaches a write that the others commit now.
func (s *Examiner) NeedRejoin(node string) {
	s.leaders.Serve(s.core.cluster.Nodes...)
	s.clients.readEverywhere()
	s.core.Wait(heartbeatTime)
	s.snapshots.NeedRejoin(node)
}

// Examine demands that one of three connected voters catches up, has the state of the others, and serves reads if
// followers do. Unless it is a witness, it then becomes the leader of a bare quorum, which must commit a write.
func (s *Examiner) Examine(node string, voters ...string) {
	s.NeedCatchUp(node)
	s.core.Wait(heartbeatTime)
	follower := s.otherFollower(node, voters)
	if s.nodes.isWitness(node) || !s.core.isActive() {
		return
	}
	s.core.tell("%s is examined before it gets another entry", node)
	s.read(node, follower)

	began := s.core.now()
	switch s.lead(node, follower) {
	case committed:
		s.barrenTerms = 0
		s.clients.Read(node)
	case defeated:
		// The quorum has needed the node, which is all that a script without a further attempt can demand.
		s.core.Expect(s.core.cluster.SingleTries, "%s became the leader instead of %s", follower, node)
	case barren:
		if s.controlCommits(node, voters) && !s.hasBarrenControl {
			s.barrenTerms++
		}
		if report := s.core.cluster.Demands.BarrenTerms; s.barrenTerms == maxBarrenTerms && report != nil {
			report(s.core.ctx, node, s.barrenTerms, s.core.now()-began)
			s.core.giveUp(refused)
		}
		s.core.Expect(false, "%s was elected, but committed nothing in that term", node)
	case unrevealed:
		s.core.Confirm(Hidden("%s would show whether %s has led", s.nodes.adviceForRoles(), node))
		s.clients.Read(node)
	}
}

// otherFollower returns a voter other than the node that does not lead.
func (s *Examiner) otherFollower(node string, voters []string) string {
	leader := s.nodes.groupOf(s.nodes.attempt.leader).members[0]
	if s.core.cluster.Status != nil {
		leader = s.nodes.awaitLeader(winLimit, voters)
	}
	followers := schedule.Without(voters, []string{node, leader})
	return followers[len(followers)-1]
}

// read compares the state of the node with the state of a follower, and reads at the node if that follower serves.
func (s *Examiner) read(node, follower string) {
	demands := s.core.cluster.Demands
	if demands.SameState != nil {
		demands.SameState(s.core.ctx, node, follower)
	}
	if s.skipsReads || demands.Read == nil {
		return
	}
	if !s.nodes.isWitness(follower) && demands.Read(s.core.ctx, node, follower) {
		s.clients.ReadThoroughly(node)
	} else {
		s.clients.AskSoon(node)
	}
}

// reign is what has become of a node that was to lead.
type reign int

const (
	// committed means that the node has committed a write as the leader.
	committed reign = iota
	// defeated means that another node leads, and nothing speaks against the node.
	defeated
	// barren means that the node has led for a while, and has then lost to its follower without committing any write.
	barren
	// unrevealed means that nothing shows which node leads.
	unrevealed
)

// lead makes the node the leader of a bare quorum with a follower, reads its keys, and demands a write of the quorum.
func (s *Examiner) lead(node, follower string) reign {
	hasWon := s.elect(node, follower)
	s.holdProbes(false)
	term := s.nodes.ledTerm(node)
	isSilent := hasWon && !s.servesAtOnce(node) && term > 0 && s.nodes.ledTerm(node) == term
	leader := s.leaders.Need(node, node, follower)
	switch {
	case s.core.cluster.Status == nil && !s.core.cluster.OnlyLeaderWrites:
		return unrevealed
	case leader == node:
		// The node may have needed a second term, for example because its follower was slow to connect to it again. But it
		// has committed without an entry of another leader.
		return committed
	case isSilent && s.nodes.Term(leader) > term:
		return barren
	}
	return defeated
}

// elect connects only the node and a follower, and reports whether the node was seen to lead them. Their logs are
// equal, so without a transfer the node gets a head start: it is cut off until it campaigns, while the follower still
// hears the leader.
func (s *Examiner) elect(node, follower string) bool {
	if !s.nodes.Leads(node) && s.core.May(Transfer) {
		s.leaders.Transfer(node, transferTime)
		s.core.Watch(transferTime, func() bool { return s.nodes.Leads(node) })
	}
	if !s.nodes.Leads(node) {
		term := s.nodes.Term(node)
		s.links.Connect(s.nodes.Others(node)...)
		s.leaders.AwaitCampaign(0, term, node)
	}
	s.links.Connect(node, follower)
	return s.core.cluster.Status != nil && s.leaders.TryVictory(winLimit, node, follower) == node
}

// servesAtOnce reads the keys at a new leader, before a write can repair its state, and reports whether it then commits
// a write at once.
func (s *Examiner) servesAtOnce(leader string) bool {
	latestKey := func() int64 { return s.clients.attempt.latest.key }
	if s.clients.repeat(read, []string{leader}, latestKey, s.core.timeOf(firstAnswerTime)) != nil {
		s.clients.ReadThoroughly(leader)
	}
	return s.leaders.TryServe(firstAnswerTime, leader) != ""
}

// controlCommits lets the node follow another leader and get its entries, and then makes it the leader in the same way
// as before. It reports whether the node commits then. If its term is barren again, the procedure is not the cause.
func (s *Examiner) controlCommits(node string, voters []string) bool {
	s.core.tell("%s gets further entries, and is elected again as a control", node)
	others := schedule.Without(voters, []string{node})
	s.links.Connect(others...)
	s.leaders.Serve(others...)
	s.links.Connect(s.core.cluster.Nodes...)
	s.leaders.Serve(voters...)
	s.NeedCatchUp(node)
	s.core.Wait(heartbeatTime)
	control := s.lead(node, s.otherFollower(node, voters))
	s.hasBarrenControl = s.hasBarrenControl || control == barren
	return control == committed && s.core.isActive()
}
