package raft

import (
	"context"
	"errors"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
	"github.com/capsize-raft/capsize/simulation/lab"
)

// server is the store as Capsize's clients see it.
type server struct{ *Store }

func open(n *simulation.Node) (simulation.Server, error) {
	ends, me := lab.Peers(n)
	var peers []ClientEnd
	for _, end := range ends {
		peers = append(peers, end)
	}
	store := StartStore(peers, me, lab.NewPersister(n))
	lab.Serve(n, store.Raft)
	return server{store}, nil
}

func (server) Close() error { return nil }

func (s server) Status() histories.Status {
	term, leads := s.Raft.GetState()
	role := map[bool]string{true: "leader", false: "follower"}[leads]
	return histories.Status{Term: uint64(term), Role: role, Last: uint64(s.Raft.LastIndex())}
}

func (s server) Get(ctx context.Context, key string) (histories.Reply, error) {
	return s.perform(ctx, Op{Kind: "get", Key: key})
}

func (s server) Put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	return s.perform(ctx, Op{Kind: "put", Key: key, Value: value})
}

func (s server) CompareAndSwap(ctx context.Context, key string, expected, value int64) (histories.Reply, error) {
	return s.perform(ctx, Op{Kind: "cas", Key: key, Value: value, Expected: expected})
}

func (s server) perform(ctx context.Context, op Op) (reply histories.Reply, err error) {
	found, err := s.Submit(ctx, op)
	switch {
	case errors.Is(err, ErrWrongLeader):
		err = &histories.NotLeader{}
	case err == nil && op.Kind == "cas" && found != Result{op.Expected, true}:
		err = &histories.Refusal{}
	case op.Kind == "get" && found.Exists:
		reply.Value = histories.Int(found.Value)
	}
	return reply, err
}
