//go:build linux

package kernel

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// A limited processor delays whichever goroutine passes some places, so the queues between goroutines stay short. Many
// bugs need the opposite: the applier or the writer of snapshots falls far behind, while all others keep their pace.

// longestSleep is how long a goroutine may still wait after its delays have ended.
const longestSleep = 50 * time.Millisecond

// delays holds up one kind of goroutine again and again. Between two delays that kind works for a while, so that a
// cluster which depends on it still makes progress.
type delays struct {
	longest time.Duration
	placeOf func(hooks.Origin) string // is [hooks.Origin.Place]

	mu       sync.Mutex // is never held while time passes
	random   *rand.Rand
	salt     uint64
	kinds    map[hooks.Origin]goroutineKind
	chosen   goroutineKind
	chosenAt time.Time
	former   []string  // the places that were chosen before it, for long enough to matter
	count    int       // of the delays of the chosen kind
	delayEnd time.Time // of the present delay
	workEnd  time.Time // of the work after it
}

// goroutineKind is the place that starts some goroutines. Of the kinds that have run, the one with the highest rank is
// delayed. So the choice needs no list of all kinds, and is not wasted on one that never wakes.
type goroutineKind struct {
	place string
	rank  uint64 // 0 for the goroutines that the standard library starts for itself
}

func newDelays(longest time.Duration, seed uint64) *delays {
	return &delays{
		longest: longest, placeOf: hooks.Origin.Place, random: rand.New(rand.NewPCG(seed, 0)), salt: seed,
		kinds: make(map[hooks.Origin]goroutineKind),
	}
}

// DelayGoroutines delays one kind of goroutine of the host's processes, each time for up to the longest delay; 0 ends
// that. It needs [hooks.RecordOrigins].
func (h *Host) DelayGoroutines(longest time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if longest == 0 {
		h.delays.Store(nil)
		return
	}
	// The hosts of a test have the same seed, but are to choose different kinds.
	h.delays.Store(newDelays(longest, saltedHash(h.random.Uint64(), h.name)))
}

// DescribeDelays says which goroutines have been delayed since [Host.DelayGoroutines]; "" if none have.
func (h *Host) DescribeDelays() string {
	d := h.delays.Load()
	if d == nil {
		return ""
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.count == 0 {
		return ""
	}
	text := fmt.Sprintf("%s of the goroutines from %s", words.Plural(d.count, "delay"), d.chosen.place)
	if len(d.former) > 0 {
		text += ", and earlier ones of those from " + lists.And(d.former)
	}
	return text
}

// CapsizeDelay returns how many nanoseconds a goroutine of the process waits before it asks again.
func (p *Process) CapsizeDelay(origin [hooks.OriginCalls]uintptr) int64 {
	if r := p.host.network.recorder; r != nil {
		r.add(calls.Ran, p.host, nil, nil)
	}
	d := p.host.delays.Load()
	if d == nil {
		return 0
	}
	return int64(min(d.waitOf(origin), longestSleep))
}

// waitOf returns the rest of the present delay of a goroutine. A delay begins when the goroutine has something to do,
// so one that seldom runs always waits.
func (d *delays) waitOf(origin hooks.Origin) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	kind := d.kindOf(origin)
	if kind.rank == 0 || kind.rank < d.chosen.rank {
		return 0
	}
	now := time.Now()
	if kind != d.chosen {
		if d.count > 0 && now.Sub(d.chosenAt) > longestSleep {
			d.former = append(d.former, d.chosen.place)
		}
		d.chosen = kind
		d.chosenAt = now
		d.count = 0
		d.workEnd = now
	}
	if !now.Before(d.workEnd) {
		d.count++
		d.delayEnd = now.Add(d.upTo(d.longest))
		d.workEnd = d.delayEnd.Add(d.upTo(d.longest / 2))
	}
	return max(d.delayEnd.Sub(now), 0)
}

func (d *delays) kindOf(origin hooks.Origin) goroutineKind {
	kind, known := d.kinds[origin]
	if known {
		return kind
	}
	kind.place = d.placeOf(origin)
	if kind.place != "" {
		kind.rank = max(saltedHash(d.salt, kind.place), 1)
	}
	d.kinds[origin] = kind
	return kind
}

func (d *delays) upTo(longest time.Duration) time.Duration {
	return 1 + time.Duration(d.random.Int64N(int64(longest)+1))
}

// saltedHash returns a random number that depends only on a salt and a name.
func saltedHash(salt uint64, name string) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(name)) // a hash never returns an error
	return rand.NewPCG(salt, sum.Sum64()).Uint64()
}
