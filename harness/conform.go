package harness

import (
	"context"
	"errors"
	"io"

	"github.com/capsize-raft/capsize/harness/conform"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/agent"
)

// Conform starts the system of a plan without faults and tests its adapter. It calls report with each finding. An error
// means that the system could not be tested.
func Conform(
	ctx context.Context, plan Plan, out io.Writer, report func(conform.Finding),
) (findings []conform.Finding, err error) {
	plan.Nemesis, plan.Schedule = []string{"none"}, ""
	r, err := newTemporaryRun(plan, out)
	if err != nil {
		return nil, err
	}
	d, err := r.deploy(ctx, nemesis.Schedule{Seed: r.plan.Seed})
	defer func() { err = errors.Join(err, r.discard(ctx, d)) }()
	if err != nil {
		return nil, err
	}
	observer := newObserver(d)
	defer observer.close()
	described, err := r.plan.describedWorkloads()
	if err != nil {
		return nil, err
	}
	groups, err := r.plan.groups()
	if err != nil {
		return nil, err
	}
	var storage func(context.Context, string) (histories.Storage, error)
	if process := d.process(d.cluster.Nodes()[0]); process.Data != "" && plan.System != "maelstrom" {
		storage = func(ctx context.Context, node string) (histories.Storage, error) {
			return nemesis.Storage(ctx, d.controller, node, process.Name)
		}
	}
	hide := r.progress.mask.Text
	findings, err = conform.Check(ctx, conform.Target{
		System: d.system, Cluster: d.cluster, Serves: d.serves, Status: observer.status, Linked: d.controller.Linked,
		Limit:     r.plan.ReadyLimit,
		Workloads: described, Groups: groups, Storage: storage,
		Log: func(ctx context.Context, node string, each func(string)) { d.logReader(node)(ctx, each) },
		Block: func(ctx context.Context, pairs []agent.Pair) error {
			_, err := d.controller.Block(ctx, pairs)
			return err
		},
		Signal: func(ctx context.Context, node, signal string) error {
			_, err := d.controller.Signal(ctx, node, d.process(node).Name, signal)
			return err
		},
		Start: func(ctx context.Context, node string) error { return d.controller.Start(ctx, node, d.process(node)) },
	}, func(f conform.Finding) { report(secrets.Rewrite(f, hide)) })
	return secrets.Rewrite(findings, hide), err
}
