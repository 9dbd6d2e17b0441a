// Package processes ends, pauses and restarts the system's process on each node. Several steps of a schedule may do so
// at the same time: a process stays down until the last step that killed it has ended, and paused likewise.
//
// A correct process may exit under some faults, such as a full disk. [Processes.AwaitExitOrServing] then makes the exit
// the step's own, as if the step had killed the process, and [Processes.Restore] starts it again.
package processes

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

// Config is what Processes need.
type Config struct {
	Controller *control.Controller
	Nodes      []string
	Processes  map[string]clusters.Process
	// Ready returns when a node serves, or with an error when ctx ends before. Nil: Restore does not wait.
	Ready      func(ctx context.Context, node string) error
	ReadyLimit time.Duration // for a restarted node to serve

	// Command returns how a node is started now.
	Command func(ctx context.Context, node string) clusters.Process
	// ExcusedBy returns an active step under which a correct process of the node may exit; 0 for none.
	ExcusedBy func(node string) int
	// Removed reports whether the node is to be removed from the cluster. Only the step that removed it restarts it.
	Removed func(node string) bool
	// HasKnownExit reports whether a process has exited with a known finding, and was not started since. It may be nil.
	HasKnownExit func(node string) bool
	// Started and Ended are called after a process was restarted, and after it has ended, while it is locked.
	Started, Ended func(node string)
}

// Processes has the state of the process on each node.
type Processes struct {
	config Config
	nodes  map[string]*process
}

// process is what the steps have done to a process.
type process struct {
	mu       sync.Mutex   // held while something is done to the process
	pausedBy map[int]bool // steps
	downBy   int          // the step that ended it and has not restarted it; 0 for none
	alsoDown map[int]bool // further steps that keep it down
	unsure   bool         // a kill or a start failed: the process may run
	silent   bool         // restarted, and has not answered since
	readyBy  time.Time    // when the limit for serving ends, after the last restart
}

// New returns the processes, all of which run.
func New(config Config) *Processes {
	p := &Processes{config: config, nodes: make(map[string]*process)}
	for _, node := range config.Nodes {
		p.nodes[node] = &process{pausedBy: make(map[int]bool), alsoDown: make(map[int]bool)}
	}
	return p
}

// Locked is a process to which nothing else is done until Unlock.
type Locked struct {
	*process
	node string
	all  *Processes
}

// Lock locks a node's process.
func (p *Processes) Lock(node string) *Locked {
	state := p.nodes[node]
	state.mu.Lock()
	return &Locked{state, node, p}
}

// Unlock ends the lock.
func (l *Locked) Unlock() { l.mu.Unlock() }

// CheckUp returns an error if a step keeps the process down.
func (l *Locked) CheckUp() error {
	if l.downBy != 0 {
		return fmt.Errorf("%s is down: step %d killed it", l.node, l.downBy)
	}
	return nil
}

// IsPaused reports whether a step has paused the process.
func (l *Locked) IsPaused() bool { return len(l.pausedBy) > 0 }

// MarkEnded records that the process has ended, and that a step must restart it. unsure: it may still run.
func (l *Locked) MarkEnded(step int, unsure bool) {
	l.downBy, l.unsure = step, unsure
	clear(l.pausedBy) // a pause ends with the process
	l.all.config.Ended(l.node)
}

// ConfirmEnded kills the process again if it may run, because an earlier kill or start failed.
func (l *Locked) ConfirmEnded(ctx context.Context) error {
	if !l.unsure {
		return nil
	}
	if _, err := l.all.signal(ctx, l.node, "kill"); err != nil && !errors.Is(err, faultspec.ErrEnded) {
		return err
	}
	l.unsure = false
	return nil
}

// signal sends a signal to a process that is locked.
func (p *Processes) signal(ctx context.Context, node, signal string) (string, error) {
	reply, err := p.config.Controller.Signal(ctx, node, p.config.Processes[node].Name, signal)
	if errors.Is(err, faultspec.ErrEnded) && p.replaceKnownExit(ctx, node) {
		reply, err = p.config.Controller.Signal(ctx, node, p.config.Processes[node].Name, signal)
	}
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s: pid %d %s", node, reply.Pid, reply.State), nil
}

// Runs reports whether a node's process runs.
func (p *Processes) Runs(ctx context.Context, node string) (bool, error) {
	reply, err := control.Call(ctx, p.config.Controller, node, agent.Running{Process: p.config.Processes[node].Name})
	return reply.Pid != 0, err
}

// DownBy returns the step that keeps a node's process down; 0 for none.
func (p *Processes) DownBy(node string) int {
	l := p.Lock(node)
	defer l.Unlock()
	return l.downBy
}

// IsSilent reports whether a node's process runs, and has not served since its restart.
func (p *Processes) IsSilent(node string) bool {
	l := p.Lock(node)
	defer l.Unlock()
	return l.downBy == 0 && l.silent
}

// Pause stops a node's process for a step (SIGSTOP).
func (p *Processes) Pause(ctx context.Context, node string, step int) (string, error) {
	l := p.Lock(node)
	defer l.Unlock()
	if err := l.CheckUp(); err != nil {
		return "", err
	}
	l.pausedBy[step] = true // before the signal, so that healing resumes it in any case
	return p.signal(ctx, node, "stop")
}

// Resume ends a step's pause.
func (p *Processes) Resume(ctx context.Context, node string, step int) (string, error) {
	l := p.Lock(node)
	defer l.Unlock()
	if !l.pausedBy[step] {
		return node + ": nothing to resume, the paused process was killed meanwhile", nil
	}
	if len(l.pausedBy) > 1 {
		delete(l.pausedBy, step)
		return node + ": stays paused by another step", nil
	}
	line, err := p.signal(ctx, node, "cont")
	if errors.Is(err, faultspec.ErrEnded) {
		line, err = node+": nothing to resume, "+err.Error(), nil
	}
	if err == nil {
		delete(l.pausedBy, step)
	}
	return line, err
}

// ProveRunning resumes a process that no step pauses any more, as a proof that it runs. A process that has exited is
// not paused.
func (p *Processes) ProveRunning(ctx context.Context, node string) error {
	l := p.Lock(node)
	defer l.Unlock()
	_, err := p.signal(ctx, node, "cont")
	if errors.Is(err, faultspec.ErrEnded) {
		return nil // the checker of exits reports that
	}
	return err
}

// End ends a node's process for a step, by a signal. It is an error if another step has.
func (p *Processes) End(ctx context.Context, node string, step int, signal string) (string, error) {
	l := p.Lock(node)
	defer l.Unlock()
	return p.end(ctx, l, step, signal)
}

func (p *Processes) end(ctx context.Context, l *Locked, step int, signal string) (string, error) {
	node := l.node
	if l.downBy != 0 {
		return "", fmt.Errorf("%s is down already: step %d killed it", node, l.downBy)
	}
	line, err := p.signal(ctx, node, signal)
	if by := p.config.ExcusedBy(node); errors.Is(err, faultspec.ErrEnded) && by != 0 {
		line, err = fmt.Sprintf("%s: its process has exited already, under step %d", node, by), nil
	}
	if !errors.Is(err, faultspec.ErrEnded) {
		l.MarkEnded(step, err != nil)
	}
	return line, err
}

// EndTogether is End for a fault that only needs the process to be down: if another step has ended it, it stays down
// until both steps have ended. If it was removed from the cluster, it is left to the step that did that.
func (p *Processes) EndTogether(ctx context.Context, node string, step int, signal string) (string, error) {
	removed := p.config.Removed(node)
	l := p.Lock(node)
	defer l.Unlock() // otherwise two steps could both find that the process runs
	by := l.downBy
	if by == 0 || by == step {
		return p.endOrDumpStacks(ctx, l, step, signal)
	}
	if !removed {
		l.alsoDown[step] = true
	}
	return fmt.Sprintf("%s: is down already, by step %d", node, by), nil
}

// endOrDumpStacks is like end. If the process hangs, it returns a [faultspec.Hang], and asks the process to write its
// stacks to its log before healing kills it.
func (p *Processes) endOrDumpStacks(ctx context.Context, l *Locked, step int, signal string) (string, error) {
	began := time.Now()
	line, err := p.end(ctx, l, step, signal)
	if !errors.Is(err, control.ErrStillRuns) {
		return line, err
	}
	hang := &faultspec.Hang{Node: l.node, Waited: time.Since(began), Err: err}
	// An error means that the process has exited by now, or that its agent is lost, which the controller reports.
	_, _ = p.config.Controller.Signal(context.WithoutCancel(ctx), l.node, p.config.Processes[l.node].Name, "quit")
	return line, hang
}

// TakeOver ends a node's process for a step, or takes it over from the steps that have: then only this step restarts
// it.
func (p *Processes) TakeOver(ctx context.Context, node string, step int) (string, error) {
	l := p.Lock(node)
	defer l.Unlock()
	if l.downBy != 0 {
		l.downBy = step
		clear(l.alsoDown)
		return node + ": its process is down", nil
	}
	line, err := p.signal(ctx, node, "kill")
	if errors.Is(err, faultspec.ErrEnded) { // a member that was removed may exit
		line, err = node+": its process has exited already", nil
	}
	l.MarkEnded(step, err != nil)
	return line, err
}

// PutAside moves the data of a process that is down out of its way. It calls before first: the data may be gone even if
// the agent does not answer.
func (p *Processes) PutAside(ctx context.Context, node string, before func()) error {
	l := p.Lock(node)
	defer l.Unlock()
	if err := l.ConfirmEnded(ctx); err != nil {
		return err
	}
	before()
	process := p.config.Processes[node]
	_, err := control.Call(ctx, p.config.Controller, node, agent.Aside{Process: process.Name, Dir: process.Data})
	return err
}

// Restart ends a step's claim to a process, and starts it unless another step keeps it down.
func (p *Processes) Restart(ctx context.Context, node string, step int) error {
	l := p.Lock(node)
	defer l.Unlock()
	delete(l.alsoDown, step)
	if l.downBy != step {
		return nil
	}
	for other := range l.alsoDown {
		l.downBy = other
		delete(l.alsoDown, other)
		return nil
	}
	if err := l.ConfirmEnded(ctx); err != nil {
		return err
	}
	// The agent starts the process even if ctx ends before its answer, so the answer is awaited regardless.
	if err := p.config.Controller.Start(context.WithoutCancel(ctx), node, p.config.Command(ctx, node)); err != nil {
		l.unsure = true
		return err
	}
	l.downBy, l.silent, l.readyBy = 0, true, time.Now().Add(p.config.ReadyLimit)
	p.config.Started(node)
	return nil
}

// Restore restarts what a step has ended, once, and waits until it serves. It returns nothing if the process runs and
// had answered before. A process that exits again is not restarted: that the node does not serve is the finding then.
func (p *Processes) Restore(ctx context.Context, node string, step int) (string, error) {
	if err := p.Restart(ctx, node, step); err != nil {
		return "", err
	}
	l := p.Lock(node)
	by, silent := l.downBy, l.silent
	l.Unlock()
	if by != 0 {
		return fmt.Sprintf("%s: stays down, by step %d", node, by), nil
	}
	if !silent {
		return "", nil
	}
	if p.config.Ready == nil {
		return node + ": restarted", nil
	}
	err := p.AwaitServing(ctx, node)
	if by := p.DownBy(node); by != 0 {
		return fmt.Sprintf("%s: restarted, and killed by step %d", node, by), nil
	}
	if by := p.config.ExcusedBy(node); errors.Is(err, faultspec.ErrEnded) && by != 0 && by != step {
		return fmt.Sprintf("%s: restarted, and exited under step %d", node, by), nil
	}
	if err != nil {
		return "", err
	}
	return node + ": restarted, and serves", nil
}
