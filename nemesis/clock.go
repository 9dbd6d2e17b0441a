package nemesis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// changeClock changes the clocks that a process reads, and no others.
type changeClock struct{ catalog.ChangeClock }

func (changeClock) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	layer := p.Clock
	return i.onEachUp(p, func(node string) (string, error) {
		process := i.processes.Lock(node)
		defer process.Unlock()
		if err := process.CheckUp(); err != nil {
			return "", err
		}
		layers := i.clocks[node]
		layers.Lock()
		defer layers.Unlock()
		alone := len(layers.steps) == 0
		before, askErr := i.askTime(ctx, node)
		reply, err := layers.set(ctx, p.ID, layer)
		if err != nil {
			return "", err
		}
		if err := checkClock(layer, reply, alone); err != nil {
			return "", fmt.Errorf("%s: %w", node, err)
		}
		line := describeClock(node, reply)
		if askErr != nil || i.clock == nil || p.Params["clock"] == catalog.Monotonic || layer.Realtime.Jump == 0 {
			return line, nil // the system reports no time to compare
		}
		result, err := i.confirmJump(ctx, node, before, layer.Realtime.Jump)
		return line + result, err
	})
}

// checkClock compares what was read from the memory of the process with what was asked for. With other active steps
// only the jump is known, within what passes between two readings at their rates.
func checkClock(layer faultspec.ClockLayer, reply agent.ClockReply, alone bool) error {
	for _, class := range []struct {
		name  string
		asked faultspec.ClockShift
		shown agent.ClockShown
	}{{"REALTIME", layer.Realtime, reply.Realtime}, {"MONOTONIC", layer.Monotonic, reply.Monotonic}} {
		if alone && !near(class.shown.Rate, class.asked.Rate) {
			return fmt.Errorf("%s runs at %.3g in the memory of pid %d, want %.3g", class.name, class.shown.Rate,
				reply.Pid, class.asked.Rate)
		}
		moved := class.shown.Offset - class.shown.Before
		if off := (moved - class.asked.Jump).Abs(); off > catalog.ClockTolerance {
			return fmt.Errorf("%s moved by %s in the memory of pid %d, want %s", class.name, moved, reply.Pid, class.asked.Jump)
		}
	}
	return nil
}

func near(a, b float64) bool { return a-b < 1e-6 && b-a < 1e-6 }

func describeClock(node string, reply agent.ClockReply) string {
	class := func(name string, shown agent.ClockShown) string {
		return fmt.Sprintf("%s %s at rate %.3g", name, signed(shown.Offset), shown.Rate)
	}
	line := fmt.Sprintf("%s: pid %d reads %s, %s", node, reply.Pid, class("REALTIME", reply.Realtime),
		class("MONOTONIC", reply.Monotonic))
	if reply.How != "" {
		line += " (" + reply.How + ")"
	}
	return line
}

// signed formats an offset, to the millisecond.
func signed(d time.Duration) string {
	d = d.Round(time.Millisecond)
	if d >= 0 {
		return "+" + d.String()
	}
	return d.String()
}

// strobeClock moves the clocks of a step's nodes there and back, each half a period, until ctx ends. move makes jump
// number n; Inject has made the first. back: it is one back.
func strobeClock(
	ctx context.Context, p Planned, move func(ctx context.Context, node string, n int, back bool) error,
) ([]string, error) {
	if !p.Params.Is("kind", catalog.ClockStrobe) {
		return nil, nil
	}
	jumps := 1
	for back := true; wait.Sleep(ctx, p.Params.Duration("period")/2); back = !back {
		jumps++
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit)
		err := wait.ForEach(p.Nodes, func(node string) error { return move(uncut, node, jumps, back) })
		cancel()
		if err != nil {
			return nil, err
		}
	}
	return []string{fmt.Sprintf("%d jumps there and back", jumps)}, nil
}

// Sustain moves the clock there and back.
func (changeClock) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	by := p.Params.Duration("by")
	return strobeClock(ctx, p, func(ctx context.Context, node string, n int, back bool) error {
		shift := faultspec.ClockShift{Jump: by, Rate: 1}
		if back {
			shift.Jump = -by
		}
		// Each jump replaces the layer before it. REALTIME takes back the jump of that layer, and MONOTONIC, which
		// never steps back, does not. The difference is added here, so that both clocks do the same.
		layer := catalog.ClockLayerOf(fmt.Sprintf("%d/%d", p.ID, n), p.Params["clock"], shift)
		if p.Params["clock"] != catalog.Monotonic {
			layer.Realtime.Jump = by
			if back {
				layer.Realtime.Jump = 0
			}
		}
		layers := i.clocks[node]
		layers.Lock()
		defer layers.Unlock()
		_, err := layers.set(ctx, p.ID, layer)
		return err
	})
}

func (changeClock) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		layers := i.clocks[node]
		layers.Lock()
		defer layers.Unlock()
		reply, err := layers.remove(ctx, p.ID)
		if errors.Is(err, faultspec.ErrEnded) {
			return node + ": nothing to heal, the process has ended", nil
		}
		if err != nil {
			return "", err
		}
		if len(layers.steps) > 0 {
			return describeClock(node, reply) + ", by other steps", nil
		}
		if !near(reply.Realtime.Rate, 1) || !near(reply.Monotonic.Rate, 1) || reply.Realtime.Offset.Abs() > time.Millisecond {
			return "", fmt.Errorf("%s: its clocks are not healed: %s", node, describeClock(node, reply))
		}
		return describeClock(node, reply), nil
	})
}

const askTimeLimit = time.Second

// reportedTime is how far the wall clock that a node reports is ahead of the checker's.
type reportedTime struct{ offset, uncertainty time.Duration }

// askTime asks the system itself for the time on a node.
func (i *Injector) askTime(ctx context.Context, node string) (reportedTime, error) {
	if i.clock == nil {
		return reportedTime{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeLimit)
	defer cancel()
	asked := time.Now()
	reported, err := i.clock(ctx, node)
	if err != nil {
		return reportedTime{}, err
	}
	took := time.Since(asked)
	return reportedTime{reported.Sub(asked.Round(0)) - took/2, took}, nil
}

// confirmJump compares the time that the system reports with the jump. A node that does not answer, being cut off or
// slow, is no evidence against the jump.
func (i *Injector) confirmJump(
	ctx context.Context, node string, before reportedTime, by time.Duration,
) (string, error) {
	after, err := i.askTime(ctx, node)
	if err != nil {
		return "", nil
	}
	moved := after.offset - before.offset
	if (moved - by).Abs() > catalog.ClockTolerance+before.uncertainty+after.uncertainty {
		return "", fmt.Errorf("%s reports that its clock moved by %s, want %s", node, moved.Round(time.Millisecond), by)
	}
	return fmt.Sprintf("; it reports that it moved by %s", signed(moved)), nil
}
