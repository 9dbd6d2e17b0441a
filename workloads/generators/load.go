package generators

import (
	"math/rand/v2"
	"time"

	"github.com/capsize-raft/capsize/workloads"
)

// Stagger spaces the operations of all threads evenly. Unused turns are lost: after a stall the clients
// do not all start at once. An interval of 0 or less has no effect.
func Stagger(every time.Duration, of workloads.Generator) workloads.Generator {
	if every <= 0 {
		return of
	}
	return paced(of, func(time.Duration) time.Duration { return every })
}

// Ramp spaces operations like [Stagger]. Within a duration, the rate changes evenly from that of one
// interval to that of another, and then stays.
func Ramp(from, to, within time.Duration, of workloads.Generator) workloads.Generator {
	first, last := 1/from.Seconds(), 1/to.Seconds()
	return paced(of, func(now time.Duration) time.Duration {
		part := min(now.Seconds()/within.Seconds(), 1)
		return time.Duration(float64(time.Second) / (first + (last-first)*part))
	})
}

func paced(of workloads.Generator, every func(now time.Duration) time.Duration) workloads.Generator {
	return &pace{Generator: of, every: every, turns: make(map[int]time.Duration)}
}

type pace struct {
	workloads.Generator
	every func(now time.Duration) time.Duration
	next  time.Duration         // the first free turn
	turns map[int]time.Duration // by thread: its unused turn
}

func (p *pace) Next(now workloads.Moment) workloads.Step {
	turn, given := p.turns[now.Thread]
	if !given {
		every := p.every(max(p.next, now.Now))
		if turn = p.next; turn < now.Now-every {
			turn = now.Now
		}
		p.next, p.turns[now.Thread] = turn+every, turn
	}
	if turn > now.Now {
		return workloads.Sleep(turn)
	}
	step := p.Generator.Next(now)
	if _, perform := step.Op(); perform {
		delete(p.turns, now.Thread)
	}
	return step
}

// Burst lets a generator work for a while and be silent for a while, in turns.
func Burst(works, silent time.Duration, of workloads.Generator) workloads.Generator {
	return &burst{Generator: of, works: works, cycle: works + silent}
}

type burst struct {
	workloads.Generator
	works, cycle time.Duration
}

func (b *burst) Next(now workloads.Moment) workloads.Step {
	if in := now.Now % b.cycle; in >= b.works {
		return workloads.Sleep(now.Now - in + b.cycle)
	}
	return b.Generator.Next(now)
}

// Idle lets all threads pause from time to time, for at most longest and for about a third of the time. A cluster
// without writes has states of its own, such as a leader that has committed nothing in its term. 0 has no effect.
func Idle(seed uint64, longest time.Duration, of workloads.Generator) workloads.Generator {
	if longest <= 0 {
		return of
	}
	return &idle{Generator: of, longest: int64(longest), random: rand.New(rand.NewPCG(seed, 1<<32))}
}

type idle struct {
	workloads.Generator
	longest     int64
	random      *rand.Rand
	from, until time.Duration // the present or next pause
}

func (i *idle) Next(now workloads.Moment) workloads.Step {
	for now.Now >= i.until {
		i.from = i.until + time.Duration(i.longest/2+i.random.Int64N(i.longest))
		i.until = i.from + time.Duration(1+i.random.Int64N(i.longest))
	}
	if now.Now >= i.from {
		return workloads.Sleep(i.until)
	}
	return i.Generator.Next(now)
}
