package checkers

import "github.com/capsize-raft/capsize/checkers/internal/operations"

// Errors groups the errors that clients received, and detects unexpected ones: those that are not documented, do not
// report a lost connection or a time-out, and do not follow from an injected fault. The outcome of an operation with
// such an error is a guess, so the run is unknown. So it is if an answer was too long to be recorded.
type Errors = operations.Errors

// Revisions checks that each revision of a key has one value, and that each value that was written once has one
// revision. The linearizability checker checks that revisions do not decrease.
type Revisions = operations.Revisions

// Sessions checks the four session guarantees of each process by the revisions in the answers: see package sessions.
// Linearizability implies them, but this check uses another algorithm. It ignores reads that may be stale.
type Sessions = operations.Sessions

// Transactions checks the isolation of transactions by the cycles of their dependencies, and by a search for their
// order: see package transactions. A transaction is an operation "txn" with micro-operations on lists ("append" and
// "r") or on registers ("w" and "r").
type Transactions = operations.Transactions

// Txn is the name of operations that are transactions.
const Txn = operations.Txn
