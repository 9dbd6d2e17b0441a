package faultspec

import (
	"fmt"
	"math"
	"time"
)

// These constants limit the delay and the rate of a [Shape]. Rates are in bytes per second.
const (
	MaxDelay = time.Minute
	MinRate  = 1 << 10
	MaxRate  = 1 << 40
)

// Shape describes how the network degrades the packets from one source. Each fraction is a probability from 0 to 1,
// which applies to each packet independently.
type Shape struct {
	Delay time.Duration `json:"delay,omitempty"`
	// Jitter is the most by which the delay varies in either direction. It does not reorder packets (see [Jitter]).
	Jitter time.Duration `json:"jitter,omitempty"`
	Loss   float64       `json:"loss,omitempty"`
	// Duplicate is the fraction of the packets that arrive twice.
	Duplicate float64 `json:"duplicate,omitempty"`
	// Reorder is the fraction of the packets that skip the delay, and so overtake others. It requires a Delay.
	Reorder float64 `json:"reorder,omitempty"`
	// Corrupt is the fraction of the packets in which one bit is flipped. The IP header and the 8 bytes after it are
	// spared. The receiving kernel discards such a packet because its checksum is wrong, so a program sees the flipped
	// bit only in a datagram that was sent without a checksum.
	Corrupt float64 `json:"corrupt,omitempty"`
	// Rate limits the bandwidth in bytes per second, including IP headers. Zero means no limit.
	Rate int64 `json:"rate,omitempty"`
	// Reset is the fraction of the packets that reset their connection. Only link proxies support it.
	Reset float64 `json:"reset,omitempty"`
	// Garble is the fraction of the packets in which a flipped bit reaches the program (see [Garbler]).
	Garble float64 `json:"garble,omitempty"`
}

// Validate returns an error if a field is out of range, or if the fields contradict each other.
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

// And returns the combined effect of two shapes that apply to the same packets.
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

// Add returns the sum of two counts.
func (c Count) Add(d Count) Count {
	return Count{
		Seen: c.Seen + d.Seen, Delayed: c.Delayed + d.Delayed, Limited: c.Limited + d.Limited, Lost: c.Lost + d.Lost,
		Duplicated: c.Duplicated + d.Duplicated, Early: c.Early + d.Early, Unread: c.Unread + d.Unread,
		Reordered: c.Reordered + d.Reordered, Corrupted: c.Corrupted + d.Corrupted, Overflowed: c.Overflowed + d.Overflowed,
		Reset: c.Reset + d.Reset,
	}
}

// Count records what has happened to the packets from one source since a shape was first applied to them.
type Count struct {
	Seen uint64 `json:"seen"`
	// Delayed counts the packets that were held because of a delay.
	Delayed uint64 `json:"delayed,omitempty"`
	// Limited counts the packets that had to wait because of the rate limit.
	Limited    uint64 `json:"limited,omitempty"`
	Lost       uint64 `json:"lost,omitempty"`
	Duplicated uint64 `json:"duplicated,omitempty"`
	// Reordered counts the packets that overtook a held packet.
	Reordered uint64 `json:"reordered,omitempty"`
	Corrupted uint64 `json:"corrupted,omitempty"`
	Reset     uint64 `json:"reset,omitempty"`
	// Overflowed counts the packets that were dropped because the queue of the rate limit was full.
	Overflowed uint64 `json:"overflowed,omitempty"`
	// Early counts the packets that were released ahead of time because too many were being held.
	Early uint64 `json:"early,omitempty"`
	// Unread counts the packets that the shaper missed because they arrived faster than it could read them.
	Unread uint64 `json:"unread,omitempty"`
}

const (
	// jitterSpeed is how fast the delay changes, in seconds per second. It is below 1, so that no packet overtakes the
	// one before it.
	jitterSpeed = 0.5
	// jitterTurn is the mean time between two random reversals of the delay's direction, as a multiple of the maximum
	// jitter. Without these reversals, periodic traffic could meet the same delays again and again.
	jitterTurn = 16
)

// Jitter generates the amounts by which the delay of a link differs from its mean. They are uniformly distributed
// within the maximum that [Jitter.Next] is given, and average zero at any packet rate. The zero value is ready for use.
//
// Packets keep their order, so an independent jitter for each packet would make a busy link too slow: each packet would
// have to wait for the slowest one before it. Instead the delay rises and falls gradually, as it does on a link whose
// queues fill and drain. Packets that are too far apart to hold each other up get independent delays.
type Jitter struct {
	begun bool
	// last is the time at which the previous packet was sent.
	last time.Duration
	// phase is the position in a cycle in which the jitter rises from -most to most and falls back. It ranges from 0 to
	// 4*most.
	phase time.Duration
}

// Next returns the jitter, from -most to most, for a packet that is sent at the given time. That time must not be
// earlier than in the previous call. chance is a random number from 0 to 1.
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
