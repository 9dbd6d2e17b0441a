//go:build linux

package kernel

import (
	"math/rand/v2"
	"time"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Computation takes no virtual time, so a goroutine is never overtaken between two of its waits, and a race that needs
// this cannot happen. On a host that lacks processor time, some blocks of the program therefore take time. These are
// the same blocks for as long as the limit lasts, because a narrow window must stay open until another event hits it.

const (
	delayedBlocks = 32 // one in this many takes time
	delayHalvings = 8  // the delay of a block is the longest one, halved fewer times than this
	// delayOfOneCore gives a tenth of a core delays of up to 100 ms, which is the period of Linux's throttling.
	delayOfOneCore = 10 * time.Millisecond
)

// starvation says which blocks take how much time.
type starvation struct {
	seed    uint64
	longest time.Duration
}

// LimitProcessor gives the host's processes only this many cores; 0 ends the limit.
func (h *Host) LimitProcessor(cores float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if cores == 0 {
		h.starved.Store(nil)
		return
	}
	h.starved.Store(&starvation{seed: h.random.Uint64(), longest: time.Duration(float64(delayOfOneCore) / cores)})
}

// Delay lets time pass if a block of the calling process takes time on its host.
func Delay(block int) {
	p, inProcess := hooks.Current().(*Process)
	if !inProcess {
		return
	}
	if d := p.host.starved.Load().delayOf(block); d > 0 {
		defer hooks.Leave().Enter()
		time.Sleep(d)
	}
}

func (s *starvation) delayOf(block int) time.Duration {
	if s == nil {
		return 0
	}
	var source rand.PCG
	source.Seed(s.seed, uint64(block))
	if source.Uint64()%delayedBlocks != 0 {
		return 0
	}
	return s.longest >> (source.Uint64() % delayHalvings)
}
