package harness

import (
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
	"github.com/capsize-raft/capsize/workloads/bank"
	"github.com/capsize-raft/capsize/workloads/collections"
	"github.com/capsize-raft/capsize/workloads/echo"
	"github.com/capsize-raft/capsize/workloads/eventual"
	"github.com/capsize-raft/capsize/workloads/example"
	"github.com/capsize-raft/capsize/workloads/kafka"
	"github.com/capsize-raft/capsize/workloads/locks"
	"github.com/capsize-raft/capsize/workloads/queue"
	"github.com/capsize-raft/capsize/workloads/ranges"
	"github.com/capsize-raft/capsize/workloads/register"
	"github.com/capsize-raft/capsize/workloads/rolling"
	"github.com/capsize-raft/capsize/workloads/transact"
)

// workloadsByName has the values of Plan.Workload. To add a workload, add a line or call
// [RegisterWorkload].
var workloadsByName = newRegistry("workload", map[string]func(p *Plan) (workloads.Workload, error){
	register.Usual:      registers(register.Usual),
	register.Contention: registers(register.Contention),
	register.StaleReads: registers(register.StaleReads),
	register.LocalReads: registers(register.LocalReads),
	register.Members:    registers(register.Members),

	"list-append":           func(p *Plan) (workloads.Workload, error) { return collections.NewLists(p.collections()) },
	"set":                   func(p *Plan) (workloads.Workload, error) { return collections.NewSets(p.collections()) },
	"counter":               func(p *Plan) (workloads.Workload, error) { return collections.NewCounters(p.collections()) },
	"queue":                 func(p *Plan) (workloads.Workload, error) { return queue.New(p.limits()) },
	"lock":                  func(*Plan) (workloads.Workload, error) { return locks.New(locks.Options{}) },
	"bank":                  func(p *Plan) (workloads.Workload, error) { return bank.New(p.limits()) },
	"ranges":                func(p *Plan) (workloads.Workload, error) { return ranges.New(p.limits()) },
	"watch":                 newWatch,
	"list-transactions":     func(p *Plan) (workloads.Workload, error) { return transact.NewLists(p.limits()) },
	"register-transactions": func(p *Plan) (workloads.Workload, error) { return transact.NewRegisters(p.limits()) },
	"echo":                  func(*Plan) (workloads.Workload, error) { return echo.Workload{}, nil },
	eventual.Broadcast:      func(*Plan) (workloads.Workload, error) { return eventual.New(eventual.Broadcast), nil },
	eventual.GSet:           func(*Plan) (workloads.Workload, error) { return eventual.New(eventual.GSet), nil },
	eventual.GCounter: func(*Plan) (workloads.Workload, error) {
		return eventual.NewCounters(eventual.GCounter), nil
	},
	eventual.PNCounter: func(*Plan) (workloads.Workload, error) { return eventual.NewCounters(eventual.PNCounter), nil },
	"kafka":            func(p *Plan) (workloads.Workload, error) { return kafka.New(p.limits()) },
	"unique-ids":       func(*Plan) (workloads.Workload, error) { return example.Workload{}, nil },
})

// makeWorkload returns the workload of the plan, with the consistency that the system promises.
func (p *Plan) makeWorkload() (workloads.Workload, error) {
	make, known := workloadsByName.find(p.Workload)
	if !known {
		return nil, fmt.Errorf("this version of Capsize does not have the workload %q", p.Workload)
	}
	workload, err := make(p)
	if err != nil {
		return nil, &UsageError{"workload", p.Workload, err.Error()}
	}
	if err := promise(workload, p.Workload, p.Consistency); err != nil {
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

func registers(name string) func(p *Plan) (workloads.Workload, error) {
	return func(p *Plan) (workloads.Workload, error) {
		options := register.OptionsOf(name, p.Keys, p.OpsPerKey, p.nodeNames())
		options.Swapless, options.Zipfian, options.ValueSize = p.lacksCAS(), p.limits().Zipfian, int64(p.ValueSize)
		return register.New(options)
	}
}

// newWatch uses each key space for many operations, so that a watch lasts longer than a fault.
func newWatch(p *Plan) (workloads.Workload, error) {
	ops := max(p.OpsPerKey, minWatchOps)
	return ranges.NewWatch(rolling.Limits{Ops: ops, Unknown: ops / 10}, p.nodeNames())
}

const minWatchOps = 1000

func (p *Plan) limits() rolling.Limits {
	return rolling.Limits{Keys: p.Keys, Ops: p.OpsPerKey, Zipfian: p.KeyDistribution == zipfian}
}

func (p *Plan) collections() collections.Options {
	return collections.Options{Keys: p.Keys, OpsPerKey: p.OpsPerKey, Zipfian: p.limits().Zipfian}
}

// The clients of systems implement what the register workload needs.
var _ register.Store = systems.KV(nil)

// unsupported explains why the system's clients cannot perform the workload. For a system file it
// names the workloads that they can perform.
func (p *Plan) unsupported(client systems.KV, err error) string {
	if p.SystemFile == "" {
		return fmt.Sprintf("the system %s does not support it: %v", p.System, err)
	}
	var supported []string
	for _, w := range p.fitting(func(w workloads.Workload) bool { return workloads.Fits(w, client) == nil }) {
		supported = append(supported, w.Name())
	}
	return fmt.Sprintf("%s does not describe its operations (docs/system-file.md); it supports the workloads %s",
		p.SystemFile, strings.Join(supported, ", "))
}

// describedWorkloads returns the workloads whose operations the system file describes.
func (p *Plan) describedWorkloads() ([]workloads.Workload, error) {
	client, err := systemsByName.get(p.System).Client(p)
	if err != nil {
		return nil, err
	}
	return p.fitting(func(w workloads.Workload) bool { return workloads.FitsByName(w, client) }), nil
}

func (p *Plan) fitting(fits func(workloads.Workload) bool) (found []workloads.Workload) {
	for _, name := range Workloads() {
		if w, err := workloadsByName.get(name)(p); err == nil && fits(w) {
			found = append(found, w)
		}
	}
	return found
}

// Workloads returns the values of Plan.Workload.
func Workloads() []string { return workloadsByName.names() }
