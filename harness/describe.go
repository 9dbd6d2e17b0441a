package harness

import (
	"context"
	"errors"
	"io"

	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Description is what is known of a system on its cluster before a node has started.
type Description struct {
	Traits
	Name   string          // of the system, with its release if the plan has one
	Survey schedule.Survey // the faults that the cluster and the system support
	// Durable reports whether the system claims that a node keeps its data when its process ends.
	Durable   bool
	Checksums bool // it promises to detect changed bits
}

// Describe builds the system of a plan, creates its cluster, asks the agents which faults they support, and removes
// the cluster again.
func Describe(ctx context.Context, plan Plan) (_ Description, err error) {
	if err := plan.resolveSecrets(); err != nil {
		return Description{}, err
	}
	if plan.isVirtual() {
		return plan.describeVirtual(ctx)
	}
	r, err := newTemporaryRun(plan, io.Discard)
	if err != nil {
		return Description{}, err
	}
	d, survey, err := r.install(ctx, needs{disks: true, names: true, probes: !plan.Faultless()})
	defer func() { err = errors.Join(err, r.discard(ctx, d)) }()
	if err == nil && plan.UpgradeTo != "" {
		_, err = plan.makeRelease(ctx, plan.UpgradeTo)
	}
	if err != nil {
		return Description{}, err
	}
	return Description{
		Traits: Traits{OneAddress: d.can.OneAddress, ReportsLeader: d.can.ReportsLeader()},
		Name:   plan.systemName(), Survey: survey, Checksums: d.can.Checksums,
		// Every node of Maelstrom has a working directory, but Maelstrom never ends a node, so its programs claim nothing.
		Durable: plan.System != "maelstrom" && d.system.Process(d.cluster, d.cluster.Nodes()[0]).Data != "",
	}, nil
}
