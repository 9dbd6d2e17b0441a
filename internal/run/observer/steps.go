package observer

import (
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/schedule"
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
	if len(f.Cut) > 0 { // The links are known only once they are cut.
		own.fault = f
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

// MayHaveClosed reports whether a step may have closed the connection of a client to a node since some time. A step
// does that if it ends the node's process or allows it to exit, or if it acts on the links of the clients.
func (s *Steps) MayHaveClosed(node string, since time.Duration) bool {
	last := s.LastActive(func(f *histories.Fault) bool {
		effect := schedule.Planned{Fault: f.Name}.About().Effect
		mayEnd := f.MayEnd || effect.Process == histories.ProcessEnded || effect.Rejoins
		isOfClients := func(link string) bool { return link == node+">client" || link == "client>"+node }
		mayEndNode := mayEnd && slices.Contains(f.Nodes, node)
		return mayEndNode || slices.ContainsFunc(f.Cut, isOfClients)
	})
	return last > 0 && last >= since
}
