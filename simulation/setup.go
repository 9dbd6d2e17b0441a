package simulation

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads/register"
)

// setupElections is how long the clients of [checkSetup] run, in elections.
const setupElections = 10

// checkSetup runs a cluster without faults in a subtest, and reports whether the rules can be tested. Otherwise each of
// their subtests would fail in the same way.
func checkSetup(t *testing.T, plan Plan, start func(*Node) (Server, error)) bool {
	t.Helper()
	plan.Rules = false
	plan.checksSetup = true
	plan.Nemesis = []string{"none"}
	plan.Seeds = 1
	plan.Rate = 10
	plan.TimeLimit = setupElections * cmp.Or(plan.Election, assumed.Election)
	plan.omitSwaps() // no script needs them
	return t.Run("setup", func(t *testing.T) { search(t, &plan, start) })
}

// finishSetup decides the subtest of [checkSetup]. It leaves the violations of a cluster that serves to the rules.
func (s *searching) finishSetup(failure message) {
	s.t.Helper()
	isViolation := failure.Checker != "" && (failure.Served || s.plan.Expect != "")
	if failure.Failure != "" && !isViolation {
		s.t.Fatal("no rule was tested, because the cluster does not work even without faults: " + s.explain(failure))
	}
}

// startLimitWithoutHooks is the real time for [searching.tryStart]. Nodes that need the hooks may never start.
const startLimitWithoutHooks = 5 * time.Second

// tryStart starts the nodes in this program, and returns an error if their servers lack a method that the workload
// needs. It takes a moment, whereas the first build with the hooks takes minutes.
func (s *searching) tryStart() error {
	ctx, cancel := s.until(startLimitWithoutHooks)
	defer cancel()
	only := share{Call: s.call, Seed: s.plan.textOf(1), Runs: 1, Each: 1, OnlyStart: true}
	if m := s.run(ctx, only, func(message) {}); m.Unfit != "" {
		return errors.New("the simulation cannot run: " + m.Unfit)
	}
	return nil
}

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
