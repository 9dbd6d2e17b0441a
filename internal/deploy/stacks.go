package deploy

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

// dumpStacks asks the nodes that did not recover to write their stacks to their logs, where the report finds them. A Go
// program exits with the dump and may leave its trace incomplete, so only a run that is already invalid asks for one.
func (d *Deployment) dumpStacks(ctx context.Context) {
	if !d.readsTimedOut.Load() { // reading a long history takes seconds
		return
	}
	history, err := histories.ReadFile(d.record.Dir.History())
	if err != nil { // the judge reports it
		return
	}
	run := verdict.WithFaults(&checkers.Run{Nodes: d.Cluster.Nodes(), History: history.Events})
	results := judging.JudgeAll(ctx, run, []checkers.Checker{&service.Liveness{Bound: d.plan.RecoveryLimit}})
	if judging.Overall(results) != checkers.Invalid {
		return
	}
	_ = d.everyNode(ctx, func(ctx context.Context, node string) error {
		if slices.Contains(checkers.Find[*checkers.LivenessEvidence](results...).Silent, node) {
			_, _ = d.Controller.Signal(ctx, node, d.Process(node).Name, "quit") // a process that has exited has no stacks
		}
		return nil
	})
}
