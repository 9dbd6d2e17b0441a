package faultspec

import (
	"math/bits"
	"math/rand/v2"
)

// Garbler flips bits in the packets of a link. Most packets are heartbeats and small appends, so a share of all packets
// would seldom include a vote or a snapshot. The first packets of each order of magnitude are therefore hit more often.
// The zero value is ready for use.
type Garbler struct {
	seen [bits.UintSize + 1]int // packets, by the number of bits of their size
}

// headerBytes is the beginning of a packet, which has a quarter of the flips because lengths and types are there.
const headerBytes = 16

// Garble may flip a bit of a packet, and reports whether it has. share is [Shape].Garble.
func (g *Garbler) Garble(random *rand.Rand, share float64, packet []byte) bool {
	if share == 0 || len(packet) == 0 {
		return false
	}
	seen := &g.seen[bits.Len(uint(len(packet)))]
	*seen++
	if random.Float64() >= max(share, 1/float64(*seen+1)) {
		return false
	}
	if random.IntN(4) == 0 {
		packet = packet[:min(len(packet), headerBytes)]
	}
	packet[random.IntN(len(packet))] ^= 1 << random.IntN(8)
	return true
}
