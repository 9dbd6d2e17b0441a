// Package example is a complete workload in one file, as a template: clients request identifiers, and no
// two may get the same one. docs/go.md explains how to register such a workload.
package example

import (
	"context"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Generate is the only operation: it returns an identifier.
const Generate = "generate"

// Workload is the workload "unique-ids".
type Workload struct{}

var _ workloads.Workload = Workload{}

// Name is "unique-ids".
func (Workload) Name() string { return "unique-ids" }

// Identifiers is the interface of the clients. A workload declares the methods that it needs, and a
// system's clients may have any others.
type Identifiers interface {
	// NextID returns an integer that no client got before.
	NextID(ctx context.Context) (histories.Reply, error)
}

// Fits checks that a client implements [Identifiers].
func (Workload) Fits(client any) error {
	if _, ok := client.(Identifiers); !ok {
		return errors.New("the unique-ids workload needs identifiers, which the system's client does not support")
	}
	return nil
}

// Perform performs one operation once. The error determines the outcome: see [histories.Outcome].
func (w Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	identifiers, ok := client.(Identifiers)
	if !ok || op.F != Generate {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s by a %T: not an operation of the unique-ids workload",
			op.F, client))
	}
	return identifiers.NextID(ctx)
}

// NewGenerator returns the generator of a run.
func (Workload) NewGenerator(uint64, int) workloads.Generator { return generator{} }

type generator struct{}

// Next lets every thread request identifiers without pause.
func (generator) Next(workloads.Moment) workloads.Step {
	return workloads.Perform(workloads.Op{F: Generate})
}

// Completed ignores results.
func (generator) Completed(histories.Operation) {}

// Final requests one more identifier after all faults are healed.
func (generator) Final() []workloads.Op { return []workloads.Op{{F: Generate, Final: true}} }

// Checkers returns the checker for duplicates.
func (Workload) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{unique{}} }

// unique checks that no two operations returned the same identifier.
type unique struct{}

// Name is "unique-ids".
func (unique) Name() string { return "unique-ids" }

// Check reads the history once. Findings creates the verdict, the explanation and the pictures from the
// result. Without any identifier the verdict is unknown, since there is nothing to check.
func (unique) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, "identifiers")
	first := make(map[int64]histories.Operation)
	for _, op := range histories.Operations(run.History) {
		id, ok := op.Output.Int()
		if op.F != Generate || op.Type != histories.OK || !ok {
			continue
		}
		found.Count("identifiers", 1)
		if before, again := first[id]; again {
			found.Add("duplicate identifier", []histories.Operation{before, op},
				"%s returned %d to process %d, and %s returned it to process %d, too", checkers.NodeOf(before), id,
				before.Process, checkers.NodeOf(op), op.Process)
		}
		first[id] = op
	}
	return found.Result()
}
