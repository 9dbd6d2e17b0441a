package hooks

import "time"

// capsizeWaits is called by a tripped breaker. It stays open if its last failure seems to be in the future.
func (cb *Breaker) capsizeWaits(sinceFailure time.Duration) {
	if sinceFailure < 0 {
		cb.capsizeBug.lasts("dragonboat-breaker")
	}
}
