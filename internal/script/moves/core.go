package moves

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/record/follow"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// core is the state that all subjects of a [Player] share: the cluster, its clock, the record of the moves, and the
// outcome of the attempt. It depends on none of the subjects, such as [Links] or [Disks].
type core struct {
	cluster  Cluster
	ctx      context.Context // ctx is the context that [Player.Play] was given.
	work     *clock.Group    // work runs the open requests.
	attempt  attempt         // attempt is the outcome of the current attempt so far.
	misses   int             // misses counts the attempts that have missed their situation.
	obstacle obstacle        // obstacle says why no further attempt begins, or is noObstacle.
	// beforeMove lets a [Variation] change the moves. It is nil unless the script is varied.
	beforeMove func(*move)

	// mu guards the following fields, the keys of [Clients], and the states of requests and faults. It is never held
	// while time passes.
	mu   sync.Mutex
	wake func() // wake resumes the script while it waits in [core.await].
	err  error  // err is the first failure of the harness.
}

// attempt has the outcome of one run through a script. [Links], [Clients] and others keep their own state for an
// attempt in a field that is also called attempt, which [Player.forgetAttempt] clears.
type attempt struct {
	// outcome is [evidence.ScriptMissed] or [evidence.ScriptUnfit] once the attempt has ended early, and why is the
	// reason. Both are empty as long as every move has had its effect, until [core.Finish] sets the outcome.
	outcome, why string
	situation    Observation // situation combines all that was passed to [Player.Confirm].
}

// obstacle is why a script makes no further attempt. The values are ordered by their severity.
type obstacle int

const (
	noObstacle obstacle = iota
	// refused means that the system lacks something or refuses a move, so another attempt would end in the same way.
	refused
	// stuck means that the cluster does not serve or heal, so even the reads after the attempt would only wait.
	stuck
)

// Expect ends the attempt as missed unless observed is true, so that all further moves do nothing. The formatted text
// says what has happened instead. Only the first reason of an attempt is kept.
func (s *core) Expect(observed bool, format string, args ...any) {
	if !observed && s.isActive() {
		s.attempt.outcome = evidence.ScriptMissed
		s.attempt.why = fmt.Sprintf(format, args...)
	}
}

// require ends the script as not applicable unless has is true. what names the missing feature, and completes the
// sentence "it needs".
func (s *core) require(has bool, what string) {
	if !has && s.isActive() {
		s.attempt.outcome = evidence.ScriptUnfit
		s.attempt.why = "it needs " + what
	}
}

// Finish ends the attempt as complete, so that all further moves do nothing.
func (s *core) Finish() {
	if s.isActive() {
		s.attempt.outcome = evidence.ScriptReached
	}
}

// giveUp lets the current attempt be the last one. Of several obstacles it keeps the most severe.
func (s *core) giveUp(why obstacle) { s.obstacle = max(s.obstacle, why) }

// evenIfMissed calls moves as if the attempt were still active. If the attempt had already ended, its earlier outcome
// is restored afterwards.
func (s *core) evenIfMissed(moves func()) {
	outcome, why := s.attempt.outcome, s.attempt.why
	s.attempt.outcome = ""
	moves()
	if outcome != "" {
		s.attempt.outcome = outcome
		s.attempt.why = why
	}
}

// isActive reports whether the attempt continues.
func (s *core) isActive() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempt.outcome == "" && s.ctx.Err() == nil && s.err == nil
}

// isVaried reports whether the script is played with a [Variation].
func (s *core) isVaried() bool { return s.beforeMove != nil }

// announce must be called before a move is made. It returns the move as a [Variation] has changed it.
func (s *core) announce(m move) move {
	if s.isVaried() {
		s.beforeMove(&m)
	}
	return m
}

// May reports whether the script may inject a kind of fault.
func (s *core) May(kind Kind) bool {
	return slices.ContainsFunc(s.cluster.ScriptFaults, func(step schedule.Step) bool {
		return kind.Is(Kind{fault: step.Fault, params: step.Params})
	})
}

// HasOption reports whether the test of the script has an option.
func (s *core) HasOption(name string) bool { return slices.Contains(s.cluster.Options, name) }

// Wait lets the time of a number of elections pass.
func (s *core) Wait(elections float64) {
	if s.isActive() {
		clock.Sleep(s.ctx, s.cluster.Clock, s.timeOf(elections))
	}
}

// Watch polls a condition for up to the given number of elections, and reports whether it came to hold. It returns
// false if the attempt has ended.
func (s *core) Watch(elections float64, holds func() bool) bool {
	return s.watchFor(s.timeOf(elections), holds)
}

// watchFor is like [core.Watch] with a limit that is a duration. It polls, and does not hold the lock.
func (s *core) watchFor(limit time.Duration, holds func() bool) bool {
	// Polling several times within a link delay leaves time for a move before the next delayed message arrives.
	const pollsPerDelay = 4
	for end := s.now() + limit; s.isActive() && s.now() < end; {
		if holds() {
			return true
		}
		clock.Sleep(s.ctx, s.cluster.Clock, s.linkDelay()/pollsPerDelay)
	}
	return false
}

// await waits up to limit for a condition on requests and faults, and reports whether it holds. It calls holds under
// the lock, at once and after each [core.locked]. It returns false if the attempt has ended.
func (s *core) await(limit time.Duration, holds func() bool) bool {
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

// holdsNow checks a condition on requests and faults once, under the lock. It returns false if the attempt has ended.
func (s *core) holdsNow(holds func() bool) bool { return s.await(0, holds) }

// locked calls f under the lock, and lets [core.await] check its condition again.
func (s *core) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	if s.wake != nil {
		s.wake()
		s.wake = nil
	}
}

// Elapsed returns the time since some origin, in elections.
func (s *core) Elapsed() float64 { return float64(s.now()) / float64(s.cluster.Election) }

// Delays converts a number of link delays, as [Links.Delay] usually adds them, to a number of elections.
func (s *core) Delays(count float64) float64 {
	return count * float64(s.linkDelay()) / float64(s.cluster.Election)
}

func (s *core) now() time.Duration { return s.cluster.Clock.Now() }

// timeOf converts a number of elections to a duration.
func (s *core) timeOf(elections float64) time.Duration {
	return time.Duration(elections * float64(s.cluster.Election)).Round(time.Microsecond)
}

// linkDelay returns the usual delay of [Links.Delay].
func (s *core) linkDelay() time.Duration {
	const (
		// With a shorter delay, a script could not cut a link while a message is on its way. With a longer one,
		// elections would fail.
		delayInElections = 0.08
		// A system with slow elections may have other timeouts of a second, which a round trip must not exceed.
		maxDelay = 200 * time.Millisecond
	)
	return min(s.timeOf(delayInElections), maxDelay)
}

// requestTimeout returns the timeout of a request that is to succeed.
func (s *core) requestTimeout() time.Duration {
	// A timeout ends the attempt, so a request must be able to outlast an election or two.
	const minElections = 3
	return max(s.cluster.OpTimeout, s.timeOf(minElections))
}

// faultLimit returns how long a fault may take to begin or to end.
func (s *core) faultLimit() time.Duration {
	// The limit is generous so that the nemesis, which has limits of its own, gives up first and reports the reason.
	const patienceFactor = 4
	return patienceFactor * s.cluster.Patience
}

// Interrupts records that the next moves interrupt a procedure. how names the interruption and the stage of the
// procedure, and completes the sentence "the script tries to cause". A faulty system may not react as the script
// intends, and the stage may not have been reached.
func (s *core) Interrupts(how string) {
	s.tellAs(evidence.ScriptInterrupts, "the script tries to cause %s", how)
}

// tell adds a sentence to the story of an attempt that continues.
func (s *core) tell(format string, args ...any) { s.tellAs(evidence.ScriptMoved, format, args...) }

// tellAs is like [core.tell], but gives the event a key that says what kind of move it was.
func (s *core) tellAs(key, format string, args ...any) {
	if s.isActive() {
		s.record(key, fmt.Sprintf(format, args...))
	}
}

// record adds an event of the script to the history, even if the attempt has ended.
func (s *core) record(key, text string) {
	s.cluster.Record(histories.Event{F: evidence.ScriptEvent, Key: key, Error: text})
}

// scanFiles returns which keys the files of the nodes have now, or nil if the files are not observed.
func (s *core) scanFiles() *follow.Record {
	if s.cluster.Follow == nil {
		return nil
	}
	return s.cluster.Follow(s.ctx)
}
