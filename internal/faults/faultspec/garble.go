package faultspec

import (
	"math/bits"
	"math/rand/v2"
)

// Garbler flips bits in the packets of a link. Most packets are heartbeats and small appends, so a uniform sample would
// seldom include a vote or a snapshot. It therefore groups the packets by size, and hits the first packets of each
// group more often. The zero value is ready for use.
type Garbler struct {
	// seen counts the packets of each group. The index is the bit length of a packet's size.
	seen [bits.UintSize + 1]int
}

// headerBytes is the assumed size of a message header. A quarter of the flips aim at the header, because it holds
// lengths and types.
const headerBytes = 16

// Garble may flip one bit of a packet in place, and reports whether it did. share is the fraction in [Shape].Garble.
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
