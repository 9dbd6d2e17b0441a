package maelstrom

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
)

// TransactLists executes a transaction of txn-list-append.
func (c *client) TransactLists(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	return c.transact(ctx, micros, func(data []byte) (histories.Value, error) {
		var list []int64
		err := json.Unmarshal(data, &list) // null means an empty list
		return histories.Ints(list...), err
	})
}

// TransactRegisters executes a transaction of txn-rw-register. No client writes 0: it is what some programs return for
// a key that was never written, which Maelstrom accepts as the initial value.
func (c *client) TransactRegisters(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	return c.transact(ctx, micros, func(data []byte) (histories.Value, error) {
		value, err := integer(data)
		if value.Equal(histories.Int(0)) {
			value = histories.Nil
		}
		return value, err
	})
}

// transact sends micro-operations, which Maelstrom also writes as [function, key, value], and fills in the
// values read.
func (c *client) transact(
	ctx context.Context, micros []histories.Micro, read func(data []byte) (histories.Value, error),
) (histories.Reply, error) {
	txn := make([][3]any, len(micros))
	for i, m := range micros {
		key, err := keyNumber(m.Key)
		if err != nil {
			return histories.Reply{}, err
		}
		txn[i] = [3]any{m.F, key, nil}
		if value, writes := m.Value.Int(); writes {
			txn[i][2] = value
		}
	}
	a, err := c.ask(ctx, "txn", map[string]any{"txn": txn})
	if err != nil {
		return histories.Reply{}, err
	}
	if len(a.Txn) != len(micros) {
		return histories.Reply{}, fmt.Errorf("txn of %d operations: the answer has %d", len(micros), len(a.Txn))
	}
	done := make([]histories.Micro, len(micros))
	for i, m := range micros {
		var function string
		if step := a.Txn[i]; len(step) != 3 || json.Unmarshal(step[0], &function) != nil || function != m.F {
			return histories.Reply{}, fmt.Errorf("txn: operation %d is %q of %s, the answer has %.100q", i+1, m.F, m.Key, step)
		}
		done[i] = m
		if m.F != "r" {
			continue
		}
		if done[i].Value, err = read(a.Txn[i][2]); err != nil {
			return histories.Reply{}, fmt.Errorf("txn: read %s: %.100q: %w", m.Key, a.Txn[i][2], err)
		}
	}
	return histories.Reply{Value: histories.Micros(done...)}, nil
}
