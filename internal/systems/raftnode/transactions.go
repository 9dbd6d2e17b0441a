package raftnode

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/raftnode/kv"
)

// Acquire takes a lock that is free.
func (c *Requester) Acquire(ctx context.Context, lock string) (histories.Reply, error) {
	return c.take(ctx, kv.Acquire, lock)
}

// Steal takes a lock even if another client holds it.
func (c *Requester) Steal(ctx context.Context, lock string) (histories.Reply, error) {
	return c.take(ctx, kv.Steal, lock)
}

func (c *Requester) take(ctx context.Context, op kv.Op, lock string) (histories.Reply, error) {
	result, err := c.do(ctx, kv.Command{Op: op, Key: lock, Owner: c.ID})
	if err != nil {
		return histories.Reply{}, err
	}
	if c.tokens == nil {
		c.tokens = make(map[string]uint64)
	}
	c.tokens[lock] = result.Lock.Token
	return histories.Reply{Revision: int64(result.Lock.Token)}, nil
}

// Release releases a lock that this client acquired.
func (c *Requester) Release(ctx context.Context, lock string) (histories.Reply, error) {
	_, err := c.change(ctx, kv.Command{Op: kv.Release, Key: lock, Owner: c.ID, Token: c.tokens[lock]})
	return histories.Reply{}, err
}

// PutUnder writes a key if the client's token of the lock is still the newest.
func (c *Requester) PutUnder(ctx context.Context, lock, key string, value int64) (histories.Reply, error) {
	token := c.tokens[lock]
	if token == 0 {
		return histories.Reply{}, histories.Definite(fmt.Errorf("put %s under %s: this client does not hold the lock",
			key, lock))
	}
	return c.change(ctx, kv.Command{Op: kv.Put, Key: key, Value: number(value), Fence: kv.Fence{Lock: lock, Token: token}})
}

// TransactLists executes reads and appends of lists.
func (c *Requester) TransactLists(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	return c.transact(ctx, nil, micros, integers)
}

// TransactRegisters executes reads and writes of integers.
func (c *Requester) TransactRegisters(ctx context.Context, micros []histories.Micro) (histories.Reply, error) {
	return c.transact(ctx, nil, micros, integer)
}

// GetAll reads several keys atomically.
func (c *Requester) GetAll(ctx context.Context, keys []string) (histories.Reply, error) {
	micros := lists.Map(keys, func(key string) histories.Micro { return histories.Micro{F: "r", Key: key} })
	return c.TransactRegisters(ctx, micros)
}

// SwapAll writes keys if other keys have the expected values.
func (c *Requester) SwapAll(ctx context.Context, expected, written []histories.Micro) (histories.Reply, error) {
	var compares []kv.Compare
	for _, m := range expected {
		compare := kv.Compare{Key: m.Key, Expectation: kv.Absent()}
		if value, present := m.Value.Int(); present {
			compare.Expectation = kv.ValueIs(number(value))
		}
		compares = append(compares, compare)
	}
	return c.transact(ctx, compares, written, integer)
}

// transact executes micro-operations atomically if the compares are true, and fills in the values read.
func (c *Requester) transact(ctx context.Context, compares []kv.Compare, micros []histories.Micro,
	read func(kv.Found) (histories.Value, error)) (histories.Reply, error) {
	var actions []kv.Action
	for _, m := range micros {
		action := kv.Action{Op: kv.Get, Key: m.Key}
		if value, _ := m.Value.Int(); m.F == "w" {
			action.Op, action.Value = kv.Put, number(value)
		} else if m.F == "append" {
			action.Op, action.Value = kv.Append, number(value)+" "
		}
		actions = append(actions, action)
	}
	result, err := c.do(ctx, kv.Command{Op: kv.Txn, Compares: compares, Then: actions})
	switch {
	case err != nil:
		return histories.Reply{}, err
	case !result.Succeeded:
		return histories.Reply{}, &histories.Refusal{}
	case len(result.Answers) != len(micros):
		return histories.Reply{}, fmt.Errorf("transaction of %d operations: %d answers", len(micros), len(result.Answers))
	}
	done := make([]histories.Micro, len(micros))
	for i, m := range micros {
		done[i] = m
		if m.F == "r" {
			if done[i].Value, err = read(result.Answers[i]); err != nil {
				return histories.Reply{}, fmt.Errorf("read %s in a transaction: %w", m.Key, err)
			}
		}
	}
	return histories.Reply{Value: histories.Micros(done...), Revision: int64(result.Revision)}, nil
}
