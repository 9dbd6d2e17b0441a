// Package packets delays, loses, duplicates, reorders, corrupts and slows down the packets that a node receives from
// certain addresses, so that the network between two nodes is degraded in one direction only.
//
// A [Shaper] gets the shapes of all sources at once, and counts what it did to the packets of each, which proves that a
// shape took effect. The kernel queues the packets from these sources on input (NFQUEUE), and the shaper returns its
// verdict when their time has come. It does not act on the sender's output, since TCP small queues would throttle a
// sender whose own packets are delayed.
//
// It guarantees that no other packets are affected, nor any of the protected address; that a shaper which is closed, or
// dies in any way, leaves nothing in the kernel that would delay or drop a packet; and that equal seeds give equal
// decisions for equal sequences of packets.
package packets

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"
)

// Bounds of a shape.
const (
	MaxDelay = time.Minute
	MinRate  = 1 << 10 // bytes per second
	MaxRate  = 1 << 40
)

// MaxBacklog is how long a packet may wait for its turn where the rate is limited. One that
// would wait for longer is lost, as at the end of a router's queue; a stream, of which nothing
// can be lost, waits at its sender.
const MaxBacklog = 500 * time.Millisecond

// Shape is what happens to the packets of one source. The fractions are independent
// probabilities for each packet, from 0 to 1.
type Shape struct {
	Delay  time.Duration `json:"delay,omitempty"`  // of each packet
	Jitter time.Duration `json:"jitter,omitempty"` // by which the delay varies, see [Jitter]; packets keep their order
	Loss   float64       `json:"loss,omitempty"`
	// Duplicate is the fraction of the packets that arrive twice.
	Duplicate float64 `json:"duplicate,omitempty"`
	// Reorder is the fraction that is not held and so overtakes what is; it takes a delay.
	Reorder float64 `json:"reorder,omitempty"`
	// Corrupt is the fraction in which one bit is flipped behind the first 8 bytes that follow
	// the IP header. The receiving kernel's checksum discards such a packet, except a
	// datagram that was sent without one: a correct program never sees the flipped bit.
	Corrupt float64 `json:"corrupt,omitempty"`
	Rate    int64   `json:"rate,omitempty"` // bytes per second, IP headers included; 0 is no limit
	// Reset is the fraction that resets its connection. Only link proxies do that.
	Reset float64 `json:"reset,omitempty"`
}

// Validate returns what is impossible about the shape.
func (s Shape) Validate() error {
	if s.Delay < 0 || s.Delay > MaxDelay {
		return fmt.Errorf("delay %s, want 0 to %s", s.Delay, MaxDelay)
	}
	if s.Jitter < 0 || s.Jitter > s.Delay {
		return fmt.Errorf("jitter %s, want 0 to the delay, %s", s.Jitter, s.Delay)
	}
	for _, fraction := range []struct {
		name  string
		value float64
	}{{"loss", s.Loss}, {"duplicate", s.Duplicate}, {"reorder", s.Reorder}, {"corrupt", s.Corrupt}, {"reset", s.Reset}} {
		if math.IsNaN(fraction.value) || fraction.value < 0 || fraction.value > 1 {
			return fmt.Errorf("%s %v, want a fraction from 0 to 1", fraction.name, fraction.value)
		}
	}
	if s.Reorder > 0 && s.Delay == 0 {
		return fmt.Errorf("reorder %v without a delay: there is nothing to overtake", s.Reorder)
	}
	if s.Rate != 0 && (s.Rate < MinRate || s.Rate > MaxRate) {
		return fmt.Errorf("rate %d bytes/s, want 0 (no limit) or %d to %d", s.Rate, MinRate, MaxRate)
	}
	return nil
}

// And returns what two shapes do together to the same packets.
func (s Shape) And(t Shape) Shape {
	either := func(a, b float64) float64 { return 1 - (1-a)*(1-b) }
	both := Shape{
		Delay: min(s.Delay+t.Delay, MaxDelay), Jitter: s.Jitter + t.Jitter,
		Loss: either(s.Loss, t.Loss), Duplicate: either(s.Duplicate, t.Duplicate),
		Reorder: either(s.Reorder, t.Reorder), Corrupt: either(s.Corrupt, t.Corrupt),
		Rate: max(s.Rate, t.Rate), Reset: either(s.Reset, t.Reset),
	}
	both.Jitter = min(both.Jitter, both.Delay)
	if s.Rate > 0 && t.Rate > 0 {
		both.Rate = min(s.Rate, t.Rate)
	}
	return both
}

// Add adds what was done elsewhere.
func (c Count) Add(d Count) Count {
	return Count{
		Seen: c.Seen + d.Seen, Delayed: c.Delayed + d.Delayed, Limited: c.Limited + d.Limited, Lost: c.Lost + d.Lost,
		Duplicated: c.Duplicated + d.Duplicated, Early: c.Early + d.Early, Unread: c.Unread + d.Unread,
		Reordered: c.Reordered + d.Reordered, Corrupted: c.Corrupted + d.Corrupted, Overflowed: c.Overflowed + d.Overflowed,
		Reset: c.Reset + d.Reset,
	}
}

// Count is what was done to the packets of one source since it was first shaped.
type Count struct {
	Seen       uint64 `json:"seen"`
	Delayed    uint64 `json:"delayed,omitempty"` // held for a delay
	Limited    uint64 `json:"limited,omitempty"` // held for their turn at the limited rate
	Lost       uint64 `json:"lost,omitempty"`
	Duplicated uint64 `json:"duplicated,omitempty"`
	Reordered  uint64 `json:"reordered,omitempty"` // sent ahead of one that was held
	Corrupted  uint64 `json:"corrupted,omitempty"`
	Reset      uint64 `json:"reset,omitempty"`
	Overflowed uint64 `json:"overflowed,omitempty"` // lost since the rate's queue was full
	Early      uint64 `json:"early,omitempty"`      // released before their time, since too much was held
	Unread     uint64 `json:"unread,omitempty"`     // see [Shaper.Unread]
}

// fate is the decision about a packet.
type fate struct {
	lost      bool
	duplicate bool
	corrupt   bool
	wait      time.Duration
}

// lane is the state of one source.
type lane struct {
	shape  Shape
	count  Count
	random *rand.Rand
	jitter Jitter
	last   time.Duration // when the packet that leaves last leaves
	free   time.Duration // when the limited rate has carried all packets so far
}

// decide returns the fate of a packet of that size, and counts it. Times have an arbitrary fixed origin. Each packet
// takes all random numbers, whatever the shape, so a change of one fraction does not change which packets the others
// hit.
func (l *lane) decide(now time.Duration, size int) fate {
	s := l.shape
	lost, duplicate := l.random.Float64() < s.Loss, l.random.Float64() < s.Duplicate
	overtakes, corrupt := l.random.Float64() < s.Reorder, l.random.Float64() < s.Corrupt
	chance := l.random.Float64()

	l.count.Seen++
	if lost {
		l.count.Lost++
		return fate{lost: true}
	}
	at := now
	if s.Rate > 0 {
		l.free = max(l.free, now)
		if l.free-now > MaxBacklog {
			l.count.Overflowed++
			return fate{lost: true}
		}
		if l.free > now {
			l.count.Limited++
		}
		at = l.free
		l.free += time.Duration(float64(size) / float64(s.Rate) * float64(time.Second))
	}
	if overtakes {
		if l.last > at {
			l.count.Reordered++
		}
	} else {
		turn := at
		at = max(at+s.Delay+l.jitter.Next(at, s.Jitter, chance), l.last)
		l.last = at
		if at > turn {
			l.count.Delayed++
		}
	}
	if corrupt {
		l.count.Corrupted++
	}
	return fate{duplicate: duplicate, corrupt: corrupt, wait: at - now}
}

// flip flips one bit of a packet after the first 8 bytes that follow the IP header, and reports whether there was one.
// These bytes have the checksum of UDP, for which zero would mean that there is none.
func flip(packet []byte, random *rand.Rand) bool {
	from := ipHeader(packet) + 8
	if from == 8 || from >= len(packet) {
		return false
	}
	packet[from+random.IntN(len(packet)-from)] ^= 1 << random.IntN(8)
	return true
}

// ipHeader returns the length of the IP header, without IPv6's extensions; 0 where the packet
// is none of IP.
func ipHeader(packet []byte) int {
	if len(packet) >= 20 && packet[0]>>4 == 4 {
		if n := int(packet[0]&15) * 4; n >= 20 && n <= len(packet) {
			return n
		}
	}
	if len(packet) >= 40 && packet[0]>>4 == 6 {
		return 40
	}
	return 0
}
