// Package load makes the built-in workloads, and paces their operations. It takes plain values instead of a plan, so
// that a simulator does not have to link the harness.
//
// To add a workload, copy package workloads/example, and list it in [Workloads], in internal/run/marks/kinds.go, among
// the mainWorkloads of internal/systems/command, and in cli/lists.go. It also needs an example in
// docs/client-programs.md, a test against a store with and without a bug, and an oracle in ci/oracle.
package load

import (
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/workloads/application"
	"github.com/capsize-raft/capsize/internal/workloads/model"
	"github.com/capsize-raft/capsize/internal/workloads/pairs"
	"github.com/capsize-raft/capsize/internal/workloads/plainlock"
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

// Options determine a workload. Besides the options of the plan, they say what the system supports.
type Options struct {
	plans.LoadOptions
	Nodes []string
	// Swapless is true if the system has no compare-and-swap.
	Swapless bool
	Watch    ranges.WatchOptions
	Queue    queue.Options
	// Requests are the requests of an application.
	Requests []declared.Request
	// Model is zero unless the system file has one. ModelRequests are the requests that it may judge.
	Model         declared.Source
	ModelRequests []declared.Request
	Lock          declared.Lock
	// Placement is nil if the system has one Raft group.
	Placement *Placement `json:"-"`
}

const listTransactions, registerTransactions = "list-transactions", "register-transactions"

// Workloads has the built-in workloads by name. To add a workload, add a line.
var Workloads = map[string]func(Options) (workloads.Workload, error){
	register.Usual:      registers(register.Usual),
	register.Contention: registers(register.Contention),
	register.StaleReads: registers(register.StaleReads),
	register.LocalReads: registers(register.LocalReads),
	register.Members:    registers(register.Members),

	"list-append": func(o Options) (workloads.Workload, error) { return collections.NewLists(o.collections()) },
	"set":         func(o Options) (workloads.Workload, error) { return collections.NewSets(o.collections()) },
	"counter": func(o Options) (workloads.Workload, error) {
		return collections.NewCounters(o.collections())
	},
	"queue":              func(o Options) (workloads.Workload, error) { return queue.NewWith(o.limits(), o.Queue) },
	"lock":               func(Options) (workloads.Workload, error) { return locks.New(locks.Options{}) },
	"bank":               func(o Options) (workloads.Workload, error) { return bank.New(o.limits()) },
	"ranges":             func(o Options) (workloads.Workload, error) { return ranges.New(o.limits()) },
	"watch":              newWatch,
	listTransactions:     func(o Options) (workloads.Workload, error) { return transact.NewLists(o.limits()) },
	registerTransactions: func(o Options) (workloads.Workload, error) { return transact.NewRegisters(o.limits()) },
	"echo":               func(Options) (workloads.Workload, error) { return echo.Workload{}, nil },
	eventual.Broadcast:   func(Options) (workloads.Workload, error) { return eventual.New(eventual.Broadcast), nil },
	eventual.GSet:        func(Options) (workloads.Workload, error) { return eventual.New(eventual.GSet), nil },
	eventual.GCounter: func(Options) (workloads.Workload, error) {
		return eventual.NewCounters(eventual.GCounter), nil
	},
	eventual.PNCounter: func(Options) (workloads.Workload, error) { return eventual.NewCounters(eventual.PNCounter), nil },
	"kafka":            func(o Options) (workloads.Workload, error) { return kafka.New(o.limits()) },
	"unique-ids":       func(Options) (workloads.Workload, error) { return example.Workload{}, nil },

	declared.Application: func(o Options) (workloads.Workload, error) { return application.New(o.Requests, o.Keys), nil },
	declared.Pairs: func(o Options) (workloads.Workload, error) {
		return &pairs.Workload{Requests: o.Requests}, nil
	},
	declared.Model:     func(o Options) (workloads.Workload, error) { return model.New(o.Model, o.ModelRequests) },
	declared.PlainLock: func(o Options) (workloads.Workload, error) { return plainlock.Workload{Lock: o.Lock}, nil },
}

func registers(name string) func(Options) (workloads.Workload, error) {
	return func(o Options) (workloads.Workload, error) {
		options := register.OptionsOf(name, o.Keys, o.OpsPerKey, o.Nodes)
		options.Swapless = o.Swapless
		options.Deletes = o.Deletes
		options.Zipfian = o.IsZipfian()
		options.ValueSize = int64(o.ValueSize)
		options.Chooser = o.Placement.chooser()
		return register.New(options)
	}
}

// newWatch uses each key space for many operations, so that a watch lasts longer than a fault.
func newWatch(o Options) (workloads.Workload, error) {
	ops := max(o.OpsPerKey, minWatchOps)
	return ranges.NewWatchWith(rolling.Limits{Ops: ops, Unknown: ops / 10}, o.Nodes, o.Watch)
}

const minWatchOps = 1000

func (o Options) limits() rolling.Limits {
	return rolling.Limits{Keys: o.Keys, Ops: o.OpsPerKey, Zipfian: o.IsZipfian(), Chooser: o.Placement.chooser()}
}

func (o Options) collections() collections.Options {
	return collections.Options{
		Keys: o.Keys, OpsPerKey: o.OpsPerKey, Zipfian: o.IsZipfian(), Chooser: o.Placement.chooser(),
	}
}
