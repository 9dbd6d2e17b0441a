//go:build linux

package simulator

import (
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/run/launch"
)

// restartLater records an exit with a known finding, and starts the process again unless a fault takes it over first.
func (t *test) restartLater(n *node, exit *histories.Exit, cause string) {
	defer hooks.Leave().Enter()
	exit.Excuse = launch.KnownExitExcuse
	text := launch.DescribeExit(n.name, exit.Excuse, exit.String(), cause)
	t.observed(histories.Event{F: histories.Exited, Node: n.name, Error: text, Exit: exit})
	n.mu.Lock()
	defer n.mu.Unlock()
	n.restart = time.AfterFunc(launch.KnownExitPause, func() { t.restartNow(n) })
}

// restartNow starts a process that waits for its restart after a known finding.
func (t *test) restartNow(n *node) {
	switch {
	case !n.cancelRestart():
	case t.members == nil: // the cluster is still starting
		t.start(n.name, t.system.Adapter.Process(t.hosts, n.name))
	default:
		t.processes.start(n.name)
	}
}

// cancelRestart reports whether the process was waiting for its restart.
func (n *node) cancelRestart() (waited bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.restart == nil {
		return false
	}
	n.restart.Stop()
	n.restart = nil
	return true
}
