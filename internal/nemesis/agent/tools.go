package agent

import (
	"context"
	"errors"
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
	a.limits = newLimitTool(a.hello, a.journal)
	a.packets = newPacketTool(a.hello, a.barrier)
	a.clocks = newClockTool(a.journal)
	a.disks = newDiskTool(a.hello, a.journal, func(l Lost) { a.notify(Reply{Lost: &l}) })
	a.disks.isLocal = len(a.hello.Opposite) > 0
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
