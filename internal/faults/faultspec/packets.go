package faultspec

import (
	"fmt"
	"math"
	"time"
)

// Bounds of a shape.
const (
	MaxDelay = time.Minute
	MinRate  = 1 << 10 // bytes per second
	MaxRate  = 1 << 40
)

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
	// Garble is the fraction in which a flipped bit reaches the program: see [Garbler].
	Garble float64 `json:"garble,omitempty"`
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
	}{
		{"loss", s.Loss}, {"duplicate", s.Duplicate}, {"reorder", s.Reorder}, {"corrupt", s.Corrupt}, {"reset", s.Reset},
		{"garble", s.Garble},
	} {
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
		Rate: max(s.Rate, t.Rate), Reset: either(s.Reset, t.Reset), Garble: either(s.Garble, t.Garble),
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
	Unread     uint64 `json:"unread,omitempty"`     // released without being read
}

const (
	// jitterSpeed is how fast a delay changes, in seconds a second. Below 1, no packet overtakes
	// the one before it.
	jitterSpeed = 0.5
	// jitterTurn is after how many times the most jitter a delay turns back halfway, in the mean: so
	// that traffic with a rhythm of its own does not meet the same delays again and again.
	jitterTurn = 16
)

// Jitter is the difference between the delay of a link and its mean. It is uniformly distributed from -most to most,
// with a mean of zero at any rate of packets. The zero value is ready for use.
//
// Packets keep their order, so with an independent jitter for each packet a busy link would be too slow: each packet
// would wait for those before it, and arrive as late as the latest of them. Instead the delay rises and falls like that
// of a link whose queues fill and drain. Packets that are too far apart to meet have independent delays.
type Jitter struct {
	begun bool
	last  time.Duration // when the packet before was sent
	// phase is where in its way from -most up to most and down again the delay is: from 0 to 4·most.
	phase time.Duration
}

// Next returns the jitter of a packet that is sent at a time, not earlier than the packet before. chance is a random
// number from 0 to 1.
func (j *Jitter) Next(at, most time.Duration, chance float64) time.Duration {
	gap := max(0, at-j.last)
	round := 4 * most
	switch {
	case !j.begun || gap >= 2*most:
		j.phase = time.Duration(chance * float64(round))
	default:
		if chance*float64(jitterTurn*most) < float64(gap) {
			j.phase = round - j.phase
		}
		j.phase = (j.phase + time.Duration(jitterSpeed*float64(gap))) % round
	}
	j.begun = true
	j.last = max(j.last, at)
	return most - (j.phase - 2*most).Abs()
}
