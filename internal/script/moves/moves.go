// Package moves has the moves from which the scripts of package rules are made: connect some nodes, wait for a leader,
// write, leave an uncommitted tail, read, crash a node. They use only requests of clients, statuses and ordinary
// faults, and are written against a [clock.Clock], so they work with any system in real and in virtual time.
//
// A script gets a [Player], which has one field for each subject of the moves, such as [Links] or [Disks]. Each
// subject begins in the file of its name.
//
// Each move waits until it has observed its effect, and records a sentence about it. If it does not observe that, the
// attempt has missed its situation: the remaining moves do nothing, and [Player.Play] heals the cluster and tries
// again. So a script handles no errors. No move judges whether an answer is consistent.
//
// Making the moves does not prove that the situation has occurred. So a script also looks into the nodes, and passes
// what it has found to [Player.Confirm], as an [Observation].
//
// Any script can also be played with one thing changed. See [Variation].
package moves

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Player plays a script on a cluster. Its own methods begin an attempt, wait, and decide the outcome, and all other
// moves belong to its subjects. A subject uses only subjects that are listed before it, and none uses the player.
//
// Only one goroutine may make moves.
type Player struct {
	*core

	Random *rand.Rand // Random makes the choices of a script.
	Round  int        // Round selects the situation that the script is to produce. The first round is 0.

	Nodes     *Nodes     // Nodes reads the statuses, such as terms and roles.
	Faults    *Faults    // Faults crashes, pauses and restarts nodes, and ends any fault.
	Links     *Links     // Links cuts and delays the messages between nodes.
	Clients   *Clients   // Clients writes new keys and reads them.
	Registers *Registers // Registers overwrites, deletes and swaps existing keys.
	Leaders   *Leaders   // Leaders waits for elections and commits, and transfers the leadership.
	Disks     *Disks     // Disks makes the storage of a node slow, or lets it fail.
	Members   *Members   // Members changes and observes the members of the cluster.
	Logs      *Logs      // Logs observes which writes a node has stored.
	Snapshots *Snapshots // Snapshots observes how a node takes a snapshot or catches up.
	Updates   *Updates   // Updates makes changes whose second execution shows, and repeats them.
	Examiner  *Examiner  // Examiner tests a node before a write or a restart can repair it.

	variator *variator // variator is nil unless the script is varied. It is the only part that uses the player.
}

// New returns a player for a cluster.
func New(cluster Cluster) *Player {
	if cluster.Variation == nil {
		return newPlayer(cluster)
	}
	cluster.Demands = Demands{} // The variation may take away what a demand presumes.
	s := newPlayer(cluster)
	s.variator = newVariator(s, *cluster.Variation)
	return s
}

// newPlayer is like [New], but ignores the variation.
func newPlayer(cluster Cluster) *Player {
	cluster.Election = cmp.Or(cluster.Election, time.Second)
	c := &core{cluster: cluster}
	nodes := &Nodes{core: c}
	faults := &Faults{core: c, nodes: nodes}
	links := &Links{core: c, nodes: nodes, faults: faults}
	clients := &Clients{core: c, nodes: nodes, faults: faults, links: links, concurrency: batchSize}
	logs := &Logs{core: c, nodes: nodes}
	registers := &Registers{core: c, nodes: nodes, clients: clients}
	leaders := &Leaders{core: c, nodes: nodes, links: links, clients: clients}
	snapshots := &Snapshots{core: c, nodes: nodes, logs: logs}
	return &Player{
		core:      c,
		Random:    rand.New(rand.NewPCG(cluster.Seed, 0)),
		Nodes:     nodes,
		Faults:    faults,
		Links:     links,
		Clients:   clients,
		Registers: registers,
		Leaders:   leaders,
		Disks:     &Disks{core: c, faults: faults, links: links, clients: clients},
		Members:   &Members{core: c, nodes: nodes, faults: faults, links: links},
		Logs:      logs,
		Snapshots: snapshots,
		Updates:   &Updates{core: c, nodes: nodes, clients: clients, registers: registers, logs: logs},
		Examiner: &Examiner{
			core: c, nodes: nodes, faults: faults, links: links, clients: clients, leaders: leaders, logs: logs,
			snapshots: snapshots,
		},
	}
}

// maxMisses is the number of missed attempts, over all rounds, after which a script gives up. With fewer, bad luck in
// the timing would leave a rule untested. With more, a script that cannot succeed would prolong the run.
const maxMisses = 5

// attemptsToObserve is how many complete attempts a round gets to observe its situation. It needs several because a
// poll can miss a short state, but each of them takes time from the later rounds.
const attemptsToObserve = 3

// Play plays the given number of rounds of a script, and each round repeats times. A number below 1 counts as 1. An
// error is a failure of the harness. Attempts begin only in the first half of the time limit, so that the last one has
// time to end.
func (s *Player) Play(ctx context.Context, script func(*Player), rounds, repeats int) error {
	s.ctx = ctx
	s.work = clock.NewGroup(ctx, s.cluster.Clock)
	lastBegin := s.now() + s.cluster.TimeLimit/2
	for s.Round = range max(rounds, 1) {
		s.playRound(script, max(repeats, 1), lastBegin)
	}
	s.work.Stop()
	_, _ = s.work.Await(context.Background()) // Its functions return no errors, and the caller limits the time.
	return s.err
}

// playRound plays one round of the script. It completes repeats attempts, and up to attemptsToObserve as long as a
// further one might still observe the situation. An attempt that misses is not counted, and so is made again.
//
// If the cluster has SingleTries, there are no retries of either kind, so it makes at most repeats attempts.
func (s *Player) playRound(script func(*Player), repeats int, lastBegin time.Duration) {
	counted := 0
	mayObserveMore := !s.cluster.SingleTries
	needsRetry := func() bool { return mayObserveMore && counted < attemptsToObserve }
	for counted < repeats || needsRetry() {
		if !s.mayBeginAttempt(lastBegin) {
			return
		}
		a := s.try(script)
		switch a.outcome {
		case evidence.ScriptUnfit:
			s.giveUp(refused)
		case evidence.ScriptMissed:
			s.misses++
			if s.cluster.SingleTries {
				counted++
			}
		default:
			counted++
			// What the system hides in one attempt, it would hide in the next one too.
			if a.situation.sight == seen || a.situation.sight == hidden {
				mayObserveMore = false
			}
		}
	}
}

// mayBeginAttempt reports whether the script makes a further attempt. None begins from lastBegin on.
func (s *Player) mayBeginAttempt(lastBegin time.Duration) bool {
	hasGivenUp := s.obstacle != noObstacle || s.misses == maxMisses
	return s.isActive() && !hasGivenUp && s.now() < lastBegin
}

// try makes an attempt, and returns it as it was after its last move. Afterwards it heals the cluster, and reads what
// the attempt has written.
func (s *Player) try(script func(*Player)) attempt {
	round := histories.Int(int64(s.Round))
	s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: evidence.ScriptBegan, Value: round})
	if s.variator != nil {
		s.variator.plan(script)
	}
	script(s)
	if s.variator != nil {
		s.variator.finish()
	}
	// The links stay as they are once a move has missed, so the tail must still be open.
	s.evenIfMissed(s.Links.checkTail)
	ended := s.attempt
	switch {
	case s.ctx.Err() != nil:
		return ended
	case ended.outcome != "":
		s.record(ended.outcome, ended.why)
	case ended.situation.sight == refuted:
		s.record(evidence.ScriptMissed, ended.situation.text)
	default:
		s.record(evidence.ScriptReached, "")
	}

	s.cleanUp()
	return ended
}

// cleanUp heals the cluster after an attempt, reads what the attempt has written, and forgets its state.
func (s *Player) cleanUp() {
	// Let the moves work again, even if the attempt has missed.
	s.attempt.outcome = ""

	// Stop placing the spare, and let Heal also bring back the nodes that were set aside.
	s.Nodes.attempt.spare = spare{}
	s.Links.attempt.handicap = nil
	s.Faults.attempt.faults = append(s.Faults.attempt.faults, s.Nodes.attempt.aside...)
	s.Updates.endRepetitions()
	s.Examiner.holdProbes(false)
	s.Heal()
	if s.obstacle != stuck {
		leader := s.Leaders.Serve(s.cluster.Nodes...)
		s.Clients.readEverywhere()
		s.Clients.Read(leader)
	}
	cancelAll(s.Clients.attempt.requests)
	s.forgetAttempt()
}

// forgetAttempt clears the state that the core and the subjects keep for one attempt.
func (s *Player) forgetAttempt() {
	s.attempt = attempt{}
	s.Nodes.attempt = nodeState{}
	s.Faults.attempt = faultState{}
	s.Links.attempt = linkState{}
	s.Clients.attempt = clientState{firstKey: len(s.Clients.keys), earlierKeys: s.Clients.usedKeys}
	s.Registers.attempt = registerState{}
	s.Updates.attempt = updateState{}
}

// Begin waits until the whole cluster follows one leader. It returns the leader, and then the other nodes in a random
// order.
func (s *Player) Begin() []string {
	nodes := s.cluster.Nodes

	// Wait until all nodes are in the same term, and find their leader.
	s.Watch(winLimit, func() bool {
		term := s.Nodes.Term(nodes[0])
		return !slices.ContainsFunc(nodes[1:], func(node string) bool { return s.Nodes.Term(node) != term })
	})
	leader := s.Leaders.awaitCommit(nodes)
	if leader == "" {
		leader = s.Leaders.findLeader()
	}
	s.tell("%s leads%s", leader, histories.InTerm(" in term %d", s.Nodes.ledTerm(leader)))
	s.Clients.writeFirst(leader)

	// The followers learn of the commit only from the next message of the leader. commitSpreadTime, in elections, is
	// meant to cover a heartbeat interval. With less, the script could cut off a follower that has not yet heard of it.
	const commitSpreadTime = 0.25
	s.Wait(commitSpreadTime)

	// Find out what the statuses of this system contain.
	status := s.Nodes.Status(leader)
	s.Nodes.hasRoles = status.Term > 0 // A role without any term may come from an old line of a log.
	s.Nodes.hasTerms = hasCurrentTerm(status)
	s.Nodes.hasLastIndex = status.Last > 0

	// Give the followers their parts in the script.
	followers := s.Nodes.Others(leader)
	s.Random.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	parts := s.formGroups(append([]string{leader}, s.Nodes.placeWitnesses(followers)...))
	s.announce(move{kind: begins})
	return parts
}

// formGroups divides nodes into as many groups as the script has nodes, and returns the first node of each. A script
// that changes the members gets no groups, and the extra nodes lose their votes instead.
func (s *Player) formGroups(nodes []string) []string {
	if !s.Nodes.hasGroups() {
		return nodes
	}
	if kind, changesMembers := s.faultForExtraNodes(); changesMembers {
		return s.Faults.setAside(kind, nodes)
	}
	size := s.cluster.ScriptNodes
	if len(nodes) == size+1 {
		// No fixed groups can form the majorities of the script, so the extra node has to move between them.
		s.Nodes.attempt.spare = spare{node: nodes[size], majority: slices.Clone(nodes[:size])}
	}
	for _, node := range nodes[:size] {
		s.Nodes.attempt.groups = append(s.Nodes.attempt.groups, &group{members: []string{node}, front: node})
	}
	for i, node := range nodes[size:] {
		g := s.Nodes.attempt.groups[groupOfExtraNode(i, size)]
		g.members = append(g.members, node)
	}
	for _, g := range s.Nodes.attempt.groups {
		if len(g.members) > 1 {
			s.tell("%s stands for %s", g.members[0], lists.And(g.members))
		}
	}
	return nodes[:size]
}

// groupOfExtraNode returns the index of the group that extra node number i joins, counting from 0. The extra nodes join
// every second group, beginning with the third one, so that the groups stay nearly equal. Of three groups they join 2,
// 1, 0 and 2, so any two groups of a cluster of five or more nodes are a majority. Of four groups they join 2 and 0, so
// the first two groups are still half of a cluster of six.
func groupOfExtraNode(i, groups int) int { return 2 * (i + 1) % groups }

// faultForExtraNodes reports whether the script changes the members, and if so, returns the fault that takes the votes
// from the nodes for which the script has no part. Such a script cannot use groups, because they would no longer form
// majorities after the change.
func (s *Player) faultForExtraNodes() (kind Kind, changesMembers bool) {
	uses := func(kinds ...Kind) bool {
		return slices.ContainsFunc(s.cluster.ScriptFaults, func(step schedule.Step) bool {
			return slices.ContainsFunc(kinds, func(kind Kind) bool { return kind.fault == step.Fault })
		})
	}
	makesLearnersByRemoval := uses(Promote) && s.cluster.NoDemotion
	if uses(Remove, RemoveRunning) || makesLearnersByRemoval {
		return Remove, true
	}
	return Demote, uses(Promote, Demote)
}

// Heal ends all faults, and waits until they are healed.
func (s *Player) Heal() {
	if s.Links.attempt.partition != nil {
		s.Links.Connect(s.cluster.Nodes...)
	}
	for _, f := range s.Faults.attempt.faults {
		s.Faults.End(f)
	}
	for _, f := range s.Faults.attempt.faults {
		s.Faults.AwaitHealed(f)
	}
}
