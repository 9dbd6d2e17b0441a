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
	process   *capsizeProcess // which has set it last, since nodes share pools of timers
	listed    bool
	postponed bool // until the end of a pause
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
	now := getg().bubble.now
	factor := p.mono.rate / rate
	p.wall = capsizeClock{now, now + wallOffset, wallRate}
	p.mono = capsizeClock{now, p.mono.at(now), rate}
	for _, t := range capsize.timers {
		if t.capsize.process != p || factor == 1 {
			continue
		}
		t.lock()
		t.period = capsizeScale(t.period, factor)
		if t.when > now {
			t.capsizeMove(now + capsizeScale(t.when-now, factor))
		}
		t.unlock()
	}
	releasem(mp)
}

// capsizeMove changes the time of a locked timer. Unlike modify, it leaves the channel as it is.
func (t *timer) capsizeMove(when int64) {
	t.when = when
	if t.state&timerHeaped != 0 {
		t.state |= timerModified
		t.astate.Store(t.state)
		t.ts.updateMinWhenModified(when)
	}
}

// capsizePostpone is called for the locked first timer of a heap when it is due. If it postpones the timer, it unlocks
// it. In a real process the timers that expire during a pause race with the messages that arrive during it. A timer
// that fires now wins that race, since it decides a select, so half of them wait until the messages have been handled.
func (t *timer) capsizePostpone() bool {
	if p := t.capsize.process; p == nil || !p.paused || capsizeTurns.order.below(2) == 0 {
		return false
	}
	t.capsize.postponed = true
	t.when = maxWhen
	t.state |= timerModified
	t.updateHeap()
	t.unlock()
	return true
}

// firePostponed lets the postponed timers fire as soon as all goroutines wait.
func (p *capsizeProcess) firePostponed() {
	for _, t := range capsize.timers {
		if t.capsize.process == p && t.capsize.postponed {
			t.lock()
			t.capsize.postponed = false
			if t.when > 0 {
				t.capsizeMove(getg().bubble.now)
			}
			t.unlock()
		}
	}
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
	t.capsize.process = p
	t.capsize.postponed = false
	if p == nil {
		return when, period
	}
	now := gp.bubble.now
	if !t.capsize.listed {
		mp := acquirem()
		if len(capsize.timers) == cap(capsize.timers) {
			capsizeDropExpired(now)
		}
		t.capsize.listed = true
		capsize.timers = append(capsize.timers, t)
		releasem(mp)
	}
	return now + capsizeScale(when-now, 1/p.mono.rate), capsizeScale(period, 1/p.mono.rate)
}

// capsizeDropExpired leaves at least half of the list free.
func capsizeDropExpired(now int64) {
	pending := capsize.timers[:0]
	for _, t := range capsize.timers {
		p := t.capsize.process
		t.capsize.listed = p != nil && !p.killed && (t.when > now || t.when > 0 && t.period > 0)
		if t.capsize.listed {
			pending = append(pending, t)
		}
	}
	capsize.timers = make([]*timer, len(pending), 2*len(pending)+64)
	for i, t := range pending { // the race detector sees the writes of copy and append, even in the runtime
		capsize.timers[i] = t
	}
}
