//go:build linux

package simulator

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// processes lets two parties end and start the processes of the nodes: the nemesis, and the procedures that run beside
// it. A process runs only while neither keeps it down. It implements [membership.Processes].
type processes struct {
	t *test

	mu     sync.Mutex // is never held while time passes
	byNode map[string]*processState
}

// processState is what the steps have done to the process of a node.
type processState struct {
	heldBy int // the step of the procedure that keeps it down; 0 for none
	keptBy int // the step of the nemesis that does
	// joining is the command of a node that has joined the cluster without data; nil while it has its first one.
	joining *clusters.Process
	// rejoin returns joining again, after its first start, because the templates of a restart may differ.
	rejoin  func() clusters.Process
	damaged map[string]bool // the marks of the damage that its present data has had
}

// exitPoll is the time between two checks whether a process that is to serve still runs.
const exitPoll = 100 * time.Millisecond

func newProcesses(t *test) *processes {
	p := &processes{t: t, byNode: make(map[string]*processState)}
	for _, node := range t.Nodes {
		p.byNode[node] = &processState{damaged: make(map[string]bool)}
	}
	return p
}

// with calls do with the state of a node, outside of the caller's process.
func (p *processes) with(node string, do func(*processState)) {
	defer hooks.Leave().Enter()
	p.mu.Lock()
	defer p.mu.Unlock()
	do(p.byNode[node])
}

func (p *processes) runs(node string) bool {
	defer hooks.Leave().Enter()
	return p.t.hosts.nodes[node].host.Runs()
}

func (p *processes) isHeld(node string) (held bool) {
	p.with(node, func(s *processState) { held = s.heldBy != 0 })
	return held
}

func (p *processes) keepDown(node string, step int) {
	p.with(node, func(s *processState) { s.keptBy = step })
}

// start starts the process of a node, unless a step keeps it down.
func (p *processes) start(node string) {
	defer hooks.Leave().Enter()
	if p.DownBy(node) != 0 || p.runs(node) {
		return
	}
	p.t.members.NoteRestart()
	if first, replaced := p.t.phases.Emergency.FirstProcess(node); replaced {
		p.t.start(node, first)
		return
	}
	var joining *clusters.Process
	p.with(node, func(s *processState) { joining = s.joining })
	if joining == nil {
		p.t.start(node, p.t.system.Adapter.Process(p.t.hosts, node))
		return
	}
	p.t.start(node, *joining)
	p.with(node, func(s *processState) {
		if s.rejoin != nil {
			s.joining = new(s.rejoin())
			s.rejoin = nil
		}
	})
}

// damage changes the files of a node for the nemesis. Data that was put aside is not restored, because it belongs to a
// former member.
func (p *processes) damage(node string, request damage.Request) (damage.Reply, error) {
	present := true
	p.with(node, func(s *processState) {
		if request.Kind == damage.Restore {
			present = s.damaged[request.Mark]
		}
		s.damaged[request.Mark] = present
	})
	if !present {
		return damage.Reply{What: "nothing to restore, since it has become another member"}, nil
	}
	request.WAL = p.t.phases.Env.Adapter.Process(p.t.phases.Env.Hosts, node).WAL
	return p.t.hosts.nodes[node].host.Damage(request)
}

// DownBy returns a step that keeps the process of a node down; 0 for none.
func (p *processes) DownBy(node string) (step int) {
	p.with(node, func(s *processState) { step = cmp.Or(s.heldBy, s.keptBy) })
	return step
}

// TakeOver ends the process of a node, and keeps it down until the step restarts it.
func (p *processes) TakeOver(_ context.Context, node string, step int) (string, error) {
	defer hooks.Leave().Enter()
	p.with(node, func(s *processState) { s.heldBy = step })
	if !p.runs(node) {
		return node + ": its process is down", nil
	}
	p.t.kill(node, "")
	return node + ": its process was killed", nil
}

// PutAside takes the data away from a node that is down.
func (p *processes) PutAside(_ context.Context, node string, before func()) error {
	before()
	defer hooks.Leave().Enter()
	p.with(node, func(s *processState) { clear(s.damaged) })
	return p.t.hosts.nodes[node].host.RemoveData()
}

// Restart ends the claim of a step to a process, and starts it unless the nemesis keeps it down.
func (p *processes) Restart(ctx context.Context, node string, step int) error {
	holds := func() (held bool) {
		p.with(node, func(s *processState) { held = s.heldBy == step })
		return held
	}
	if !holds() {
		return nil
	}
	joining, joins := p.t.members.Joins(ctx, node) // it asks the nodes, so another step may take over meanwhile
	if !holds() {
		return nil
	}
	p.with(node, func(s *processState) {
		s.heldBy = 0
		s.joining = nil
		if joins {
			s.joining = &joining
		}
	})
	p.start(node)
	return nil
}

// AdoptExit reports whether the process of a node has exited by itself. The step must restart it then.
func (p *processes) AdoptExit(_ context.Context, node string, step int) bool {
	if p.DownBy(node) != 0 || p.runs(node) {
		return false
	}
	p.with(node, func(s *processState) { s.heldBy = step })
	return true
}

// AwaitServing waits until a restarted node serves, its process ends, or the limit of the plan is over.
func (p *processes) AwaitServing(ctx context.Context, node string) error {
	serving, cancel := context.WithTimeout(ctx, p.t.ReadyLimit)
	defer cancel()
	go func() {
		for p.runs(node) && wait.Sleep(serving, exitPoll) {
		}
		cancel()
	}()
	err := p.t.phases.Starter.Serves(serving, node)
	switch {
	case err == nil:
		return nil
	case !p.runs(node): // the other nodes may need its data, so their silence is no evidence either
		err = fmt.Errorf("%s does not serve: it was restarted, and has ended: %w", node, faultspec.ErrEnded)
		return &faultspec.StallError{Pending: p.t.Nodes, Err: err}
	case ctx.Err() != nil:
		err = fmt.Errorf("%s does not serve yet after its restart: %w", node, err)
		return &faultspec.StallError{Pending: p.t.Nodes, Err: err}
	}
	err = fmt.Errorf("%s does not serve, %s after its restart (%s): %w",
		node, p.t.ReadyLimit, faultspec.ReadyLimitKey, err)
	return &faultspec.StallError{Err: err}
}
