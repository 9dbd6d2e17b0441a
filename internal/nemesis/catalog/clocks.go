package catalog

import (
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

type ChangeClock struct{}

// Kinds of the clock faults, and the clocks of the fault clock.
const (
	jump        = "jump"
	freezeClock = "freeze"
	ClockRate   = "rate"
	ClockStrobe = "strobe"

	realtime   = "realtime"
	Monotonic  = "monotonic"
	bothClocks = "both"
)

const (
	clocks         = "clock" // the group
	ClockTolerance = 2 * time.Second

	jumpMeaning   = "jump: the clock is set ahead or back"
	rateMeaning   = "rate: it runs slow or fast"
	strobeMeaning = "strobe: it jumps there and back, over and over"
)

var jumpParam = schedule.Param{
	Name: "by", Kind: Duration, Default: "1m", Least: "-8760h", Most: "8760h",
	Meaning: "for jump and strobe: how far; below 0 is back",
}

func (ChangeClock) About() About {
	of := func(kind, clock string, more ...string) map[string]string {
		return KindAnd(kind, append(more, "clock", clock)...)
	}
	return About{
		Name: "clock", Group: clocks, Effect: histories.FaultEffect{ChangesProcessClock: true},
		Meaning: "makes the clocks of the process jump, drift or stand still, without affecting other processes",
		Params: []schedule.Param{
			{
				Name: "kind", Default: jump, Allowed: []string{jump, freezeClock, ClockRate, ClockStrobe},
				Meaning: strings.Join([]string{jumpMeaning, "freeze: it stands still", rateMeaning, strobeMeaning}, "; "),
			},
			{
				Name: "clock", Default: realtime, Allowed: []string{realtime, Monotonic, bothClocks},
				Meaning: "the wall clock (REALTIME), the clock of time-outs (MONOTONIC), or both at the same instant",
			},
			jumpParam,
			{
				Name: "rate", Kind: Number, Default: "2", Least: "0.1", Most: "10",
				Meaning: "for rate: seconds on the clock per second",
			},
			{
				Name: "period", Kind: Duration, Default: "200ms", Least: "10ms", Most: "1h",
				Meaning: "for strobe: there, and back again",
			},
		},
		NeedsInVirtualTime: simulatedClockNeeds, NeedsProcess: true,
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.Clocks}),
		Cards: []schedule.StepTemplate{
			template(Leader, of(jump, realtime, "by", "1h"), 1, 1),
			template(Leader, of(freezeClock, bothClocks), 1, 1),
			template(Leader, of(ClockRate, bothClocks, "rate", "0.2"), 2, 1),
			template(Minority, of(ClockRate, Monotonic, "rate", "5"), 2, 3),
			template(One, of(ClockStrobe, realtime, "by", "300ms"), 3, 1),
			template(Leader, of(jump, bothClocks, "by", "10s"), 3, 1),
			template(Minority, of(jump, realtime, "by", "-24h"), 3, 3),
			template(All, of(jump, realtime, "by", "10m"), 3, 1),
			template(Majority, of(freezeClock, Monotonic), 3, 3),
		},
	}
}

// simulatedClockNeeds asks for the clocks of real processes where no simulation can make the change.
func simulatedClockNeeds(p Params) []string {
	changesRate := p.Is("kind", ClockRate) || p.Is("kind", freezeClock)
	switch {
	case p.Is("clock", realtime) && !p.Is("kind", ClockStrobe):
		return []string{faultspec.WallClock}
	case changesRate:
		return []string{faultspec.TimeoutClock}
	}
	return []string{faultspec.Clocks}
}

func (ChangeClock) Plan(scene Scene) (Planned, error) {
	planned := planClock(scene, " "+scene.Params["clock"])
	planned.Clock = clockLayer(scene)
	return planned, nil
}

// planClock is the plan of a clock fault. which names the clock.
func planClock(scene Scene, which string) Planned {
	p := scene.Params
	detail := p["kind"] + which
	switch p["kind"] {
	case jump:
		detail += " by " + p["by"]
	case ClockRate:
		detail += " " + p["rate"]
	case ClockStrobe:
		detail += fmt.Sprintf(" by %s every %s", p["by"], p["period"])
	}
	return Planned{Nodes: scene.Targets, Detail: detail + " on " + strings.Join(scene.Targets, " ")}
}

// clockLayer returns what a step does to the clocks.
func clockLayer(scene Scene) faultspec.ClockLayer {
	shift := faultspec.ClockShift{Rate: 1}
	switch scene.Params["kind"] {
	case jump, ClockStrobe:
		shift.Jump = scene.Params.Duration("by")
	case freezeClock:
		shift.Rate = 0
	case ClockRate:
		shift.Rate = scene.Params.Number("rate")
	}
	return ClockLayerOf(fmt.Sprint(scene.ID), scene.Params["clock"], shift)
}

func ClockLayerOf(id, clock string, shift faultspec.ClockShift) faultspec.ClockLayer {
	unchanged := faultspec.ClockShift{Rate: 1}
	layer := faultspec.ClockLayer{ID: id, Realtime: unchanged, Monotonic: unchanged}
	if clock != Monotonic {
		layer.Realtime = shift
	}
	if clock != realtime {
		layer.Monotonic = shift
	}
	return layer
}

type HostClock struct{}

func (HostClock) About() About {
	return About{
		Name: "host-clock", Group: clocks,
		Meaning: "changes the clock of the whole machine, for every process, like an administrator or a bad time server. " +
			"Only on hosts of --cluster ssh that are not containers and run no NTP",
		Params: []schedule.Param{
			{
				Name: "kind", Default: jump, Allowed: []string{jump, ClockRate, ClockStrobe},
				Meaning: strings.Join([]string{jumpMeaning, rateMeaning, strobeMeaning}, "; "),
			},
			jumpParam,
			{
				Name: "rate", Kind: Number, Default: "1.05", Least: "0.9", Most: "1.1",
				Meaning: "for rate: seconds on the clock per second; the kernel allows no more",
			},
			{
				Name: "period", Kind: Duration, Default: "1s", Least: "100ms", Most: "1h",
				Meaning: "for strobe: there, and back again",
			},
		},
		Target: schedule.Always(One), Needs: schedule.Always([]string{faultspec.HostClock}),
	}
}

func (HostClock) Plan(scene Scene) (Planned, error) { return planClock(scene, ""), nil }
