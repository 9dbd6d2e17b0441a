package simulation

import (
	"context"
	"reflect"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads/register"
)

// This file has the workload of a plan that has none of the user.

// readWriter is what scripts need of a server, and what the default workload needs at least.
type readWriter interface {
	Get(ctx context.Context, key string) (histories.Reply, error)
	Put(ctx context.Context, key string, value int64) (histories.Reply, error)
}

// lacksOnlySwaps reports whether a server reads and writes, and has no compare-and-swap. One with another signature is
// a mistake, which the workload reports.
func lacksOnlySwaps(server Server) bool {
	_, readsAndWrites := server.(readWriter)
	return readsAndWrites && !reflect.ValueOf(server).MethodByName("CompareAndSwap").IsValid()
}

// useRegisters sets the workload of a plan that has none of the user.
func (p *Plan) useRegisters(options register.Options) {
	p.registers = &options
	p.Workload, _ = register.New(options) // they are valid
}

// omitSwaps replaces the compare-and-swaps of the workload with writes, unless the user has chosen it. It reports
// whether it has.
func (p *Plan) omitSwaps() bool {
	if p.registers == nil {
		return false
	}
	options := *p.registers
	options.Swapless = true
	p.useRegisters(options)
	return true
}
