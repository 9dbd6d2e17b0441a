package runtime

// Each process has a wall clock and a monotonic clock. Its timers stay in the time of the bubble, so their durations
// are converted when they are set, and again when the rate changes.

// capsizeClock is a linear function of the time of the bubble.
type capsizeClock struct {
	since, base int64
	rate        float64
}

func (c capsizeClock) at(now int64) int64 { return c.base + int64(float64(now-c.since)*c.rate) }

// capsizeTimer is what a timer has in addition.
type capsizeTimer struct {
	process *capsizeProcess // which has set it last, since nodes share pools of timers
	listed  bool
}

// now has a monotonic reading, unlike the time of a bubble, because a step of the wall clock must not change durations.
func (p *capsizeProcess) now() (sec int64, nsec int32, mono int64) {
	CapsizeStep()
	now := getg().bubble.now
	wall := p.wall.at(now)
	return wall / 1e9, int32(wall % 1e9), p.mono.at(now)
}

// SetClock needs a rate above 0.
func (p *capsizeProcess) SetClock(rate, wallRate float64, wallOffset int64) {
	mp := acquirem()
	now, factor := getg().bubble.now, p.mono.rate/rate
	p.wall, p.mono = capsizeClock{now, now + wallOffset, wallRate}, capsizeClock{now, p.mono.at(now), rate}
	for _, t := range capsize.timers {
		if t.capsize.process != p || factor == 1 {
			continue
		}
		t.lock()
		t.period = capsizeScale(t.period, factor)
		if t.when > now {
			t.when = now + capsizeScale(t.when-now, factor)
			if t.state&timerHeaped != 0 {
				t.state |= timerModified
				t.astate.Store(t.state)
				t.ts.updateMinWhenModified(t.when)
			}
		}
		t.unlock()
	}
	releasem(mp)
}

// capsizeScale rounds up, so that no timer fires early, and does not overflow when it is added to a time.
func capsizeScale(duration int64, factor float64) int64 {
	if duration <= 0 || factor == 1 {
		return duration
	}
	return int64(min(float64(duration)*factor, 8e18)) + 1
}

// capsizeSet converts the arguments of modify.
func (t *timer) capsizeSet(when, period int64) (int64, int64) {
	if !t.isFake {
		return when, period
	}
	gp := getg()
	p := gp.capsize.current()
	if t.capsize.process = p; p == nil {
		return when, period
	}
	now := gp.bubble.now
	if !t.capsize.listed {
		mp := acquirem()
		if len(capsize.timers) == cap(capsize.timers) {
			capsizeDropExpired(now)
		}
		t.capsize.listed, capsize.timers = true, append(capsize.timers, t)
		releasem(mp)
	}
	return now + capsizeScale(when-now, 1/p.mono.rate), capsizeScale(period, 1/p.mono.rate)
}

// capsizeDropExpired leaves at least half of the list free.
func capsizeDropExpired(now int64) {
	pending := capsize.timers[:0]
	for _, t := range capsize.timers {
		p := t.capsize.process
		if t.capsize.listed = p != nil && !p.killed && (t.when > now || t.when > 0 && t.period > 0); t.capsize.listed {
			pending = append(pending, t)
		}
	}
	capsize.timers = append(make([]*timer, 0, 2*len(pending)+64), pending...)
}
