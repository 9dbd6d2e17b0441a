package maelstrom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
)

// The workloads on a set or a counter of which each node has a copy.
const (
	broadcast = "broadcast"
	gSet      = "g-set"
	gCounter  = "g-counter"
	pnCounter = "pn-counter"
)

// probeElements is above all elements of a run, and fits in 32 bits, which some programs use.
const probeElements = 1_000_000_000

// AddToCopy sends an element to the node, with the request of the workload.
func (c *client) AddToCopy(ctx context.Context, element int64) (histories.Reply, error) {
	kind, field := "add", "element"
	if c.system.options.Workload == broadcast {
		kind, field = "broadcast", "message"
	}
	_, err := c.ask(ctx, kind, map[string]any{field: element})
	return histories.Reply{}, err
}

// ReadCopy returns the elements that the node has.
func (c *client) ReadCopy(ctx context.Context) (histories.Reply, error) {
	a, err := c.ask(ctx, "read", nil)
	if err != nil {
		return histories.Reply{}, err
	}
	elements := a.Messages
	if c.system.options.Workload == gSet {
		if err := json.Unmarshal(a.Value, &elements); err != nil {
			return histories.Reply{}, fmt.Errorf("the value %.100q is not a list of integers: %w", a.Value, err)
		}
	}
	return histories.Reply{Value: histories.Ints(elements...)}, nil
}

// AddToTotal adds a number to the counter of which the node has a copy.
func (c *client) AddToTotal(ctx context.Context, delta int64) (histories.Reply, error) {
	_, err := c.ask(ctx, "add", map[string]any{"delta": delta})
	return histories.Reply{}, err
}

// ReadTotal returns the value of the counter on the node.
func (c *client) ReadTotal(ctx context.Context) (histories.Reply, error) {
	a, err := c.ask(ctx, "read", nil)
	if err != nil {
		return histories.Reply{}, err
	}
	total, err := integer(a.Value)
	if err == nil && total.IsNil() {
		err = errors.New("the answer has no value")
	}
	return histories.Reply{Value: total}, err
}

// tryTotal sends the requests of a counter, without a change.
func (c *client) tryTotal(ctx context.Context) error {
	if _, err := c.AddToTotal(ctx, 0); err != nil {
		return err
	}
	_, err := c.ReadTotal(ctx)
	return err
}

// tryCopy sends the requests of a workload. That of broadcast begins with the topology, which a node needs after each
// start.
func (c *client) tryCopy(ctx context.Context, element int64) error {
	if c.system.options.Workload == broadcast {
		neighbours := neighboursIn(c.system.options.Topology, c.nodes)
		if _, err := c.ask(ctx, "topology", map[string]any{"topology": neighbours}); err != nil {
			return err
		}
	}
	if _, err := c.AddToCopy(ctx, element); err != nil {
		return err
	}
	_, err := c.ReadCopy(ctx)
	return err
}

// Echo sends a text with a number, as Maelstrom's workload echo does, and returns the number in the answer, or the text
// of the answer if no client sent it.
func (c *client) Echo(ctx context.Context, number int64) (histories.Reply, error) {
	text := func(n int64) string { return fmt.Sprintf("Please echo %d", n) }
	a, err := c.ask(ctx, "echo", map[string]any{"echo": text(number)})
	if err != nil {
		return histories.Reply{}, err
	}
	var echoed string
	var returned int64
	if json.Unmarshal(a.Echo, &echoed) != nil {
		err := fmt.Errorf("echo: the answer has %.100q instead of a text", a.Echo)
		return histories.Reply{}, answers.Unreadable{Err: err}
	}
	if _, err := fmt.Sscanf(echoed, "Please echo %d", &returned); err != nil || text(returned) != echoed {
		returned = histories.Word(echoed)
	}
	return histories.Reply{Value: histories.Int(returned)}, nil
}
