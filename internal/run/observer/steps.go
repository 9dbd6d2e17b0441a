package observer

import (
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// Steps follows the steps of the nemesis, so that a check can make a demand between two faults. It is safe for
// concurrent use.
type Steps struct {
	// OnEvent, if it is set before the first fault, is called with each event of the nemesis.
	OnEvent func(*histories.Fault)

	mu   sync.Mutex
	byID map[int]*step
}

// step is a step that has begun.
type step struct {
	fault      *histories.Fault
	tookEffect bool
	// ended is [histories.Forever] while a part of the fault may be active.
	ended time.Duration
}

func (s *Steps) note(f *histories.Fault, now time.Duration) {
	s.update(f, now)
	if s.OnEvent != nil {
		s.OnEvent(f)
	}
}

func (s *Steps) update(f *histories.Fault, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID == nil {
		s.byID = make(map[int]*step)
	}
	if f.Phase == histories.Inject {
		s.byID[f.ID] = &step{fault: f}
	}
	own := s.byID[f.ID]
	if own == nil {
		return
	}
	own.tookEffect = own.tookEffect || f.Phase == histories.TookEffect
	own.ended = histories.Forever
	// If a step without effect has left something to undo, a further event follows.
	if f.Phase == histories.Healed || f.Phase == histories.Missed && !own.tookEffect {
		own.ended = now
	}
}

// LastActive returns when the last step ended for which a condition holds. The result is [histories.Forever] if such a
// step is active, and 0 if there has been none.
func (s *Steps) LastActive(counts func(*histories.Fault) bool) (last time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, one := range s.byID {
		if counts(one.fault) {
			last = max(last, one.ended)
		}
	}
	return last
}
