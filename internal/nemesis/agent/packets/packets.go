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
	"math/rand/v2"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// MaxBacklog is how long a packet may wait for its turn where the rate is limited. One that
// would wait for longer is lost, as at the end of a router's queue; a stream, of which nothing
// can be lost, waits at its sender.
const MaxBacklog = 500 * time.Millisecond

// fate is the decision about a packet.
type fate struct {
	lost      bool
	duplicate bool
	corrupt   bool
	wait      time.Duration
}

// lane is the state of one source.
type lane struct {
	shape  faultspec.Shape
	count  faultspec.Count
	random *rand.Rand
	jitter faultspec.Jitter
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
