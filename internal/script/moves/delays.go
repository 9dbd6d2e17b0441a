package moves

import (
	"maps"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// DelayGoroutines is what [Player.DelayGoroutines] needs.
var DelayGoroutines = Kind{
	fault: "cpu", params: schedule.Params{"delay": "1s"},
	begins: "one kind of goroutine falls behind on each of %s", ends: "the goroutines of %s are no longer delayed",
}

// patienceUnderDelays is how long a quorum gets before the delays are taken for the cause of its silence, in elections.
const patienceUnderDelays = 10

// DelayGoroutines lets one kind of goroutine on each node fall behind, until the attempt ends or demands something that
// the delays could prevent. Each delay lasts up to the time of some elections.
func (s *Player) DelayGoroutines(elections float64) {
	kind := DelayGoroutines
	kind.params = maps.Clone(kind.params)
	kind.params["delay"] = min(s.timeOf(elections), time.Minute).String()
	s.attempt.delays = s.Inject(kind, s.cluster.Nodes...)
}

// endDelays returns when no goroutine is delayed any more.
func (s *Player) endDelays() {
	if f := s.attempt.delays; f != nil {
		s.attempt.delays = nil
		s.End(f)
		s.AwaitHealed(f)
	}
}

// tryUnderDelays is [Player.repeat] while goroutines are delayed. It ends the delays if no request succeeds, so that
// the caller can insist.
func (s *Player) tryUnderDelays(f string, nodes []string, nextKey func() int64) *request {
	if s.attempt.delays == nil {
		return nil
	}
	first := s.repeat(f, nodes, nextKey, s.timeOf(patienceUnderDelays))
	if first == nil {
		s.endDelays()
	}
	return first
}
