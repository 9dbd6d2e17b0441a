package faultspec

// This file decides whether an operation on a faulty disk waits, fails or has its data corrupted. The disk
// layer of real runs and the kernel of simulated programs both call [RuleSet.Judge], so a disk fault means the same in
// each of them. The caller supplies the time and the random numbers, which keeps the decisions of a simulation
// repeatable.

import (
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// SectorSize is the number of bytes that a disk writes completely or not at all.
const SectorSize = 512

// RuleSet holds the rules that are active on one disk. It is not safe for concurrent use.
type RuleSet []*ActiveRule

// ActiveRule is a rule in effect. It counts the operations that have matched it, and how often it has fired.
type ActiveRule struct {
	Rule
	Matched, Fired int64
	// Path names the file on which the rule fired most recently.
	Path string

	bytes int64
	// throttledUntil is the time at which the rate limit lets the next byte pass.
	throttledUntil time.Time
}

// DiskOperation describes one access of the program to its disk, such as a write or an fsync.
type DiskOperation struct {
	On, File string
	Offset   int64
	// Size is the number of bytes that the operation transfers.
	Size int64
	// Data is true if these bytes are the program's own data, which a rule can tear or flip.
	Data bool
}

// DiskVerdict tells the caller what to do with an operation. The zero value lets it proceed normally.
type DiskVerdict struct {
	Errno syscall.Errno
	Lose  bool
	Torn  bool
	// Keep is the number of bytes that a torn or short write stores. Zero means all of them.
	Keep int64
	Flip bool
	// Cut is a random fraction from 0 to 1 that selects the bit to flip.
	Cut float64
	// Corrupter is the rule that has set Torn, Keep or Flip.
	Corrupter *ActiveRule
	Stalls    []*ActiveRule
	Slows     []*ActiveRule
	Delay     time.Duration
}

// Replace returns a set with exactly the given rules. A rule that is already in s keeps its counters.
func (s RuleSet) Replace(rules []Rule) RuleSet {
	var next RuleSet
	for _, rule := range rules {
		if at := slices.IndexFunc(s, func(old *ActiveRule) bool { return old.Rule == rule }); at >= 0 {
			next = append(next, s[at])
		} else {
			next = append(next, &ActiveRule{Rule: rule})
		}
	}
	return next
}

// HasAny reports whether one of the rules is still active.
func (s RuleSet) HasAny(rules []*ActiveRule) bool {
	return slices.ContainsFunc(rules, func(a *ActiveRule) bool { return slices.Contains(s, a) })
}

// HasFired reports whether a rule is active and has affected an operation.
func (s RuleSet) HasFired(rule Rule) bool {
	return slices.ContainsFunc(s, func(a *ActiveRule) bool { return a.Rule == rule && a.Fired > 0 })
}

// Judge applies the rules to an operation. Stalls and delays come first, and add up. After them, the first rule that
// fires with an error fails the operation. Only if there is no error can a rule corrupt the data, and at most one does.
func (s RuleSet) Judge(o DiskOperation, now time.Time, random *rand.Rand) DiskVerdict {
	v := DiskVerdict{Cut: random.Float64()}
	met := lists.Filter(s, func(a *ActiveRule) bool { return a.meets(o) })
	for _, a := range met {
		switch {
		case a.Effect == EffectStall && a.fires(o, random):
			v.Stalls = append(v.Stalls, a)
		case a.Effect == EffectDelay && a.fires(o, random):
			v.Slows = append(v.Slows, a)
			v.Delay += a.delay(o.Size, now)
		}
	}
	for _, a := range met {
		if a.Final && a.Fired > 0 {
			v.Errno = syscall.EIO
			return v
		}
		fails := a.Effect == EffectError || a.Effect == EffectLose
		if fails && a.fires(o, random) {
			v.Errno = Errnos[a.Errno]
			v.Lose = a.Effect == EffectLose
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

// meets reports whether the rule matches an operation, and counts the operation if it does.
func (a *ActiveRule) meets(o DiskOperation) bool {
	if a.On != o.On || !MatchesFile(a.Files, o.File) {
		return false
	}
	a.Matched++
	a.bytes += o.Size
	return true
}

func (a *ActiveRule) fires(o DiskOperation, random *rand.Rand) bool {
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

// delay returns the extra time that an operation on size bytes takes.
func (a *ActiveRule) delay(size int64, now time.Time) time.Duration {
	d := a.Delay
	if a.Rate > 0 {
		if a.throttledUntil.Before(now) {
			a.throttledUntil = now
		}
		a.throttledUntil = a.throttledUntil.Add(time.Duration(float64(size) / float64(a.Rate) * float64(time.Second)))
		d += min(a.throttledUntil.Sub(now), MaxDiskDelay)
	}
	return d
}

// allows reports whether an effect can corrupt the data of the operation. A torn write must span two sectors, because a
// sector is written atomically. A short write needs at least two bytes, and a flipped bit needs one.
func (o DiskOperation) allows(effect string) bool {
	switch effect {
	case EffectTorn:
		return o.Data && SectorsIn(o.Offset, o.Size) > 0
	case EffectShort:
		return o.Data && o.Size > 1
	case EffectFlip:
		return o.Data && o.Size > 0
	default:
		return false
	}
}

func (a *ActiveRule) corrupt(v *DiskVerdict, o DiskOperation, random *rand.Rand) {
	v.Corrupter = a
	switch a.Effect {
	case EffectTorn:
		v.Torn = true
		v.Keep = (o.Offset/SectorSize+1+random.Int64N(SectorsIn(o.Offset, o.Size)))*SectorSize - o.Offset
	case EffectShort:
		v.Keep = 1 + random.Int64N(o.Size-1)
	case EffectFlip:
		v.Flip = true
	}
}

// SectorsIn counts the sector boundaries inside the n bytes at offset. A write can be torn only at such a boundary.
func SectorsIn(offset, n int64) int64 {
	return max(0, (offset+n-1)/SectorSize-offset/SectorSize)
}

// injectedError matches the errors in [Errnos] and the errors that resource limits cause. It knows their messages in
// glibc, musl and libuv, their names in C and Erlang, and their numbers on Linux.
var injectedError = lazy.Compile(`(?i)input/output error|\bi/o error|no space left on device|read-only file system` +
	`|quota exceeded|too many open files|no file descriptors available|(cannot|could not) allocate memory` +
	`|out of memory|resource temporarily unavailable|\b(EIO|ENOSPC|EROFS|EDQUOT|EMFILE|ENOMEM|EAGAIN)\b` +
	`|\b(err(no)?|os error)\W{1,3}(5|11|12|24|28|30|122)\b`)

// InjectedErrorPattern returns the regular expression of [NamesInjectedError].
func InjectedErrorPattern() string { return injectedError.String() }

// NamesInjectedError reports whether the output of a program mentions an error of the operating system that an injected
// fault can cause.
func NamesInjectedError(text string) bool { return injectedError.MatchString(text) }
