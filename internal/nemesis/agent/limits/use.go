package limits

import (
	"fmt"
	"time"
)

// MinCPU is the tightest limit of CPU time, in cores: the kernel gives no less than a millisecond
// in a second.
const MinCPU = 0.001

const (
	// minLook is the shortest useful time between two measurements, since programs work in bursts.
	minLook = 100 * time.Millisecond
	// weak is the part of the time for which a program must be stopped to be slow.
	weak = 0.1
	// roomNear is the part of its room that may be left when a program has reached the limit: the kernel does not count
	// the calls that a resource limit rejects, runtimes allocate memory in large pieces, and a descriptor may be free
	// again at the next measurement.
	roomNear = 1.0 / 16
	// rateNear is the part of a rate at which a program has reached the limit, since a throttle passes a little less.
	rateNear = 0.8
	// pageRate is the rate below which each page waits that is written: a throttle gives out the bytes
	// of a tenth of a second at a time.
	pageRate = 10 * 4096
	// fitRate is the least that [Limit.Fit] leaves. Below it others wait too: what one program writes to a
	// file system may have to be there before what another one syncs is.
	fitRate = 32 << 10
)

// Use is how far a program came to one of its limits between two looks.
type Use struct {
	Resource Resource
	// Used is what it used of what it was Allowed, in cores, bytes, descriptors, tasks or bytes a second.
	Used, Allowed float64
	Held          bool // the limit held it back
	Weak          bool // but hardly
}

// Use compares what was seen of a program at two moments, with that time between them.
func (l Limit) Use(resource Resource, before, now Seen, took time.Duration) Use {
	u := Use{Resource: resource}
	took = max(took, minLook)
	switch resource {
	case CPU:
		held := since(before.HeldBack, now.HeldBack)
		u.Allowed, u.Used = l.CPU, float64(since(before.CPUTime, now.CPUTime))/float64(took)
		u.Held, u.Weak = held > 0, float64(held) < weak*float64(took)
	case Memory:
		u.room(l.Memory, now.Left)
		u.Held = since(before.OOMKills, now.OOMKills) > 0 || u.Held && l.Refuse // a cgroup counts files that are cached too
	case Files:
		u.room(int64(l.Files), now.Left)
	case Processes:
		u.room(int64(l.Processes), now.Left)
		u.Held = u.Held || since(before.ForksFail, now.ForksFail) > 0
	case IO:
		u = rateOf(since(before.ReadBytes, now.ReadBytes), l.ReadRate,
			took).Most(rateOf(since(before.WriteBytes, now.WriteBytes), l.WriteRate, took))
	case Freeze:
		u.Held = now.Frozen
	}
	return u
}

// since returns how much a counter grew. One that fell counts another life, or another cgroup, from
// its beginning.
func since[N uint64 | time.Duration](before, now N) N {
	if now < before {
		return now
	}
	return now - before
}

// room is for limits of what a program may add to what it has.
func (u *Use) room(allowed int64, left map[Resource]int64) {
	u.Allowed = float64(allowed)
	if left, known := left[u.Resource]; known {
		u.Used = max(0, u.Allowed-float64(left))
		u.Held = float64(left) <= roomNear*u.Allowed
	}
}

// rateOf is the use of one direction of a disk. One without a limit is not used.
func rateOf(bytes uint64, allowed int64, took time.Duration) Use {
	if allowed == 0 {
		return Use{Resource: IO}
	}
	u := Use{Resource: IO, Used: float64(bytes) / took.Seconds(), Allowed: float64(allowed)}
	u.Held = u.Used >= rateNear*u.Allowed || bytes > 0 && allowed < pageRate
	return u
}

// Most returns that of two uses which came nearer to its limit.
func (u Use) Most(v Use) Use {
	if v.Held != u.Held {
		if v.Held {
			return v
		}
		return u
	}
	if v.Used*u.Allowed >= u.Used*v.Allowed && v.Allowed > 0 {
		return v
	}
	return u
}

// String formats how much was used of what was allowed.
func (u Use) String() string {
	unit := map[Resource]struct {
		size float64
		name string
	}{
		CPU: {1, "cores"}, Memory: {1 << 20, "MiB more"}, Files: {1, "descriptors more"}, Processes: {1, "tasks more"},
		IO: {1 << 10, "KiB a second"},
	}[u.Resource]
	return fmt.Sprintf("%.3g of the %.3g %s allowed", u.Used/unit.size, u.Allowed/unit.size, unit.name)
}

// Fit returns a limit that affects a program which this limit did not, or hardly: half of what it used. A program that
// used no CPU time was not running, so its use is not known.
func (l Limit) Fit(u Use) Limit {
	half := min(u.Used, u.Allowed) / 2
	switch {
	case u.Resource == CPU && u.Used > 0:
		l.CPU, l.Fitted = max(MinCPU, half), true
	case u.Resource == IO:
		for _, rate := range []*int64{&l.ReadRate, &l.WriteRate} {
			*rate = min(*rate, max(fitRate, int64(half)))
		}
		l.Fitted = true
	}
	return l
}
