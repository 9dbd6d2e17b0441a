// Package moves has the moves from which the scripts of package rules are made: connect some nodes, wait for a leader,
// write, leave an uncommitted tail, read, crash a node. They use only requests of clients, statuses and ordinary
// faults, and are written against a [clock.Clock], so they work with any system in real and in virtual time.
//
// Each move waits until it has observed its effect, and records a sentence about it. If it does not observe that, the
// attempt has missed its situation: the remaining moves do nothing, and [Player.Play] heals the cluster and tries
// again. So a script handles no errors. No move judges whether an answer is consistent.
//
// A move that was made is not a situation that occurred. So a script also looks into the nodes, and passes what it has
// found to [Player.Confirm], as an [Observation].
package moves

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/internal/run/follow"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Cluster is what the moves act on.
type Cluster struct {
	Nodes []string
	// ScriptNodes is the number of nodes for which the script is written; 0: as many as there are.
	ScriptNodes  int
	ScriptFaults []schedule.Step // one of each kind that the script needs
	Options      []string        // the names of [schedule.Script].May
	NeverLead    []string        // the witnesses
	Clock        clock.Clock
	Seed         uint64
	Callers      *clientloop.Callers
	Marks        marks.Marks // are the writes and the reads
	// Perform begins a step, and returns a function that ends it. Neither waits. listen gets the events of the step.
	Perform func(step schedule.Step, listen func(histories.Event)) (end func())
	// Status returns the status of a node, whose term is 0 if it is unknown. Nil: neither a status nor a log has roles.
	Status func(ctx context.Context, node string) histories.Status
	// StatusAdvice says what the user needs for a status, if that is no key of a system file.
	StatusAdvice string
	// Recorded returns the last status of a node that the history has.
	Recorded func(node string) histories.Status
	// Follow looks where the keys are stored. It may be nil.
	Follow    func(context.Context) *follow.Record
	Snapshots *SnapshotLog
	// Transfer asks the cluster to transfer its leadership. It may be nil.
	Transfer func(ctx context.Context, to string) error
	// Members returns the members that a node lists; "" without an answer. It may be nil.
	Members func(ctx context.Context, node string) string
	// Intercept lets the next change of the members or transfer call a function just before it is sent to a leader,
	// unless end was called. It may be nil.
	Intercept func(leader string, before func(context.Context)) (end func())
	// PrepareRemovals lists the members at some nodes. It returns a function that asks whichever of them leads for a
	// removal, without the nemesis. It may be nil.
	PrepareRemovals func(ctx context.Context, leaders []string) (remove func(ctx context.Context, node string))
	// OtherQuorums says why a minority of the nodes may commit or elect; "" if it may not.
	OtherQuorums string
	// CountsAllVotes reports false if the system may have taken a vote that a node would otherwise need.
	CountsAllVotes func(ctx context.Context, node string) bool
	// ReviewVoters records what may explain that a node has committed without some others, at a time of the history.
	ReviewVoters func(ctx context.Context, node string, lacking []string, at time.Duration)
	Demands      Demands
	Record       func(histories.Event) // of the observer

	Updates          []string      // the operations that change a register
	SingleTries      bool          // an attempt is not repeated because it has missed its situation
	OnlyLeaderWrites bool          // followers refuse writes
	AllVote          bool          // each node has a vote, and a copy of every key
	AsksNodes        bool          // a status is an answer of its node, and no line of a log or earlier poll
	NoDemotion       bool          // a node becomes a learner only by joining as one
	IsReference      bool          // it is the simulation of reference nodes
	Resets           bool          // connections can be reset; see [Player.ConnectAndReset]
	Election         time.Duration // about how long it takes to replace a leader; 0: a second
	OpTimeout        time.Duration
	Patience         time.Duration // within which a connected quorum must serve
	TimeLimit        time.Duration // of the run; no attempt begins in its second half
}

// Player makes the moves of a script on a cluster. Its moves are for one goroutine.
type Player struct {
	Random *rand.Rand // for the choices of a script
	Round  int        // which of its situations the script is to produce, from 0

	cluster  Cluster
	ctx      context.Context // of [Player.Play]
	work     *clock.Group    // has the open requests
	attempt  attempt
	misses   int      // the attempts that have missed their situation
	obstacle obstacle // to further attempts
	written  int64    // the number of keys so far
	// numbered counts the keys and the values of [registers].
	numbered int64
	window   int // how many requests of [Player.Write] and [Player.Read] are open at a time

	hasRoles, hasTerms, hasLastIndex bool // the statuses have them
	hidesCampaigns                   bool // no campaign has shown in a status, although there was enough time

	mu   sync.Mutex // guards the rest, and the states of requests and faults; it is never held while time passes
	wake func()     // of the script, while it waits
	keys []int64    // that are read again
	err  error      // the first failure of the harness
}

// obstacle is why a script makes no further attempt.
type obstacle int

const (
	noObstacle obstacle = iota
	refused             // the system lacks something or refuses a move, so another attempt would end in the same way
	stuck               // the cluster does not serve or heal, so even the reads after the attempt would only wait
)

// giveUp lets the current attempt be the last one.
func (s *Player) giveUp(why obstacle) { s.obstacle = max(s.obstacle, why) }

// attempt is the state of one attempt.
type attempt struct {
	outcome, why string // empty as long as every move has had its effect
	firstKey     int    // its position in [Player].keys
	written      int64  // the number of keys before it
	registers    registers
	latest       request     // the last acknowledged write
	absent       []string    // the nodes that were cut off or down then
	situation    Observation // all that was passed to [Player.Confirm]
	tail         Writes      // that no quorum can commit with the current links
	groups       []*group    // nil if each node of the script is a single one
	spare        spare
	aside        []*Fault // keep the further nodes out of the script; [Player.Heal] does not end them
	leader       string   // the single node that was last seen to lead
	requests     []*request
	faults       []*Fault
	partition    *Fault           // nil: all nodes are connected
	cuts         []faultspec.Pair // of the partition
	delay        time.Duration    // of all messages
	delays       *Fault           // of goroutines, or nil
	silence      time.Duration    // for which [Player.insist] has last got no answer
}

// maxMisses is how many attempts may miss their situation.
const maxMisses = 5

// maxTries is how often a round is played to its end until its situation is observed.
const maxTries = 3

// New returns a player for a cluster.
func New(c Cluster) *Player {
	c.Election = cmp.Or(c.Election, time.Second)
	return &Player{cluster: c, window: window, Random: rand.New(rand.NewPCG(c.Seed, 0))}
}

// Play plays a number of rounds of a script, each a number of times. Both numbers are at least 1. An error is a failure
// of the harness.
func (s *Player) Play(ctx context.Context, script func(*Player), rounds, repeats int) error {
	s.ctx = ctx
	s.work = clock.NewGroup(ctx, s.cluster.Clock)
	lastBegin := s.now() + s.cluster.TimeLimit/2
	for s.Round = range max(rounds, 1) {
		s.playRound(script, max(repeats, 1), lastBegin)
	}
	s.work.Stop()
	_, _ = s.work.Await(context.Background()) // its functions return no errors, and the caller limits the time
	return s.err
}

// playRound repeats a script until it has come to its end often enough, and another attempt would show no more.
func (s *Player) playRound(script func(*Player), repeats int, lastBegin time.Duration) {
	ended := 0
	isSettled := s.cluster.SingleTries
	for ended < repeats || !isSettled && ended < maxTries {
		if !s.isActive() || s.obstacle != noObstacle || s.misses == maxMisses || s.now() >= lastBegin {
			return
		}
		switch a := s.try(script); a.outcome {
		case evidence.ScriptUnfit:
			s.giveUp(refused)
		case evidence.ScriptMissed:
			s.misses++
			if s.cluster.SingleTries {
				ended++
			}
		default:
			ended++
			isSettled = isSettled || a.situation.sight == seen || a.situation.sight == hidden
		}
	}
}

// try makes an attempt, and returns it as it was after its last move. Afterwards it heals the cluster, and reads what
// the attempt has written.
func (s *Player) try(script func(*Player)) attempt {
	round := histories.Int(int64(s.Round))
	s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: evidence.ScriptBegan, Value: round})
	script(s)
	// The links stay as they are once a move has missed, so the tail must still be open.
	s.evenIfMissed(s.checkTail)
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

	s.attempt.outcome = ""
	s.attempt.spare = spare{}
	s.attempt.faults = append(s.attempt.faults, s.attempt.aside...)
	s.Heal()
	if s.obstacle != stuck {
		leader := s.Serve(s.cluster.Nodes...)
		s.readEverywhere()
		s.Read(leader)
	}
	cancelAll(s.attempt.requests)
	s.attempt = attempt{firstKey: len(s.keys), written: s.written}
	return ended
}

// evenIfMissed makes some moves although the attempt may have ended. If it had, it keeps its first outcome.
func (s *Player) evenIfMissed(moves func()) {
	outcome, why := s.attempt.outcome, s.attempt.why
	s.attempt.outcome = ""
	moves()
	if outcome != "" {
		s.attempt.outcome = outcome
		s.attempt.why = why
	}
}

// Expect ends the attempt unless an observation is as the script needs it. The text says what has happened instead.
func (s *Player) Expect(observed bool, format string, args ...any) {
	if !observed && s.isActive() {
		s.attempt.outcome = evidence.ScriptMissed
		s.attempt.why = fmt.Sprintf(format, args...)
	}
}

// require ends the script unless the system has something.
func (s *Player) require(has bool, what string) {
	if !has && s.isActive() {
		s.attempt.outcome = evidence.ScriptUnfit
		s.attempt.why = "it needs " + what
	}
}

// May reports whether the script may inject a kind of fault.
func (s *Player) May(kind Kind) bool {
	return slices.ContainsFunc(s.cluster.ScriptFaults, func(step schedule.Step) bool {
		return kind.Is(Kind{fault: step.Fault, params: step.Params})
	})
}

// HasOption reports whether the test of the script has an option.
func (s *Player) HasOption(name string) bool { return slices.Contains(s.cluster.Options, name) }

// Wait lets the time of a number of elections pass.
func (s *Player) Wait(elections float64) {
	if s.isActive() {
		clock.Sleep(s.ctx, s.cluster.Clock, s.timeOf(elections))
	}
}

// Elapsed returns the time since some origin, in elections.
func (s *Player) Elapsed() float64 { return float64(s.now()) / float64(s.cluster.Election) }

// isActive reports whether the attempt continues.
func (s *Player) isActive() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempt.outcome == "" && s.ctx.Err() == nil && s.err == nil
}

// tell adds a sentence to the story of an attempt that continues.
func (s *Player) tell(format string, args ...any) { s.tellAs(evidence.ScriptMoved, format, args...) }

// Interrupts records with what, and at which stage, the next moves interrupt a procedure.
func (s *Player) Interrupts(how string) {
	s.tellAs(evidence.ScriptInterrupts, "the script causes %s", how)
}

func (s *Player) tellAs(key, format string, args ...any) {
	if s.isActive() {
		s.record(key, fmt.Sprintf(format, args...))
	}
}

func (s *Player) record(key, text string) {
	s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: key, Error: text})
}

func (s *Player) now() time.Duration { return s.cluster.Clock.Now() }

func (s *Player) timeOf(elections float64) time.Duration {
	return time.Duration(elections * float64(s.cluster.Election)).Round(time.Microsecond)
}

// await waits for a condition on requests and faults, which it checks under the lock, and reports whether it holds.
func (s *Player) await(limit time.Duration, holds func() bool) bool {
	end := s.now() + limit
	for s.isActive() {
		s.mu.Lock()
		held := holds()
		if held || s.now() >= end {
			s.wake = nil
			s.mu.Unlock()
			return held
		}
		wake, wait := s.cluster.Clock.NewWaiter()
		s.wake = wake
		s.mu.Unlock()
		wait(s.ctx, end)
	}
	return false
}

// locked calls f under the lock, and lets [Player.await] check its condition again.
func (s *Player) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	if s.wake != nil {
		s.wake()
		s.wake = nil
	}
}
