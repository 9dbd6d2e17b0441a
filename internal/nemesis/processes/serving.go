package processes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
	"github.com/capsize-raft/capsize/internal/nemesis/control"
)

const (
	exitTime  = 500 * time.Millisecond // in which a process exits because of a fault
	exitPoll  = 20 * time.Millisecond
	readyPoll = 200 * time.Millisecond // between checks whether a process that is to serve still runs
	// recoveryTime is how long a process that did not exit may take to serve again. Then it is killed and restarted.
	recoveryTime = 5 * time.Second
	// resumeTime is how long recovery waits for a step that has paused the process.
	resumeTime = 10 * time.Second
)

// AwaitServing waits until a restarted node serves, for the limit of [Config] at most. It returns at once when the
// process ends, or is ended by another step: see [Processes.DownBy], and [control.ErrEnded].
func (p *Processes) AwaitServing(ctx context.Context, node string) error {
	readyCtx, cancel := context.WithTimeout(ctx, p.config.ReadyLimit)
	defer cancel()
	err := p.serveOrEnd(readyCtx, node, readyPoll, func() error { return p.ended(ctx, node) })
	l := p.Lock(node)
	defer l.Unlock()
	// A node that has ended, or may still be starting, excuses all nodes: the others may need its data.
	stalled := &faultspec.StallError{Pending: p.config.Nodes}
	switch {
	case err == nil:
		l.silent = false
		return nil
	case errors.Is(err, faultspec.ErrEnded):
		stalled.Err = fmt.Errorf("%s does not serve: it was restarted, and has ended: %w", node, err)
	case time.Now().Before(l.readyBy):
		stalled.Err = fmt.Errorf("%s does not serve yet after its restart: %w", node, err)
	default:
		stalled.Pending = nil
		stalled.Err = fmt.Errorf("%s does not serve, %s after its restart (%s): %w",
			node, p.config.ReadyLimit, faultspec.ReadyLimitKey, err)
	}
	return stalled
}

// serveOrEnd waits until a node serves, and no longer than ctx. It calls ended at each poll, and returns its first
// error.
func (p *Processes) serveOrEnd(ctx context.Context, node string, poll time.Duration, ended func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	served := make(chan error, 1)
	go func() { served <- p.config.Ready(ctx, node) }() // ends with ctx
	ticker := time.NewTicker(poll)
	defer ticker.Stop()
	for {
		select {
		case err := <-served:
			return err
		case <-ticker.C:
			if err := ended(); err != nil {
				return err
			}
		}
	}
}

// ended returns how a node's process ended; nil if it runs, or its agent does not answer.
func (p *Processes) ended(ctx context.Context, node string) error {
	l := p.Lock(node) // no step ends it meanwhile
	defer l.Unlock()
	if runs, err := p.Runs(ctx, node); runs || err != nil {
		return nil
	}
	if _, err := p.signal(ctx, node, "cont"); errors.Is(err, faultspec.ErrEnded) {
		return err
	}
	return nil
}

// AdoptExit reports whether a node's process has exited without a signal from any step. The step must restart it then.
func (p *Processes) AdoptExit(ctx context.Context, node string, step int) bool {
	l := p.Lock(node)
	defer l.Unlock()
	if l.downBy != 0 {
		return false
	}
	if runs, err := p.Runs(ctx, node); runs || err != nil {
		return false
	}
	l.MarkEnded(step, false)
	return true
}

// Recovery is what became of a process after a fault was healed.
type Recovery struct {
	State   RecoveryState
	Timeout time.Duration // for KilledUnresponsive and Unresponsive: how long the process had to serve
}

// RecoveryState is the state in which [Processes.AwaitExitOrServing] leaves a process.
type RecoveryState int

// The states of a process after a fault was healed.
const (
	Serving            RecoveryState = iota + 1
	Exited                           // because of this step or another one
	KilledUnresponsive               // it did not serve in time
	KilledCrashing                   // it served, but its log showed the beginning of a crash
	Unresponsive                     // it did not serve in time, and was left running
	KilledAsAsked                    // it was killed whether or not it served
)

// String returns a predicate whose subject is the process, such as "has exited".
func (r Recovery) String() string {
	switch r.State {
	case Serving:
		return "serves"
	case Exited:
		return "has exited"
	case KilledUnresponsive:
		return fmt.Sprintf("did not serve for another %s, and was killed", r.Timeout.Round(time.Second))
	case KilledCrashing:
		return "had begun to crash, and was killed"
	case Unresponsive:
		return fmt.Sprintf("did not serve for another %s, and keeps running", r.Timeout.Round(time.Second))
	case KilledAsAsked:
		return "was killed, so that it restarts"
	}
	return "is in an unknown state"
}

// AwaitExitOrServing is called after healing a fault under which a correct process may exit. It waits until the process
// has exited or serves, and kills a process that does neither. [Processes.Restore] restarts it if necessary.
func (p *Processes) AwaitExitOrServing(ctx context.Context, node string, step int) (Recovery, error) {
	return p.Recover(ctx, node, step, "")
}

// Recover is like [Processes.AwaitExitOrServing], but restart is a value of the parameter [faultspec.Restart], which
// says whether a process that has not exited is killed.
func (p *Processes) Recover(ctx context.Context, node string, step int, restart string) (Recovery, error) {
	for end := time.Now().Add(exitTime); time.Now().Before(end) && wait.Sleep(ctx, exitPoll); {
		if p.AdoptExit(ctx, node, step) {
			break
		}
	}
	if p.DownBy(node) != 0 {
		return Recovery{State: Exited}, nil
	}
	if restart == faultspec.RestartAlways {
		return p.killAsAsked(ctx, node, step)
	}
	timeout := p.timeToServe(node)
	failed := p.servesSoon(ctx, node, step, timeout)
	if failed != nil && p.awaitResumed(ctx, node) {
		failed = p.servesSoon(ctx, node, step, recoveryTime)
	}
	killed := Recovery{State: KilledUnresponsive, Timeout: timeout}
	leavesRunning := restart == faultspec.RestartExited
	if (failed == nil || leavesRunning) && p.isDying(ctx, node) { // an exit after the step would count against the system
		failed, killed = errors.New("it has begun to crash"), Recovery{State: KilledCrashing}
	}
	switch {
	case p.AdoptExit(ctx, node, step), p.DownBy(node) != 0: // another step may have ended it meanwhile
		return Recovery{State: Exited}, nil
	case failed == nil:
		return Recovery{State: Serving}, nil
	case leavesRunning && killed.State == KilledUnresponsive:
		return Recovery{State: Unresponsive, Timeout: timeout}, nil
	}
	if _, err := p.EndTogether(ctx, node, step, "kill"); err != nil {
		return Recovery{}, fmt.Errorf("%s does not serve (%w), and cannot be restarted: %w", node, failed, err)
	}
	return killed, nil
}

// killAsAsked kills a process as an operator would, as soon as no other step pauses it.
func (p *Processes) killAsAsked(ctx context.Context, node string, step int) (Recovery, error) {
	p.awaitResumed(ctx, node)
	if p.AdoptExit(ctx, node, step) || p.DownBy(node) != 0 {
		return Recovery{State: Exited}, nil
	}
	if _, err := p.EndTogether(ctx, node, step, "kill"); err != nil && !p.AdoptExit(ctx, node, step) {
		return Recovery{}, fmt.Errorf("%s cannot be restarted: %w", node, err)
	}
	return Recovery{State: KilledAsAsked}, nil
}

// isDying reports whether a node's process has begun to crash, as far as its log can be read.
func (p *Processes) isDying(ctx context.Context, node string) bool {
	reply, _ := control.Call(ctx, p.config.Controller, node, agent.Dying{Process: p.config.Processes[node].Name})
	return reply.Dying
}

// timeToServe returns recoveryTime, or more for a restarted process that may still be starting.
func (p *Processes) timeToServe(node string) time.Duration {
	l := p.Lock(node)
	defer l.Unlock()
	if l.silent {
		return max(recoveryTime, time.Until(l.readyBy))
	}
	return recoveryTime
}

// servesSoon waits until a node serves, for limit at most, and no longer than its process runs.
func (p *Processes) servesSoon(ctx context.Context, node string, step int, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return p.serveOrEnd(ctx, node, exitPoll, func() error {
		if p.AdoptExit(ctx, node, step) || p.DownBy(node) != 0 {
			return faultspec.ErrEnded
		}
		return nil
	})
}

// awaitResumed waits until no step pauses a node's process, for resumeTime at most: a paused process cannot serve, and
// to kill it would end the other step's fault. It reports whether a step did, and none does now.
func (p *Processes) awaitResumed(ctx context.Context, node string) bool {
	paused := func() bool {
		l := p.Lock(node)
		defer l.Unlock()
		return l.IsPaused()
	}
	if !paused() {
		return false
	}
	for end := time.Now().Add(resumeTime); time.Now().Before(end) && wait.Sleep(ctx, exitPoll); {
		if !paused() {
			return true
		}
	}
	return false
}
