package raft

import (
	"context"
	"encoding/gob"
	"errors"
	"math/rand/v2"
	"sync"
)

// Op is a command of the store. Reads go through the log too.
type Op struct {
	ID              uint64
	Kind            string // "get", "put" or "cas"
	Key             string
	Value, Expected int64
}

// Result is the value of the key before an operation.
type Result struct {
	Value  int64
	Exists bool
}

// ErrWrongLeader means that the operation had no effect.
var ErrWrongLeader = errors.New("wrong leader")

// Store is a replicated map.
type Store struct {
	Raft *Raft

	waiting sync.Map // of channels for a Result, by the ID of the operation
}

// StartStore starts a store with its Raft.
func StartStore(peers []ClientEnd, me int, persister Persister) *Store {
	gob.Register(Op{})
	applyCh := make(chan ApplyMsg)
	s := &Store{Raft: Make(peers, me, persister, applyCh)}
	go s.apply(applyCh)
	return s
}

// Submit performs an operation. If the context ends first, it may still take effect.
func (s *Store) Submit(ctx context.Context, op Op) (Result, error) {
	op.ID = rand.Uint64()
	done := make(chan Result, 1)
	s.waiting.Store(op.ID, done)
	defer s.waiting.Delete(op.ID)
	if !s.Raft.Start(op) {
		return Result{}, ErrWrongLeader
	}
	select {
	case result := <-done:
		return result, nil
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
}

func (s *Store) apply(applyCh <-chan ApplyMsg) {
	values := make(map[string]int64)
	for message := range applyCh {
		op := message.Command.(Op)
		value, exists := values[op.Key]
		if op.Kind == "put" || op.Kind == "cas" && exists && value == op.Expected {
			values[op.Key] = op.Value
		}
		if done, waits := s.waiting.LoadAndDelete(op.ID); waits {
			done.(chan Result) <- Result{value, exists}
		}
	}
}
