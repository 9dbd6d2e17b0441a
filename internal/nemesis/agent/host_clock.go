package agent

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// HostClock is the ability to set the clock of the whole machine.
const HostClock = faultspec.HostClock

// The rates that adjtimex(2) allows, in seconds per second and in ticks.
const (
	minHostRate = 0.9
	maxHostRate = 1.1
	tickUsual   = 10_000
	minTick     = 9_000
	maxTick     = 11_000
)

// HostClocks sets the changes of the machine's clock. It replaces the earlier HostClocks, so no layers heal it. A new
// layer jumps, and removing it takes the jump back. Rates multiply.
type HostClocks struct {
	Layers []HostClockLayer `json:"layers"`
}

// HostClockLayer is one change of the machine's clock, identified by its ID.
type HostClockLayer struct {
	ID   string        `json:"id"`
	Jump time.Duration `json:"jump,omitempty"`
	Rate float64       `json:"rate"` // relative to the original rate; 1 is unchanged
}

// HostClocksReply answers HostClocks: how far the clock is ahead of an unchanged one, before and after the request, and
// its relative rate. All are read back from the kernel.
type HostClocksReply struct {
	Before time.Duration `json:"before"`
	After  time.Duration `json:"after"`
	Rate   float64       `json:"rate"` // in steps of 1/10,000, and within the limits of the kernel
}

func (h *HostClocks) validate() error {
	for _, layer := range h.Layers {
		if math.IsNaN(layer.Rate) || layer.Rate < minHostRate || layer.Rate > maxHostRate {
			return fmt.Errorf("host clock: rate %v, want %v to %v", layer.Rate, minHostRate, maxHostRate)
		}
	}
	return validateLayers("host clock", lists.Map(h.Layers, func(layer HostClockLayer) string { return layer.ID }))
}

// machineClock is the clock of a machine. Its rate is one second per second, apart from the correction by NTP.
type machineClock interface {
	// read returns the wall clock, and a clock that cannot be set or slewed. Both have an arbitrary origin.
	read() (wall, raw time.Duration, err error)
	set(wall time.Duration) error
	pace() (HostPace, error)
	setPace(HostPace) error
}

// HostPace is how fast a machine's clock runs, in the units of adjtimex(2).
type HostPace struct {
	Tick      int64 `json:"tick"`      // microseconds that are added a hundred times a second
	Frequency int64 `json:"frequency"` // beyond that, in parts per million shifted by 16 bits
}

// times returns the pace multiplied by a rate, within the limits of the kernel.
func (p HostPace) times(rate float64) HostPace {
	if rate == 1 {
		return p
	}
	tick := int64(math.Round(float64(p.Tick) * rate))
	return HostPace{Tick: min(max(tick, minTick), maxTick), Frequency: p.Frequency}
}

// rate returns the seconds on the clock per real second.
func (p HostPace) rate() float64 {
	return float64(p.Tick)/tickUsual + float64(p.Frequency)/(1<<16)/1e6
}

// Untouched describes the original clock of a machine, to restore it.
type Untouched struct {
	Ahead time.Duration `json:"ahead"` // of the clock that cannot be set
	Pace  HostPace      `json:"pace"`
}

// stateOf returns the present state of a clock.
func stateOf(clock machineClock) (Untouched, error) {
	wall, raw, err := clock.read()
	if err != nil {
		return Untouched{}, fmt.Errorf("read the machine's clock: %w", err)
	}
	pace, err := clock.pace()
	if err != nil {
		return Untouched{}, fmt.Errorf("read the rate of the machine's clock: %w", err)
	}
	return Untouched{Ahead: wall - raw, Pace: pace}, nil
}

// compare returns how far a clock is ahead of the original one, and its relative rate.
func (u Untouched) compare(clock machineClock) (ahead time.Duration, rate float64, err error) {
	now, err := stateOf(clock)
	return now.Ahead - u.Ahead, now.Pace.rate() / u.Pace.rate(), err
}

// restore restores a clock.
func (u Untouched) restore(clock machineClock) error {
	if err := clock.setPace(u.Pace); err != nil {
		return fmt.Errorf("restore the rate of the machine's clock: %w", err)
	}
	_, raw, err := clock.read()
	if err == nil {
		err = clock.set(raw + u.Ahead)
	}
	if err != nil {
		return fmt.Errorf("restore the machine's clock: %w", err)
	}
	return nil
}

// hostClockTool sets the clock of a machine that is a host of its own.
type hostClockTool struct {
	clock   machineClock
	why     error // why it cannot be set
	journal *journal

	mu        sync.Mutex // held while the clock changes
	untouched *Untouched // nil while the clock is unchanged
	applied   map[string]HostClockLayer
}

var errHostClockElsewhere = errors.New("the machine's clock can be changed only on hosts of --cluster ssh, since " +
	"other programs use it too: the fault clock changes it for one process")

func newHostClockTool(h *Hello, journal *journal) *hostClockTool {
	t := &hostClockTool{journal: journal, why: errHostClockElsewhere, applied: make(map[string]HostClockLayer)}
	if h.HostClock {
		t.clock, t.why = openMachineClock()
	}
	return t
}

func (t *hostClockTool) survey(context.Context) []faultspec.Ability {
	if errors.Is(t.why, errHostClockElsewhere) {
		return []faultspec.Ability{{Name: HostClock, Why: t.why.Error(), Lack: faultspec.ClusterLacks}}
	}
	if t.why != nil {
		return []faultspec.Ability{{Name: HostClock, Why: t.why.Error()}}
	}
	return []faultspec.Ability{{Name: HostClock, How: "clock_settime and adjtimex"}}
}

func (t *hostClockTool) started(context.Context, clusters.Process, *tree.Program) error { return nil }

// set handles a request.
func (t *hostClockTool) set(r HostClocks) (HostClocksReply, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.why != nil {
		return HostClocksReply{}, fmt.Errorf("set the machine's clock: %w", t.why)
	}
	if t.untouched == nil {
		if len(r.Layers) == 0 {
			return HostClocksReply{Rate: 1}, nil // the clock was never changed
		}
		if err := t.begin(); err != nil {
			return HostClocksReply{}, err
		}
	}
	untouched := *t.untouched // restore sets it to nil
	before, _, err := untouched.compare(t.clock)
	if err != nil {
		return HostClocksReply{}, err
	}
	if len(r.Layers) == 0 {
		err = t.restore()
	} else {
		err = t.apply(r.Layers)
	}
	if err != nil {
		return HostClocksReply{}, err
	}
	after, rate, err := untouched.compare(t.clock)
	return HostClocksReply{Before: before, After: after, Rate: rate}, err
}

// begin records the original clock, before the first change.
func (t *hostClockTool) begin() error {
	untouched, err := stateOf(t.clock)
	if err != nil {
		return err
	}
	if err := t.journal.begin(hostClockKey, Undo{HostClock: &untouched}); err != nil {
		return err
	}
	t.untouched = &untouched
	return nil
}

const hostClockKey = "clock of the machine"

// apply applies the layers. The caller holds t.mu.
func (t *hostClockTool) apply(layers []HostClockLayer) error {
	rate, jump := 1.0, time.Duration(0)
	next := make(map[string]HostClockLayer)
	for _, layer := range layers {
		rate *= layer.Rate
		if _, known := t.applied[layer.ID]; !known {
			jump += layer.Jump
		}
		next[layer.ID] = layer
	}
	for id, layer := range t.applied {
		if _, stays := next[id]; !stays {
			jump -= layer.Jump
		}
	}
	if err := t.clock.setPace(t.untouched.Pace.times(rate)); err != nil {
		return fmt.Errorf("change the rate of the machine's clock: %w", err)
	}
	if jump != 0 {
		wall, _, err := t.clock.read()
		if err == nil {
			err = t.clock.set(wall + jump)
		}
		if err != nil {
			return fmt.Errorf("set the machine's clock: %w", err)
		}
	}
	t.applied = next
	return nil
}

// restore restores the clock. The caller holds t.mu.
func (t *hostClockTool) restore() error {
	if t.untouched == nil {
		return nil
	}
	if err := t.untouched.restore(t.clock); err != nil {
		return err
	}
	t.untouched, t.applied = nil, make(map[string]HostClockLayer)
	t.journal.end(hostClockKey)
	return nil
}

func (t *hostClockTool) heal(context.Context) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.restore()
}
