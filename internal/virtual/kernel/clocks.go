//go:build linux

package kernel

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// clock is a linear function of the true time. The runtime has the same ones for package time, but the kernel cannot
// read those, because it is outside the process.
type clock struct {
	since, base time.Time
	rate        float64
}

func (c clock) at(now time.Time) time.Time {
	return c.base.Add(time.Duration(float64(now.Sub(c.since)) * c.rate))
}

// SetRate sets how fast the monotonic clock of the host runs.
func (h *Host) SetRate(rate float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock.Rate = rate
	h.process.setClock(h.clock)
}

// SetWall sets how far the wall clock of the host is ahead, and how fast it runs from there.
func (h *Host) SetWall(offset time.Duration, rate float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock.WallOffset = offset
	h.clock.WallRate = rate
	h.process.setClock(h.clock)
}

func (p *Process) setClock(c hooks.Clock) {
	now := time.Now()
	p.wall = clock{now, now.Add(c.WallOffset), c.WallRate}
	p.mono = clock{now, p.mono.at(now), c.Rate}
	p.life.SetClock(c)
}

// now returns the time on the wall clock of the process.
func (p *Process) now() time.Time { return p.wall.at(time.Now()) }

// processorTime is what the process seems to have used. Computation takes no virtual time, so it is a fixed share.
func (p *Process) processorTime() time.Duration { return time.Since(p.started) / 100 }

// readClock returns the time of a clock of clock_gettime(2), in nanoseconds.
func (p *Process) readClock(id int) (int64, error) {
	switch id {
	case unix.CLOCK_REALTIME, unix.CLOCK_REALTIME_COARSE, unix.CLOCK_REALTIME_ALARM, unix.CLOCK_TAI:
		return p.now().UnixNano(), nil
	case unix.CLOCK_MONOTONIC, unix.CLOCK_MONOTONIC_RAW, unix.CLOCK_MONOTONIC_COARSE, unix.CLOCK_BOOTTIME,
		unix.CLOCK_BOOTTIME_ALARM:
		return p.mono.at(time.Now()).UnixNano(), nil
	case unix.CLOCK_PROCESS_CPUTIME_ID, unix.CLOCK_THREAD_CPUTIME_ID:
		return int64(p.processorTime()), nil
	}
	if id < 0 {
		return 0, p.refuseWith(syscall.EINVAL, "the clock of a certain process, thread or device")
	}
	return 0, syscall.EINVAL
}

func (p *Process) callWithClock(c *call) (int, error) {
	switch c.trap {
	case unix.SYS_CLOCK_GETTIME:
		nanoseconds, err := p.readClock(c.int(0))
		store(c, 1, unix.NsecToTimespec(nanoseconds))
		return 0, err
	case unix.SYS_CLOCK_GETRES:
		_, err := p.readClock(c.int(0))
		store(c, 1, unix.Timespec{Nsec: 1})
		return 0, err
	case unix.SYS_GETTIMEOFDAY:
		store(c, 0, unix.NsecToTimeval(p.now().UnixNano()))
		return 0, nil
	case unix.SYS_NANOSLEEP:
		return 0, p.sleepOnClock((*unix.Timespec)(c.pointer(0)).Nano())
	case unix.SYS_CLOCK_NANOSLEEP:
		present, err := p.readClock(c.int(0))
		if err != nil {
			return 0, err
		}
		nanoseconds := (*unix.Timespec)(c.pointer(2)).Nano()
		if c.int(1)&unix.TIMER_ABSTIME != 0 {
			nanoseconds -= present
		}
		return 0, p.sleepOnClock(nanoseconds)
	}
	return 0, errOtherCall
}

// sleepOnClock sleeps for a time on the monotonic clock of the process, whose rate can change meanwhile.
func (p *Process) sleepOnClock(nanoseconds int64) error {
	const recheck = 100 * time.Millisecond
	end := p.mono.at(time.Now()).Add(time.Duration(nanoseconds))
	for {
		remaining := end.Sub(p.mono.at(time.Now()))
		if remaining <= 0 {
			return nil
		}
		if err := p.sleep(min(time.Duration(float64(remaining)/max(p.mono.rate, 1))+1, recheck)); err != nil {
			return err
		}
	}
}
