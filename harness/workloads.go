package harness

import (
	"cmp"
	"fmt"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/workloads/load"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/queue"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/register"
)

// workloadsByName has the values of Plan.Workload: those of package load, and those of [RegisterWorkload].
var workloadsByName = newRegistry("workload", builtInWorkloads())

func builtInWorkloads() map[string]func(*resolvedPlan) (workloads.Workload, error) {
	byName := make(map[string]func(*resolvedPlan) (workloads.Workload, error))
	for name, create := range load.Workloads {
		byName[name] = func(p *resolvedPlan) (workloads.Workload, error) { return create(p.loadOptions()) }
	}
	return byName
}

func (p *resolvedPlan) loadOptions() load.Options {
	queues := p.system.file.Queues()
	return load.Options{
		LoadOptions: p.LoadOptions, Nodes: p.NodeNames(), Swapless: p.isSwapless(), Placement: p.placement(),
		Watch: p.watchOptions(), Queue: queue.Options{Drained: queues.Drained, Keys: queues.Keys},
		Requests: p.system.file.OwnRequests(), Lock: p.system.file.Locks(),
		Model: p.system.file.ModelSource(), ModelRequests: p.system.file.ModelRequests(),
	}
}

// watchOptions adapts the workload watch to the system. The reference node gets no watches of the future, because they
// would change the events of its simulations.
func (p *resolvedPlan) watchOptions() ranges.WatchOptions {
	options := ranges.WatchOptions{Future: !p.system.isReference, Within: p.RecoveryLimit}
	if spec := p.system.file; spec.Watches() {
		options.SingleItems = true
		options.NoDeletes = !spec.Deletes()
	}
	return options
}

// makeWorkload returns the workload of the plan, with the consistency that the system promises.
func (p *resolvedPlan) makeWorkload() (workloads.Workload, error) {
	make, known := workloadsByName.find(p.Workload)
	if !known {
		return nil, fmt.Errorf("this version of Capsize does not have the workload %q", p.Workload)
	}
	if err := p.checkModel(); err != nil {
		return nil, invalid("system-file", p.SystemFile, err.Error())
	}
	workload, err := make(p)
	if err = cmp.Or(err, p.placement().Check()); err != nil {
		return nil, invalid("workload", p.Workload, err.Error())
	}
	model, err := p.modelFor(p.Workload)
	if err != nil {
		return nil, err
	}
	if err := promise(workload, p.Workload, model); err != nil {
		return nil, err
	}
	return workload, nil
}

// promise sets the model that a workload must have, by its name; empty: the strictest.
func promise(workload any, name, model string) error {
	if model == "" {
		return nil
	}
	promiser, ok := workload.(workloads.Promiser)
	if !ok {
		return InvalidValue("consistency", model, "none: the workload "+name+" has one consistency model")
	}
	promised, err := consistency.Parse(model)
	if err == nil {
		err = promiser.Promise(promised)
	}
	if err != nil {
		return &UsageError{Reason: err.Error()}
	}
	return nil
}

// The clients of systems implement what the register workload needs.
var _ register.Store = systems.KV(nil)

// unsupported explains why the system's clients cannot perform the workload. For a system file it
// names the workloads that they can perform.
func (p *resolvedPlan) unsupported(client systems.KV, err error) string {
	if p.SystemFile == "" {
		return fmt.Sprintf("the system %s does not support it: %v", p.System, err)
	}
	supported := p.fitting(func(w workloads.Workload) bool { return workloads.Fits(w, client) == nil })
	return fmt.Sprintf("%s does not describe its operations (docs/requests.md); it supports the workloads %s",
		p.SystemFile, lists.Join(supported, ", ", workloads.Workload.Name))
}

func (p *resolvedPlan) fitting(fits func(workloads.Workload) bool) (found []workloads.Workload) {
	for _, name := range Workloads() {
		other := *p
		other.Workload = name
		if w, err := workloadsByName.get(name)(&other); err == nil && fits(w) && other.placement().Check() == nil {
			found = append(found, w)
		}
	}
	return found
}

// Workloads returns the values of Plan.Workload.
func Workloads() []string { return workloadsByName.names() }

// isSwapless reports whether the system file rules out compare-and-swaps.
func (p *resolvedPlan) isSwapless() bool { return p.HasSystemFile() && !p.system.file.Swaps() }
