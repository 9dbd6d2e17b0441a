package nemesis

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// hostClock changes the clock of whole machines.
type hostClock struct{ catalog.HostClock }

func hostClockLayer(p Planned) agent.HostClockLayer {
	layer := agent.HostClockLayer{ID: fmt.Sprint(p.ID), Rate: 1}
	if p.Params.Is("kind", catalog.ClockRate) {
		layer.Rate = p.Params.Number("rate")
	} else {
		layer.Jump = p.Params.Duration("by")
	}
	return layer
}

func (hostClock) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	layer := hostClockLayer(p)
	return onEach(p.Nodes, func(node string) (string, error) {
		layers := i.hostClocks[node]
		layers.Lock()
		defer layers.Unlock()
		alone := len(layers.steps) == 0
		reply, err := layers.set(ctx, p.ID, layer)
		if err != nil {
			return "", err
		}
		if err := checkHostClock(layer, reply, alone); err != nil {
			return "", fmt.Errorf("%s: %w", node, err)
		}
		return describeHostClock(node, reply), nil
	})
}

func describeHostClock(node string, reply agent.HostClocksReply) string {
	return fmt.Sprintf("%s: the machine's clock is at %s, rate %.4g", node, signed(reply.After), reply.Rate)
}

const (
	hostClockTolerance = 100 * time.Millisecond // between two readings and a setting of a clock, on a busy machine
	hostRateTolerance  = 2e-4                   // the kernel counts the rate in steps of 1e-4
)

// checkHostClock compares what was read back with what was asked for. With other active steps only the jump is known.
func checkHostClock(layer agent.HostClockLayer, reply agent.HostClocksReply, alone bool) error {
	if moved := reply.After - reply.Before; (moved - layer.Jump).Abs() > catalog.ClockTolerance {
		return fmt.Errorf("the machine's clock moved by %s, want %s", signed(moved), layer.Jump)
	}
	if alone && math.Abs(reply.Rate-layer.Rate) > hostRateTolerance {
		return fmt.Errorf("the machine's clock runs at %.4g, want %.4g", reply.Rate, layer.Rate)
	}
	return nil
}

// isHostClockHealed reports whether a clock is as if it was never changed.
func isHostClockHealed(reply agent.HostClocksReply) bool {
	return reply.After.Abs() <= hostClockTolerance && near(reply.Rate, 1)
}

// Sustain moves the clock there and back.
func (hostClock) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	return strobeClock(ctx, p, func(ctx context.Context, node string, n int, back bool) error {
		layer := agent.HostClockLayer{ID: fmt.Sprintf("%d/%d", p.ID, n), Rate: 1}
		if !back {
			layer.Jump = p.Params.Duration("by")
		}
		layers := i.hostClocks[node]
		layers.Lock()
		defer layers.Unlock()
		_, err := layers.set(ctx, p.ID, layer) // replacing the layer before takes back its jump
		return err
	})
}

func (hostClock) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) {
		layers := i.hostClocks[node]
		layers.Lock()
		defer layers.Unlock()
		reply, err := layers.remove(ctx, p.ID)
		if err != nil {
			return "", err
		}
		line := describeHostClock(node, reply)
		if len(layers.steps) > 0 {
			return line + ", by other steps", nil
		}
		if !isHostClockHealed(reply) {
			return "", fmt.Errorf("%s, so it is not healed", line)
		}
		return line, nil
	})
}
