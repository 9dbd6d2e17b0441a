// Package diskrules decides what the rules of a faulty disk do to an operation. The disk layer of real runs, the
// kernel of simulated programs and the simulator of the reference node apply the same decisions.
package diskrules

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// SectorSize is the number of bytes that a disk writes completely or not at all.
const SectorSize = 512

// Set has the rules that are active. It is not safe for concurrent use.
type Set []*Active

// Active is a rule with what it has met so far.
type Active struct {
	faultspec.Rule
	Matched, Fired int64
	Path           string // of the file on which it has fired last

	bytes int64
	free  time.Time // when the throttle lets the next byte pass
}

// Operation is an operation of the program.
type Operation struct {
	On, File string
	Offset   int64
	Size     int64 // bytes that it moves
	Data     bool  // they are the program's, and could be torn or flipped
}

// Verdict is what happens to an operation.
type Verdict struct {
	Errno     syscall.Errno
	Lose      bool
	Torn      bool
	Keep      int64 // bytes of a write to write; zero is all
	Flip      bool
	Cut       float64 // random, from 0 to 1: which bit flips
	Corrupter *Active // the rule of Torn, Keep and Flip
	Stalls    []*Active
	Slows     []*Active
	Delay     time.Duration
}

// Replace returns the set of other rules. Those that stay the same keep their counts.
func (s Set) Replace(rules []faultspec.Rule) Set {
	var next Set
	for _, rule := range rules {
		if at := slices.IndexFunc(s, func(old *Active) bool { return old.Rule == rule }); at >= 0 {
			next = append(next, s[at])
		} else {
			next = append(next, &Active{Rule: rule})
		}
	}
	return next
}

// HasAny reports whether one of the rules is still active.
func (s Set) HasAny(rules []*Active) bool {
	return slices.ContainsFunc(rules, func(a *Active) bool { return slices.Contains(s, a) })
}

// HasFired reports whether a rule is active and has affected an operation.
func (s Set) HasFired(rule faultspec.Rule) bool {
	return slices.ContainsFunc(s, func(a *Active) bool { return a.Rule == rule && a.Fired > 0 })
}

// Judge asks every rule. What waits comes first, then an error; where there is none, what spoils data, if this
// operation has some that it can spoil.
func (s Set) Judge(o Operation, now time.Time, random *rand.Rand) Verdict {
	v := Verdict{Cut: random.Float64()}
	met := lists.Filter(s, func(a *Active) bool { return a.meets(o) })
	for _, a := range met {
		switch {
		case a.Effect == faultspec.EffectStall && a.fires(o, random):
			v.Stalls = append(v.Stalls, a)
		case a.Effect == faultspec.EffectDelay && a.fires(o, random):
			v.Slows = append(v.Slows, a)
			v.Delay += a.delay(o.Size, now)
		}
	}
	for _, a := range met {
		if a.Final && a.Fired > 0 {
			v.Errno = syscall.EIO
			return v
		}
		fails := a.Effect == faultspec.EffectError || a.Effect == faultspec.EffectLose
		if fails && a.fires(o, random) {
			v.Errno = faultspec.Errnos[a.Errno]
			v.Lose = a.Effect == faultspec.EffectLose
			return v
		}
	}
	for _, a := range met {
		if v.Corrupter == nil && o.allows(a.Effect) && a.fires(o, random) {
			a.corrupt(&v, o, random)
		}
	}
	return v
}

// meets counts an operation that a rule is on.
func (a *Active) meets(o Operation) bool {
	if a.On != o.On || !faultspec.MatchesFile(a.Files, o.File) {
		return false
	}
	a.Matched++
	a.bytes += o.Size
	return true
}

func (a *Active) fires(o Operation, random *rand.Rand) bool {
	lacksBytes := a.AfterBytes > 0 && a.bytes <= a.AfterBytes
	isUsedUp := a.Count > 0 && a.Fired >= a.Count
	if a.Matched <= a.After || lacksBytes || isUsedUp {
		return false
	}
	if a.Probability > 0 && a.Probability < 1 && random.Float64() >= a.Probability {
		return false
	}
	a.Fired++
	a.Path = o.File
	return true
}

// delay returns how much longer an operation on that number of bytes takes.
func (a *Active) delay(size int64, now time.Time) time.Duration {
	d := a.Delay
	if a.Rate > 0 {
		if a.free.Before(now) {
			a.free = now
		}
		a.free = a.free.Add(time.Duration(float64(size) / float64(a.Rate) * float64(time.Second)))
		d += min(a.free.Sub(now), faultspec.MaxDiskDelay)
	}
	return d
}

// allows reports whether an effect can apply to an operation: a sector is written completely or not at all, a single
// byte cannot be written in part, and without a byte there is no bit to flip.
func (o Operation) allows(effect string) bool {
	switch effect {
	case faultspec.EffectTorn:
		return o.Data && SectorsIn(o.Offset, o.Size) > 0
	case faultspec.EffectShort:
		return o.Data && o.Size > 1
	case faultspec.EffectFlip:
		return o.Data && o.Size > 0
	default:
		return false
	}
}

func (a *Active) corrupt(v *Verdict, o Operation, random *rand.Rand) {
	v.Corrupter = a
	switch a.Effect {
	case faultspec.EffectTorn:
		v.Torn = true
		v.Keep = (o.Offset/SectorSize+1+random.Int64N(SectorsIn(o.Offset, o.Size)))*SectorSize - o.Offset
	case faultspec.EffectShort:
		v.Keep = 1 + random.Int64N(o.Size-1)
	case faultspec.EffectFlip:
		v.Flip = true
	}
}

// SectorsIn counts the ends of sectors inside a range: where a write of it can be torn.
func SectorsIn(offset, n int64) int64 {
	return max(0, (offset+n-1)/SectorSize-offset/SectorSize)
}
