package checkers

import (
	"context"

	"github.com/capsize-raft/capsize/internal/checkers/check"
	"github.com/capsize-raft/capsize/internal/checkers/operations"
	"github.com/capsize-raft/capsize/internal/checkers/transactions"
)

// Errors groups the errors that clients received, and detects unexpected ones: those that are not documented, do not
// report a lost connection or a time-out, and do not follow from an injected fault. The outcome of an operation with
// such an error is a guess, so the run is unknown. So it is if an answer was too long to be recorded.
type Errors operations.Errors

func (c *Errors) Name() string { return (*operations.Errors)(c).Name() }

func (c *Errors) Check(ctx context.Context, run *Run) Result {
	return Result((*operations.Errors)(c).Check(ctx, run))
}

// Revisions checks that each revision of a key has one value, and that each value that was written once has one
// revision. The linearizability checker checks that revisions do not decrease.
type Revisions operations.Revisions

func (c *Revisions) Name() string { return (*operations.Revisions)(c).Name() }

func (c *Revisions) Check(ctx context.Context, run *Run) Result {
	return Result((*operations.Revisions)(c).Check(ctx, run))
}

func (c *Revisions) CheckFile(ctx context.Context, run *Run, path string) (Result, error) {
	result, err := (*operations.Revisions)(c).CheckFile(ctx, run, path)
	return Result(result), err
}

// Sessions checks the four session guarantees of each process by the revisions in the answers: see package sessions.
// Linearizability implies them, but this check uses another algorithm. It ignores reads that may be stale.
type Sessions operations.Sessions

func (c *Sessions) Name() string { return (*operations.Sessions)(c).Name() }

func (c *Sessions) Check(ctx context.Context, run *Run) Result {
	return Result((*operations.Sessions)(c).Check(ctx, run))
}

func (c *Sessions) CheckFile(ctx context.Context, run *Run, path string) (Result, error) {
	result, err := (*operations.Sessions)(c).CheckFile(ctx, run, path)
	return Result(result), err
}

// Transactions checks the isolation of transactions by the cycles of their dependencies, and by a search for their
// order: see package transactions. A transaction is an operation "txn" with micro-operations on lists ("append" and
// "r") or on registers ("w" and "r").
type Transactions struct {
	// Model is the required model, where 0 means strict serializability.
	Model transactions.Model
	// Keys is the order of the writes to each register.
	Keys   transactions.KeyOrder
	Limits Limits
}

func (c *Transactions) internal() *operations.Transactions {
	return &operations.Transactions{Model: c.Model, Keys: c.Keys, Limits: check.Limits(c.Limits)}
}

func (*Transactions) Name() string { return new(operations.Transactions).Name() }

func (c *Transactions) Check(ctx context.Context, run *Run) Result {
	return Result(c.internal().Check(ctx, run))
}

func (c *Transactions) CheckFile(ctx context.Context, run *Run, path string) (Result, error) {
	result, err := c.internal().CheckFile(ctx, run, path)
	return Result(result), err
}

// Txn is the name of operations that are transactions.
const Txn = operations.Txn
