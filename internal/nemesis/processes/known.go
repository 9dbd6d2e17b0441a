package processes

import (
	"context"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// exitReportTime is how much later than an answer of an agent its report of an exit may arrive.
const exitReportTime = 200 * time.Millisecond

// RestartAfterKnownExit starts a process that has exited with a known finding, unless a step keeps it down.
func (p *Processes) RestartAfterKnownExit(ctx context.Context, node string) error {
	l := p.Lock(node)
	defer l.Unlock()
	if l.downBy != 0 || p.config.HasKnownExit == nil || !p.config.HasKnownExit(node) {
		return nil
	}
	clear(l.pausedBy) // a pause ends with the process
	return p.startAgain(ctx, node)
}

// replaceKnownExit starts a locked process that a step has found ended, if that was a known finding, so that the step
// can go on. It reports whether it did.
func (p *Processes) replaceKnownExit(ctx context.Context, node string) bool {
	if p.config.HasKnownExit == nil || p.nodes[node].downBy != 0 {
		return false
	}
	for end := time.Now().Add(exitReportTime); !p.config.HasKnownExit(node); {
		if time.Now().After(end) || !wait.Sleep(ctx, exitPoll) {
			return false
		}
	}
	return p.startAgain(ctx, node) == nil
}

func (p *Processes) startAgain(ctx context.Context, node string) error {
	p.config.Ended(node)
	err := p.config.Controller.Start(context.WithoutCancel(ctx), node, p.config.Command(ctx, node))
	if err == nil {
		p.config.Started(node)
	}
	return err
}
