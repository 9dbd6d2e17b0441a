// Package echo has Maelstrom's workload echo: a node returns what a client sent.
package echo

import (
	"context"
	"errors"
	"fmt"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads"
)

// Echo is the only operation.
const Echo = "echo"

// Workload is the workload "echo".
type Workload struct{}

var _ workloads.Workload = Workload{}

// Name is "echo".
func (Workload) Name() string { return Echo }

// Client is the interface of the clients.
type Client interface {
	// Echo sends a number and returns the one in the answer.
	Echo(ctx context.Context, number int64) (histories.Reply, error)
}

// Fits checks that a client implements [Client].
func (Workload) Fits(client any) error {
	if _, ok := client.(Client); !ok {
		return errors.New("the echo workload needs a node that returns messages, " +
			"which the system's client does not support")
	}
	return nil
}

// Perform performs one operation once.
func (Workload) Perform(ctx context.Context, client any, op workloads.Op) (histories.Reply, error) {
	c, fits := client.(Client)
	number, ok := op.Value.Int()
	if !fits || !ok || op.F != Echo {
		return histories.Reply{}, histories.InHarness(fmt.Errorf("%s by a %T: not an operation of the echo workload", op.F,
			client))
	}
	return c.Echo(ctx, number)
}

// NewGenerator returns the generator of a run.
func (Workload) NewGenerator(uint64, int) workloads.Generator { return new(generator) }

type generator struct{ last int64 }

func (g *generator) next() workloads.Op {
	g.last++
	return workloads.Op{F: Echo, Value: histories.Int(g.last)}
}

// Next sends the next number.
func (g *generator) Next(workloads.Moment) workloads.Step { return workloads.Perform(g.next()) }

// Completed ignores results.
func (*generator) Completed(histories.Operation) {}

// Final sends one more number after all faults are healed.
func (g *generator) Final() []workloads.Op {
	op := g.next()
	op.Final = true
	return []workloads.Op{op}
}

// Checkers returns the checker of the answers.
func (Workload) Checkers(checkers.Limits) []checkers.Checker { return []checkers.Checker{same{}} }

// same checks that each answer has the number of its request.
type same struct{}

// Name is "echo".
func (same) Name() string { return "echo" }

// Check reads the history once.
func (same) Check(_ context.Context, run *checkers.Run) checkers.Result {
	found := checkers.NewFindings(run, "answers")
	for _, op := range histories.Operations(run.History) {
		if op.F != Echo || op.Type != histories.OK {
			continue
		}
		found.Count("answers", 1)
		if !op.Output.Equal(op.Input) {
			found.Add("wrong answer", []histories.Operation{op}, "%s returned %s to a request with %s",
				checkers.NodeOf(op), op.Output, op.Input)
		}
	}
	return found.Result()
}
