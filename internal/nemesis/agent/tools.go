package agent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent/tree"
)

// Processes is the ability to start, kill and pause, which every agent has. Package faultspec names the others.
const Processes = "processes"

// rememberSuccess returns a function that calls try until that has succeeded once. The sessions of a process are on the
// same host, so they need not all try a mechanism. A failure may come from the load of that host.
func rememberSuccess(try func() (how string, err error)) func() (string, error) {
	var mu sync.Mutex
	var known string
	return func() (string, error) {
		mu.Lock()
		defer mu.Unlock()
		if known != "" {
			return known, nil
		}
		how, err := try()
		if err == nil {
			known = how
		}
		return how, err
	}
}

// byProcess has what a tool keeps for each process, by its name. The zero value is empty, and its methods may be called
// concurrently.
type byProcess[T any] struct {
	mu      sync.Mutex
	entries map[string]*T
}

// get returns nil if the process has no entry.
func (b *byProcess[T]) get(name string) *T {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.entries[name]
}

// add returns the entry of a process, which becomes the given one if it had none.
func (b *byProcess[T]) add(name string, entry *T) *T {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.entries == nil {
		b.entries = make(map[string]*T)
	}
	b.entries[name] = cmp.Or(b.entries[name], entry)
	return b.entries[name]
}

func (b *byProcess[T]) all() []*T {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Collect(maps.Values(b.entries))
}

// tool injects one kind of fault on the node. It handles several requests at the same time.
type tool interface {
	// survey returns what the tool can do here, without any side effect.
	survey(ctx context.Context) []faultspec.Ability
	// started is called whenever a process was started, before that is reported. Faults that are active for the process
	// apply to the new one too.
	started(ctx context.Context, spec clusters.Process, program *tree.Program) error
	// heal undoes everything that the tool did, and releases its resources. The tool is not used afterwards.
	heal(ctx context.Context) error
}

// newTools returns the tools of a session.
func (a *agent) newTools() []tool {
	a.limits = &limitTool{hello: a.hello, journal: a.journal}
	a.packets = newPacketTool(a.hello, a.barrier)
	a.clocks = &clockTool{journal: a.journal}
	a.disks = &diskTool{host: a.hello, isLocal: len(a.hello.Opposite) > 0, journal: a.journal, lost: a.reportLoss}
	a.hostClock = newHostClockTool(a.hello, a.journal)
	return []tool{a.limits, a.packets, a.clocks, a.disks, a.hostClock}
}

// started calls all tools after a process was started.
func (a *agent) started(ctx context.Context, spec clusters.Process, program *tree.Program) error {
	var problems []error
	for _, tool := range a.tools {
		problems = append(problems, tool.started(ctx, spec, program))
	}
	return errors.Join(problems...)
}
