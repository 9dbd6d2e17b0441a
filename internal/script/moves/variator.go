package moves

import (
	"context"
	"math/rand/v2"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// move describes a move that a script is about to make. The subjects pass it to [core.announce], so that a [Variation]
// can come before it or replace it.
type move struct {
	kind moveKind
	// nodes has the nodes that the move stops or leaves isolated.
	nodes []string
	// fault is the fault by which the move stops the nodes.
	fault Kind

	// isReplaced asks a move to leave out its writes, or to make the other kind of cut.
	isReplaced bool
	// replacement is the fault that was injected in place of the one that stops the nodes, or nil.
	replacement *Fault
}

// moveKind says what a [move] does.
type moveKind int

const (
	// begins follows [Player.Begin], and precedes all other moves.
	begins moveKind = iota
	changesLinks
	stopsNodes
	writes
	// awaitsCommit writes until a quorum has a leader.
	awaitsCommit
	reads
	// stalls is announced when a quorum has not served for a while, which the variation may have caused.
	stalls
)

func (m move) isWrite() bool { return m.kind == writes || m.kind == awaitsCommit }

// variator applies a [Variation] to the attempts of a player.
type variator struct {
	player    *Player
	variation Variation
	// random is separate from [Player].Random, so that the script makes its usual choices.
	random *rand.Rand

	attempt variedAttempt
}

// variedAttempt is the state of the variation in one attempt.
type variedAttempt struct {
	hasBegun   bool // hasBegun is true once [Player.Begin] has returned.
	isChanging bool // isChanging is true while the variation makes moves of its own.
	movesLeft  int  // movesLeft is how many moves that fit are still made before the change.
	isChanged  bool
	learner    string // learner is the node that the variation has made a learner, or "".

	// fault belongs to the change, and is ended before the first move for which lastsThrough returns false. Both are nil
	// if there is nothing to end.
	fault        *Fault
	lastsThrough func(*move) bool
}

// newVariator lets a variation change the moves of a player.
func newVariator(player *Player, variation Variation) *variator {
	const randomStream = 1 // The player uses stream 0.
	random := rand.New(rand.NewPCG(player.cluster.Seed, randomStream))
	v := &variator{player: player, variation: variation, random: random}
	player.beforeMove = v.beforeMove
	return v
}

// plan chooses the move at which the next attempt of a script is changed.
func (v *variator) plan(script func(*Player)) {
	v.attempt = variedAttempt{movesLeft: v.random.IntN(max(v.countMoves(script), 1))}
}

// countMoves returns at how many moves of a script the change could begin. It plays the script with a context that has
// ended, so that no move has an effect or takes any time.
func (v *variator) countMoves(script func(*Player)) (count int) {
	cluster := v.player.cluster
	cluster.Record = func(histories.Event) {}
	cluster.Follow = nil
	cluster.Intercept = nil
	ended, cancel := context.WithCancel(context.Background())
	cancel()

	rehearsal := newPlayer(cluster)
	rehearsal.ctx = ended
	rehearsal.work = v.player.work
	rehearsal.Round = v.player.Round
	hasBegun := false
	rehearsal.beforeMove = func(m *move) {
		hasBegun = hasBegun || m.kind == begins
		if hasBegun && v.fits(*m) {
			count++
		}
	}
	script(rehearsal)
	return count
}

// fits reports whether the change can begin at a move.
func (v *variator) fits(m move) bool {
	if v.variation.fits != nil {
		return v.variation.fits(m)
	}
	return m.kind != begins && m.kind != stalls
}

// beforeMove makes the change if its move has come, or ends a change that has lasted long enough.
func (v *variator) beforeMove(m *move) {
	v.attempt.hasBegun = v.attempt.hasBegun || m.kind == begins
	if !v.attempt.hasBegun || v.attempt.isChanging || !v.player.isActive() {
		return
	}
	v.attempt.isChanging = true
	defer func() { v.attempt.isChanging = false }()

	if m.kind == begins && v.variation.prepare != nil {
		v.variation.prepare(v)
	}
	switch {
	case m.kind == stalls:
		v.endChange()
		// No move can undo a change of the members without a quorum.
		v.player.Expect(!v.variation.ChangesMembers, "the nodes did not serve, and may be no quorum of the voters")
	case v.attempt.isChanged:
		if v.attempt.lastsThrough != nil && !v.attempt.lastsThrough(m) {
			v.endChange()
		}
	case v.fits(*m) && v.attempt.movesLeft > 0:
		v.attempt.movesLeft--
	case v.fits(*m):
		v.player.tell("from here the script is played with %s", v.variation.Phrase)
		v.variation.change(v, m)
		v.attempt.isChanged = v.player.isActive()
	}
}

// endChange ends the fault of the change, if it has one.
func (v *variator) endChange() {
	if v.attempt.fault != nil {
		v.player.Faults.End(v.attempt.fault)
	}
	v.attempt.fault = nil
	v.attempt.lastsThrough = nil
}

// maxChangedMoves is the most moves for which a change lasts. Most scripts have only a few more.
const maxChangedMoves = 5

// keepForSomeMoves lets a fault last for the next move, and for a random number of further ones.
func (v *variator) keepForSomeMoves(f *Fault) {
	left := v.random.IntN(maxChangedMoves)
	v.attempt.fault = f
	v.attempt.lastsThrough = func(*move) bool {
		left--
		return left >= 0
	}
}

// finish decides the outcome of an attempt after its last move, and leaves the later moves unchanged. A changed script
// often cannot make all of its moves, for example because another node leads. The attempt then counts all the same.
func (v *variator) finish() {
	s := v.player
	switch {
	case !v.attempt.isChanged:
		s.Expect(false, "the script ended before its change")
	case s.attempt.outcome != "" && s.obstacle == noObstacle:
		why := s.attempt.why
		s.attempt.outcome = ""
		s.tell("the script ends early, because %s", why)
	}
	v.attempt = variedAttempt{}
}

// pickRunning returns one of the nodes that is neither down nor paused. If there is none, it ends the attempt.
func (v *variator) pickRunning(nodes []string) string {
	running := lists.Filter(nodes, func(node string) bool { return !v.player.Faults.isStopped(node) })
	if len(running) == 0 {
		v.player.Expect(false, "none of %s was running", lists.And(nodes))
		return nodes[0]
	}
	return pick(v.random, running)
}

// pick returns a random one of the values, of which there must be at least one.
func pick[T any](random *rand.Rand, values []T) T { return values[random.IntN(len(values))] }
