package nemesis

import (
	"context"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

// Storage asks the agent of a node where a process has written.
func Storage(ctx context.Context, controller *control.Controller, node, process string) (histories.Storage, error) {
	reply, err := control.Call(ctx, controller, node, agent.Storage{Process: process})
	if err != nil {
		return histories.Storage{}, fmt.Errorf("ask where %s has written: %w", node, err)
	}
	return histories.Storage{
		Node: node, Data: reply.Data, Used: reply.Used, Elsewhere: reply.Elsewhere, ReadBack: reply.ReadBack,
	}, nil
}

// storageOf returns where the nodes of a step have written, if its fault acts on their data directories.
func (i *Injector) storageOf(ctx context.Context, p Planned) ([]histories.Storage, error) {
	needs := p.About().Abilities()
	if !slices.Contains(needs, agent.Disks) && !slices.Contains(needs, faultspec.DataFiles) {
		return nil, nil
	}
	nodes := lists.Filter(p.Nodes, func(node string) bool { return i.specs[node].Data != "" })
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit) // healing may have used up its time
	defer cancel()
	all := make([]histories.Storage, len(nodes))
	err := wait.ForEach(nodes, func(node string) (err error) {
		all[slices.Index(nodes, node)], err = Storage(ctx, i.controller, node, i.specs[node].Name)
		return err
	})
	return all, err
}
